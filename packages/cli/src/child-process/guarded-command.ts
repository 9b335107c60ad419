import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { constants } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { killProcessTree, send } from './kill-process-tree.ts';
import { listProcesses, type ProcessEntry } from './list-processes.ts';
import { spawnProgram } from './spawn-program.ts';

/**
 * The guard's shell script. Its argument is the job's marker, and its first input line has the
 * command's process id and the job's session. Each further line has the ids of the job's current
 * processes, or `done`. If the input closes before `done`, `zkl` has died, and the script kills the
 * job; before the first line, it finds the job by the marker alone. Each process is stopped first,
 * so that it cannot fork in the meantime.
 */
const GUARD = `trap '' HUP INT QUIT TERM USR1 USR2
read -r first session
pids=$first
while read -r line; do [ "$line" = done ] && exit; pids=$line; done
end() {
  kill -s STOP "$1"
  for child in $(cat /proc/"$1"/task/*/children || pgrep -P "$1"); do end "$child"; done
  kill -s KILL "$1"
}
for pid in $pids; do end "$pid"; done
[ -n "$first" ] && [ "$first" = "$session" ] && kill -s KILL -- "-$first"
for pid in $(grep -ls "$1=" /proc/[0-9]*/environ | cut -d/ -f3); do
  [ -z "$first" ] || [ "$(sed 's/.*) //' /proc/"$pid"/stat | cut -d' ' -f4)" = "$session" ] && end "$pid"
done`;

/** The interval for polling a job's remaining processes doubles up to this, in milliseconds. */
const POLL_MS_MAX = 640;

/** Limits the search for new processes in `end`: a process that cannot be stopped keeps forking. */
const STOP_ROUNDS_MAX = 10;

/** The exit status of a job. */
export interface CommandEnd {
  /** The exit code, or 128 plus the signal number if a signal terminated the job. */
  readonly code: number;
  readonly by: NodeJS.Signals | undefined;
}

/**
 * A job: a user's command and all processes that it starts, including those that outlive their
 * parent. A process belongs to the job if
 *
 * - it is in the command's own process session. A command that reads from the terminal has to share
 *   the session of `zkl`, and its processes are recognised by a marker in their environment;
 * - or its parent belongs to the job;
 * - or it belonged to the job when a signal was sent, which may have killed its parent.
 *
 * So only a daemon, which starts a new session and outlives its parent, leaves the job.
 *
 * The job never outlives `zkl`, even if `zkl` is killed with SIGKILL, which it cannot handle. A
 * small guard process in its own session reads from a pipe that `zkl` holds open, and kills the job
 * if that pipe closes.
 *
 * On Windows the job lasts as long as the command's own process, and every signal kills that
 * process with its descendants. A `.cmd` program, such as `npm`, runs through cmd.exe.
 */
export class GuardedCommand {
  readonly child: ChildProcess;
  /** The name of the marker variable. It does not start with `ZKL_`, which servers would check. */
  readonly #marker = `_ZKL_JOB_${randomBytes(8).toString('hex')}`;
  /** The entry of `zkl` itself, if the job shares its session and process group. */
  readonly #shared: ProcessEntry | undefined;
  readonly #isDetached: boolean;
  readonly #guard: ChildProcess | undefined;
  /** The keys of the job's processes at the last signal. */
  #signalled: ReadonlySet<string> = new Set();
  /** The last signal that was sent after the command itself had exited. */
  #lateSignal: NodeJS.Signals | undefined;
  /** The signal in whose place the job was killed on Windows, where it only gets an exit code. */
  #emulatedSignal: NodeJS.Signals | undefined;
  #isKilled = false;
  #isOver = false;

  /** @param options - With `detached`, the command gets its own session and process group. */
  constructor(name: string, args: readonly string[], options: SpawnOptions) {
    this.#isDetached = options.detached === true;
    this.#shared = this.#isDetached ? undefined : listProcesses().find(({ pid }) => pid === process.pid);
    // The guard starts first, because `zkl` can be killed as soon as the command runs.
    this.#guard = process.platform === 'win32' ? undefined : startGuard(this.#marker);
    let pid: number | undefined;
    try {
      this.child = spawnProgram(name, args, { ...options, env: { ...options.env, [this.#marker]: '1' } });
      ({ pid } = this.child);
    } finally {
      if (pid === undefined) this.#guard?.stdin?.end();
    }
    if (pid === undefined) return;
    this.#guard?.stdin?.write(`${pid} ${this.#session}\n`);
    process.once('exit', this.end);
  }

  /**
   * Waits until every process of the job has exited. Call it once, right after the constructor.
   *
   * @param onLingering - Called once if processes still run about a second after the command.
   * @returns The command's exit status. If the command succeeded but a signal then cut the rest of
   *   the job short, the status is that of the signal.
   * @throws if the command could not be started.
   */
  async wait(onLingering: (pids: readonly number[]) => void): Promise<CommandEnd> {
    const [code, signal] = (await once(this.child, 'exit')) as [number | null, NodeJS.Signals | null];
    for (let [pollMs, isReported] = [5, false]; ; pollMs = Math.min(2 * pollMs, POLL_MS_MAX)) {
      // A listing is not atomic: it misses a child whose parent forks and exits meanwhile.
      const first = this.#members();
      const pids = (first.length > 0 ? first : this.#members()).map(({ pid }) => pid);
      if (pids.length === 0) break;
      this.#guard?.stdin?.write(`${pids.join(' ')}\n`);
      if (this.#isKilled) this.end();
      if (pollMs === POLL_MS_MAX && !isReported) onLingering(pids);
      isReported = pollMs === POLL_MS_MAX;
      await delay(pollMs);
    }
    this.#isOver = true;
    process.off('exit', this.end);
    this.#guard?.stdin?.end('done\n');
    const by = signal ?? (code === 0 ? this.#lateSignal : this.#emulatedSignal);
    return { code: by ? 128 + constants.signals[by] : (code ?? 0), by };
  }

  /**
   * Sends a signal to every process of the job.
   *
   * @param isFromTerminal - The terminal has already sent the signal to the process group of `zkl`.
   */
  kill(name: NodeJS.Signals, isFromTerminal = false): void {
    const { pid } = this.child;
    if (pid === undefined || this.#isOver) return;
    if (process.platform === 'win32') return void (isFromTerminal || this.#killOnWindows(pid, name));
    const members = this.#prepare(name);
    // Signalling a whole group also reaches a process that was forked after the listing.
    if (this.#isDetached) send(-pid, name);
    else if (members.length === 0 && !isFromTerminal) this.child.kill(name);
    const reached = this.#isDetached ? pid : isFromTerminal ? this.#shared?.group : undefined;
    for (const member of members) if (member.group !== reached) send(member.pid, name);
  }

  /**
   * Kills the job immediately.
   *
   * @returns The ids of the processes that `zkl` has no permission to kill.
   */
  readonly end = (): number[] => {
    if (this.child.pid === undefined || this.#isOver) return [];
    if (process.platform === 'win32') return this.#killOnWindows(this.child.pid, 'SIGKILL');
    this.#isKilled = true;
    // Stop all processes first, so that none reacts to the death of another, or forks.
    const stopped = new Map<number, boolean>();
    for (let round = 0; round < STOP_ROUNDS_MAX; round++) {
      const found = this.#prepare('SIGKILL').filter(({ pid }) => !stopped.has(pid));
      if (found.length === 0) break;
      for (const { pid } of found) stopped.set(pid, send(pid, 'SIGSTOP'));
    }
    this.kill('SIGKILL');
    return [...stopped].flatMap(([pid, isPermitted]) => (isPermitted ? [] : pid));
  };

  #killOnWindows(pid: number, name: NodeJS.Signals): number[] {
    // The id of a process that has exited may already belong to another one.
    if (this.#hasExited) return [];
    this.#emulatedSignal ??= name;
    return killProcessTree(pid) ? [] : [pid];
  }

  get #session(): number | undefined {
    return this.#isDetached ? this.child.pid : this.#shared?.session;
  }

  /** Lists the job's processes and remembers them, before a signal is sent. */
  #prepare(name: NodeJS.Signals): ProcessEntry[] {
    const members = this.#members();
    this.#signalled = new Set(members.map(({ key }) => key));
    if (this.#hasExited && members.length > 0) this.#lateSignal = name;
    return members;
  }

  get #hasExited(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }

  #members(): ProcessEntry[] {
    const all = listProcesses();
    const members = new Set(
      all.filter(
        (entry) =>
          (entry.pid === this.child.pid && !this.#hasExited) ||
          this.#signalled.has(entry.key) ||
          (entry.session === this.#session && (this.#isDetached || entry.hasVariable(this.#marker))),
      ),
    );
    // The iteration also visits the entries that it adds, and so finds all descendants.
    for (const { pid } of members) for (const entry of all) if (entry.parent === pid) members.add(entry);
    return [...members];
  }
}

function startGuard(marker: string): ChildProcess {
  const guard = spawn('/bin/sh', ['-c', GUARD, 'sh', marker], { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  // Without /bin/sh there is no guard, and only the `exit` handler kills the job.
  guard.on('error', () => undefined);
  guard.stdin?.on('error', () => undefined);
  guard.unref();
  return guard;
}
