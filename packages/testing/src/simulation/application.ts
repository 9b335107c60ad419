import { createClient, type Client } from '@zkl/client-sdk';
import { TestClusterError } from '../errors.js';
import type { Party } from '../memory-network.js';
import { onSession } from '../test-client.js';
import type { TestCluster } from '../test-cluster.js';
import type { SimulatedProcess } from './api.js';
import type { FaultInjector, Target } from './faults.js';
import { isAssertion, remote } from './remote.js';
import { ScheduledProcess, type Scheduler } from './scheduler.js';

type Run = { readonly scheduler: Scheduler; readonly injector: FaultInjector; readonly cluster: TestCluster };
type Log = (text: string, isBad?: boolean) => void;

const SHUTDOWN_GRACE_MS = 10_000;
const RESTART_MS = 1_000;
/** The names of the client's spans for writes. */
const WRITES = /^(create|put|set|delete|transaction|register(Write|Guess))/;

/** One instance of the application, which is restarted whenever its process has ended. */
export class Application implements Target {
  readonly name: string;
  process!: ScheduledProcess;
  party!: Party;
  deploy!: () => Promise<void>;
  readonly #run: Run;
  readonly #main: (p: SimulatedProcess) => unknown;
  readonly #restartsOnCrash: boolean;
  readonly #lockPaths = new Set<string>();
  readonly #waiters: ScheduledProcess[] = [];
  #releasedMs = -1;

  constructor(run: Run, name: string, main: (p: SimulatedProcess) => unknown, restartsOnCrash: boolean) {
    [this.#run, this.name, this.#main, this.#restartsOnCrash] = [run, name, main, restartsOnCrash];
    this.#start();
  }

  async kill(downMs: number): Promise<void> {
    this.process.kill();
    this.#run.cluster.network.resetSilently(this.party);
    await this.#run.scheduler.world.sleep(downMs);
    this.#run.scheduler.record(() => `${this.name} restarts`);
    this.#start();
  }

  #start(): void {
    const [run, name, stop] = [this.#run, this.name, new AbortController()];
    const { scheduler } = run;
    const process = (this.process = new ScheduledProcess(name, scheduler, (cause) => {
      if (!process.isAlive) return;
      if (isAssertion(cause) || !(this.#restartsOnCrash || stop.signal.aborted))
        return scheduler.fail(new Error(`${name} crashed: ${String(cause)}`, { cause }));
      run.scheduler.record(() => `${name} exits: ${String(cause)}`);
      void this.kill(RESTART_MS);
    }));
    const party = (this.party = run.cluster.network.addClient());
    const handle: SimulatedProcess = {
      name,
      signal: stop.signal,
      client: (options) => this.#client(process, party, options),
      remote: (target) => remote(run.injector, this, process, target),
    };
    let hasReturned = false;
    const done = process
      .enter(async () => {
        await process.sleep(scheduler.machine.random.below(200));
        await this.#main(handle);
        hasReturned = true;
      })
      .catch(process.crash);
    this.deploy = async () => {
      process.enter(() => process.nextTurn(() => stop.abort()));
      // If `main` only started timers, it cannot show when their work is finished.
      await Promise.race([scheduler.world.sleep(SHUTDOWN_GRACE_MS), ...(hasReturned ? [] : [done])]);
      await (process.isAlive ? this.kill(RESTART_MS) : scheduler.world.sleep(RESTART_MS));
    };
  }

  #client(process: ScheduledProcess, party: Party, options: Parameters<SimulatedProcess['client']>[0] = {}): Client {
    const run = this.#run;
    const reserved = ['endpoints', 'connect', 'telemetry'].find((key) => Reflect.get(options, key) !== undefined);
    if (reserved !== undefined) throw new TestClusterError('BAD_ARGUMENTS', `p.client() sets ${reserved} itself`);
    const log: Log = (text, isBad) =>
      void (process.isAlive && run.scheduler.record(() => `${this.name} ${text}`, { mark: isBad ? '*' : undefined }));
    const client = createClient({
      name: this.name,
      logger: false,
      ...options,
      endpoints: run.cluster.endpoints,
      connect: ({ host, port }) => {
        if (!process.isAlive) throw new Error('The process has ended');
        return run.cluster.network.connect(party, `${host}:${port}`);
      },
      telemetry: { paths: true, tracer: { startSpan: (span) => this.#span(span.slice('zkl '.length), log) } },
    });
    onSession(client, (session) => {
      run.injector.onSession(session.timeoutMs);
      session.onState((state) => state === 'expired' && log('finds its session expired', true));
    });
    return client;
  }

  /** A span reports a call or a lock of the client at its start, before any request is sent. */
  #span(kind: string, log: Log) {
    const [{ injector, scheduler }, lockPaths] = [this.#run, this.#lockPaths];
    const waiter = kind === 'lock wait' ? this.process : undefined;
    if (waiter) this.#waiters.push(waiter);
    const isOfLock = this.#waiters.includes(this.process) || this.#releasedMs === scheduler.nowMs;
    const seen: Record<string, unknown> = {};
    const path = (): string => (seen['zkl.path'] as string | undefined) ?? '';
    injector.onCall(this, WRITES.test(kind) ? 'write' : 'read', kind);
    return {
      isRecording: () => true,
      setStatus: () => undefined,
      setAttributes(attributes: Record<string, unknown>): void {
        Object.assign(seen, attributes);
        if (kind.startsWith('lock')) lockPaths.add(path());
        if ('zkl.lock.token' in attributes) log(`acquires ${path()}, token ${String(seen['zkl.lock.token'])}`);
      },
      end: (): void => {
        const result = `${String(seen['zkl.code'])}${seen['zkl.outcome'] === 'unknown' ? ', outcome unknown' : ''}`;
        // Leave out what locks write. A transaction has no path, so its timing decides.
        const isOwn = path() === '' ? !isOfLock : !lockPaths.has(path().replace(/\/[^/]*$/, ''));
        if (WRITES.test(kind) && isOwn)
          log(`writes to zkl: ${`${kind} ${path()}`.trim()} -> ${result}`, result.endsWith('unknown'));
        if (waiter) this.#waiters.splice(this.#waiters.indexOf(waiter), 1);
        if (kind !== 'lock hold') return;
        this.#releasedMs = scheduler.nowMs;
        log(`${result === 'OK' ? 'releases' : 'has lost'} ${path()}`, result !== 'OK');
      },
    };
  }
}
