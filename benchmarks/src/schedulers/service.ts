import { setTimeout as delay } from 'node:timers/promises';
import { InstanceProcess } from './instance-process.ts';
import type { Settings } from './instance/protocol.ts';
import type { Attempt } from './outcome.ts';

const WAIT_MS_MAX = 240_000;

/** All instances of the current trial, including those that have exited. */
export class Service implements AsyncDisposable {
  readonly #program: string;
  readonly #settings: Settings;
  #instances: InstanceProcess[] = [];

  constructor(program: string, settings: Settings) {
    this.#program = program;
    this.#settings = settings;
  }

  get alive(): InstanceProcess[] {
    return this.#instances.filter(({ isAlive }) => isAlive);
  }

  /** In the order of their starts. */
  get attempts(): Attempt[] {
    return this.#instances.flatMap(({ attempts }) => attempts).sort((a, b) => a.beganAtMs - b.beganAtMs);
  }

  spawn(): InstanceProcess {
    const instance = new InstanceProcess(this.#program, this.#settings);
    this.#instances.push(instance);
    return instance;
  }

  /** Prepares the instances that are alive for another trial. */
  async reset(): Promise<void> {
    this.#instances = this.alive;
    await Promise.all(this.#instances.map((instance) => instance.reset()));
  }

  /** Polls a condition. Rejects after four minutes, or if an instance crashes. */
  async until(what: string, isMet: () => boolean | Promise<boolean>, pollMs = 100): Promise<void> {
    for (const deadlineMs = performance.now() + WAIT_MS_MAX; performance.now() < deadlineMs; await delay(pollMs)) {
      for (const instance of this.#instances) instance.throwIfCrashed();
      if (await isMet()) return;
    }
    throw new Error(`Timed out waiting for ${what}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#instances.map((instance) => instance.kill()));
  }
}
