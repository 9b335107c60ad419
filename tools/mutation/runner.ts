/**
 * A Vitest runner that stays in its worker process and runs test files on request. Vitest would
 * start a process for each run, and loading the server takes far longer than most tests do.
 */
import { EventEmitter, on } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { TestRunner, type RunnerTestCase as Test } from 'vitest';
import { startTests } from 'vitest/internal/browser';
import type { Job, Report, Request } from './worker-messages.ts';

/**
 * How often a test may read its mutant's switch. This ends most endless loops without the cost of a
 * new process. A control run must stay far below it, or a long loop could pass for an endless one.
 */
const READS_MAX = 1_000_000;
const CONTROL_READS_MAX = READS_MAX / 4;

// eslint-disable-next-line import/no-default-export -- Vitest loads a runner by its default export.
export default class MutationRunner extends TestRunner {
  readonly #socket = connect({ host: '127.0.0.1', port: Number(process.env['MUTATION_PORT']), noDelay: true });
  #job: Job | undefined;
  #mutant: number | undefined;
  #hasFailed = false;
  #reads = 0;
  /** Advances after each test, so the code of a `beforeAll` counts for the test that follows it. */
  #step = 0;
  /** The last step in which each mutant's switch was read. */
  readonly #readAt: number[] = [];
  readonly #running = new Map<Test, { readonly step: number; abort?: (error: Error) => void }>();

  /** Vitest's own call never returns. The later calls come from `startTests` below. */
  async onBeforeCollect(): Promise<void> {
    if (this.#job !== undefined) return;
    // Vitest's main process knows nothing of these runs.
    Object.assign(this, { onTaskUpdate: undefined, onCollected: undefined, onAfterRunFiles: undefined });
    const isMutantOn = (id: number): boolean => {
      // An array with gaps would be much slower.
      while (this.#readAt.length < id) this.#readAt.push(0);
      this.#readAt[id] = this.#step;
      if (id !== this.#mutant) return false;
      const isOn = this.#job?.isControl !== true;
      if (++this.#reads > (isOn ? READS_MAX : CONTROL_READS_MAX)) throw new Error('The test loops.');
      return isOn;
    };
    Object.assign(globalThis, { isMutantOn });
    process.on('uncaughtException', () => this.#fail()).on('unhandledRejection', () => this.#fail());
    this.#socket.on('close', () => process.kill(process.pid, 'SIGKILL'));

    const jobs = new EventEmitter();
    createInterface(this.#socket).on('line', (line) => {
      const request = JSON.parse(line) as Request;
      if (request === 'abort') this.#abort();
      else jobs.emit('job', request);
    });
    this.#report({ kind: 'ready', pid: process.pid });
    for await (const [job] of on(jobs, 'job')) await this.#run(job as Job);
  }

  async #run(job: Job): Promise<void> {
    this.#job = job;
    this.#hasFailed = false;
    this.#step++;
    this.#reads = 0;
    this.#running.clear();
    const filepath = join(this.config.root, job.file);
    // Vitest's main process would read these.
    const fileTags = readFileSync(filepath, 'utf8').match(/(?<=^\/\/ @module-tag )\S+/gm) ?? [];
    const filter = job.tests && { testNames: [...job.tests] };
    const files = await startTests([{ filepath, fileTags, ...filter }], this);
    this.#mutant = undefined;
    if (files[0]?.result?.state === 'fail') this.#fail();
    this.#report({ kind: 'done' });
  }

  /** Vitest evaluates only a setup file anew at each import. */
  override importFile(path: string): unknown {
    return super.importFile(path, 'setup');
  }

  /** Modules outlive the job, so they must not be loaded while a mutant is on. */
  onBeforeRunFiles(): void {
    this.#mutant = this.#job?.mutant;
    this.#report({ kind: 'loaded' });
  }

  override async onBeforeRunTask(test: Test): Promise<void> {
    if (this.#hasFailed) test.mode = 'skip';
    await super.onBeforeRunTask(test);
    if (test.mode !== 'run') return;
    this.#running.set(test, { step: this.#step });
    this.#report({ kind: 'started', test: test.fullTestName });
  }

  runTask(test: Test): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#running.get(test)!.abort = reject;
      Promise.resolve(TestRunner.getTestFn(test)()).then(resolve, reject);
    });
  }

  override onAfterRunTask(test: Test): void {
    super.onAfterRunTask(test);
    const { step } = this.#running.get(test)!;
    this.#running.delete(test);
    this.#reads = 0;
    this.#step++;
    if (test.result?.state === 'fail') return this.#fail(test.fullTestName);
    const mutants = this.#job?.tests ? [] : this.#readAt.flatMap((readAt, id) => (readAt >= step ? [id] : []));
    this.#report({ kind: 'passed', test: test.fullTestName, mutants });
  }

  #fail(test?: string): void {
    this.#report({ kind: 'failed', ...(test !== undefined && { test }) });
    this.#hasFailed = this.#job?.tests !== undefined;
  }

  #abort(): void {
    this.#mutant = undefined;
    for (const { abort } of this.#running.values()) abort?.(new Error('The test hangs.'));
  }

  #report(report: Report): void {
    this.#socket.write(`${JSON.stringify(report)}\n`);
  }
}
