import { spawn, spawnSync, type ChildProcess, type SpawnOptions } from 'node:child_process';

/**
 * A shell script that kills process $1 with all its descendants, and then its process group if $2
 * is `group`. Each process is stopped first, so that it cannot fork in the meantime. Children are
 * listed through /proc on Linux, and with pgrep elsewhere.
 */
const END = `end() {
  kill -s STOP "$1"
  for child in $(cat /proc/"$1"/task/*/children || pgrep -P "$1"); do end "$child"; done
  kill -s KILL "$1"
}
end "$1"
[ "$2" = group ] && kill -s KILL -- "-$1"`;

/** Waits for a line on stdin. If the pipe closes first, `zkl` has died, so it kills the command. */
const GUARD = `read -r _ && exit
${END}`;

/**
 * A child process that never outlives `zkl`, even if `zkl` is killed with SIGKILL, which it cannot
 * handle. A small guard process in its own process session reads from a pipe that `zkl` holds open,
 * and kills the child if that pipe closes.
 */
export class GuardedCommand {
  readonly child: ChildProcess;
  readonly #hasGroup: boolean;
  readonly #guard: ChildProcess | undefined;

  /** @param options - With `detached`, the command gets its own process group. */
  constructor(name: string, args: readonly string[], options: SpawnOptions) {
    this.child = spawn(name, args, options);
    this.#hasGroup = options.detached === true;
    process.once('exit', this.end);
    if (this.child.pid === undefined || process.platform === 'win32') return;
    this.#guard = spawn('/bin/sh', ['-c', GUARD, 'sh', ...this.#words(this.child.pid)], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    });
    // Without /bin/sh there is no guard, and only the `exit` handler kills the command.
    this.#guard.on('error', () => undefined);
    this.#guard.stdin?.on('error', () => undefined);
    this.#guard.unref();
    this.child.once('exit', () => this.#release());
  }

  /** Sends a signal to the command, and to its group if it has one of its own. */
  kill(name: NodeJS.Signals): void {
    const { pid } = this.child;
    if (pid === undefined || this.#hasEnded) return;
    try {
      process.kill(this.#hasGroup ? -pid : pid, name);
    } catch {
      // The process has just exited.
    }
  }

  /** Kills the command and all its descendants immediately. */
  readonly end = (): void => {
    const { pid } = this.child;
    if (pid === undefined || this.#hasEnded) return;
    // Stop it first, so that it does no further work while its descendants are being killed.
    this.kill('SIGSTOP');
    if (process.platform !== 'win32') spawnSync('/bin/sh', ['-c', END, 'sh', ...this.#words(pid)], { stdio: 'ignore' });
    this.kill('SIGKILL');
  };

  get #hasEnded(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }

  #words(pid: number): readonly string[] {
    return [String(pid), this.#hasGroup ? 'group' : 'alone'];
  }

  #release(): void {
    process.off('exit', this.end);
    this.#guard?.stdin?.end('\n');
  }
}
