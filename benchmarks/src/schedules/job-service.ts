import { fork, type ChildProcess } from 'node:child_process';
import type { InstanceCommand, InstanceReport, JobStart } from '../bin/job-instance.ts';

/** The instance processes of a service, and what they have reported. */
export class JobService implements Disposable {
  /** Oldest first. */
  readonly instances: ChildProcess[] = [];
  readonly starts: (JobStart & { readonly instance: ChildProcess })[] = [];
  readonly #program: string;
  readonly #args: readonly string[];
  #peaks = { blockedMs: 0, rssBytes: 0, heapBytes: 0 };

  constructor(program: string, args: readonly string[]) {
    this.#program = program;
    this.#args = args;
  }

  start(): ChildProcess {
    const instance = fork(this.#program, this.#args, { execArgv: ['--expose-gc'] });
    this.instances.push(instance);
    return instance;
  }

  /** Resolves when the instances have responded. Calls must not overlap. */
  async send(command: InstanceCommand, instances: readonly ChildProcess[] = this.instances): Promise<void> {
    await Promise.all(instances.map(async (instance) => this.#note(instance, await ask(instance, command))));
  }

  /** The highest values of any instance since the previous call. */
  takePeaks(): Omit<InstanceReport, 'starts'> {
    const peaks = this.#peaks;
    this.#peaks = { blockedMs: 0, rssBytes: 0, heapBytes: 0 };
    return peaks;
  }

  [Symbol.dispose](): void {
    for (const instance of this.instances) instance.kill('SIGKILL');
  }

  #note(instance: ChildProcess, { starts, blockedMs, rssBytes, heapBytes }: InstanceReport): void {
    for (const start of starts) this.starts.push({ ...start, instance });
    this.#peaks.blockedMs = Math.max(this.#peaks.blockedMs, blockedMs);
    this.#peaks.rssBytes = Math.max(this.#peaks.rssBytes, rssBytes);
    this.#peaks.heapBytes = Math.max(this.#peaks.heapBytes, heapBytes);
  }
}

function ask(instance: ChildProcess, command: InstanceCommand): Promise<InstanceReport> {
  return new Promise((resolve, reject) => {
    const onExit = (code: number | null): void => reject(new Error(`An instance has exited with ${code}`));
    instance.once('exit', onExit).once('message', (report: InstanceReport) => {
      instance.off('exit', onExit);
      resolve(report);
    });
    instance.send(command, (error) => error && reject(error));
  });
}
