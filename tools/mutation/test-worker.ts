/** Runs tests in one long-lived process, and replaces the process if it hangs or crashes. */
import { once } from 'node:events';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface, type Interface } from 'node:readline';
import type { Plugin } from 'vitest/config';
import { createVitest, type Vitest } from 'vitest/node';
import { BUNDLED_FILES } from '../testing/bundle-packages.ts';
import { seededFastCheck } from '../testing/first-seed.ts';
import { PLATFORM_TAGS } from '../testing/tiers.ts';
import type { Job, Report, Request } from './worker-messages.ts';
import { processClock } from './process-clock.ts';

export interface PassedTest {
  readonly name: string;
  readonly durationMs: number;
  /** The mutants that would have changed something during the test. */
  readonly mutants: readonly number[];
}

export interface Outcome {
  readonly passed: PassedTest[];
  /** The first failure. It has no test if it came before the first one. */
  failure?: { readonly test: string | undefined; readonly isTimeout: boolean };
}

interface Child {
  readonly pid: number;
  readonly socket: Socket;
  readonly lines: Interface;
  readonly ended: Promise<unknown>;
}

const RUNNER = join(import.meta.dirname, 'runner.ts');
/** The first job of a process also builds and loads the packages. */
const FIRST_LOAD_TIMEOUT_MS = 600_000;
/** An earlier mutant can leave a loop behind, which keeps the next job from starting. */
const LOAD_TIMEOUT_MS = 20_000;
const CLEANUP_TIMEOUT_MS = 1_000;
/** Failed tests leave servers and timers behind, which slow a process down. */
const FAILURES_MAX = 60;

export class TestWorker {
  readonly #vitest: Vitest;
  readonly #listener: Server;
  #child: Child | undefined;
  #failures = 0;

  private constructor(vitest: Vitest, listener: Server) {
    this.#vitest = vitest;
    this.#listener = listener;
  }

  /** @param file - One of the test files that the process will run. */
  static async create(plugin: Plugin, file: string): Promise<TestWorker> {
    const listener = createServer({ noDelay: true }).listen(0, '127.0.0.1');
    await once(listener, 'listening');
    const resolve = { conditions: ['@zkl/source'] };
    const skipped = ['slow', 'planted-bug', ...PLATFORM_TAGS.filter(({ skip }) => skip).map(({ name }) => name)];
    const test = {
      runner: RUNNER,
      env: { MUTATION_PORT: String((listener.address() as AddressInfo).port) },
      execArgv: ['--no-warnings', '--max-semi-space-size=64', '--max-old-space-size=1024'],
      server: { deps: { external: [BUNDLED_FILES] } },
      globalSetup: file.startsWith('tests/') ? ['tests/build/programs.ts'] : [],
      setupFiles: ['tools/testing/clock.ts'],
      strictTags: false,
      tags: skipped.map((name) => ({ name, skip: true })),
      provide: { sample: { tier: 'quick', factor: 1 } as const },
      unstubEnvs: true,
      testTimeout: 0,
      hookTimeout: 0,
      expect: { poll: { timeout: 60_000 } },
    };
    const vitest = await createVitest(
      'test',
      { config: false, watch: false, reporters: [{}] },
      { test, resolve, ssr: { resolve }, plugins: [plugin, seededFastCheck] },
    );
    return new TestWorker(vitest, listener);
  }

  /** @param timeoutMs - How long the job may make no progress, without the waits for a CPU. */
  async run(job: Job, timeoutMs: number): Promise<Outcome> {
    if (this.#child?.socket.destroyed === true || this.#failures >= FAILURES_MAX) await this.reset();
    const loadTimeoutMs = this.#child === undefined ? FIRST_LOAD_TIMEOUT_MS : LOAD_TIMEOUT_MS;
    const { pid, socket, lines } = (this.#child ??= await this.#spawn());
    const send = (request: Request): boolean => socket.write(`${JSON.stringify(request)}\n`);
    const now = processClock(pid);
    const outcome: Outcome = { passed: [] };
    const running = new Map<string, number>();
    const fail = (isTimeout: boolean, test = [...running.keys()][0] ?? outcome.passed.at(-1)?.name): void => {
      outcome.failure ??= { test, isTimeout };
    };
    let deadlineMs = now() + loadTimeoutMs;
    let isAborted = false;
    let watchdog: NodeJS.Timeout | undefined;

    const isDone = await new Promise<boolean>((resolve) => {
      watchdog = setInterval(() => {
        if (socket.destroyed) return resolve(false);
        if (now() < deadlineMs) return;
        if (isAborted) return resolve(false);
        fail(true);
        send('abort');
        isAborted = true;
        deadlineMs = now() + CLEANUP_TIMEOUT_MS;
      }, 250);
      lines.on('line', (line) => {
        const report = JSON.parse(line) as Report;
        // A timer that throws again and again is no progress.
        if (report.kind === 'failed') return fail(false, report.test);
        const nowMs = now();
        deadlineMs = nowMs + timeoutMs;
        if (report.kind === 'done') resolve(true);
        if (report.kind === 'started') running.set(report.test, nowMs);
        if (report.kind !== 'passed') return;
        const durationMs = Math.max(1, Math.ceil(nowMs - (running.get(report.test) ?? nowMs)));
        outcome.passed.push({ name: report.test, durationMs, mutants: report.mutants });
        running.delete(report.test);
      });
      send(job);
    });
    clearInterval(watchdog);
    lines.removeAllListeners('line');
    if (outcome.failure !== undefined) this.#failures++;
    if (!isDone) {
      fail(false);
      await this.reset();
    }
    return outcome;
  }

  /** Kills the process, with all that failed tests have left in it. The next job gets a new one. */
  async reset(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    this.#failures = 0;
    if (child?.socket.destroyed === false) process.kill(child.pid, 'SIGKILL');
    await child?.ended;
  }

  async #spawn(): Promise<Child> {
    const specification = this.#vitest.getRootProject().createSpecification(RUNNER);
    const ended = this.#vitest.runTestSpecifications([specification]);
    const failed = ended.then(({ unhandledErrors }) => {
      throw new AggregateError(unhandledErrors, 'The test process did not start.');
    });
    const [socket] = (await Promise.race([once(this.#listener, 'connection'), failed])) as [Socket];
    const lines = createInterface(socket).on('error', () => socket.destroy());
    const [line] = (await once(lines, 'line')) as [string];
    return { pid: (JSON.parse(line) as { pid: number }).pid, socket, lines, ended };
  }
}
