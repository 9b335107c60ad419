import { Duplex } from 'node:stream';
import { createClient, type Client } from '@zkl/client-sdk';
import { TestClusterError } from '../errors.js';
import type { Party } from '../memory-network.js';
import { onSession } from '../test-client.js';
import type { TestCluster } from '../test-cluster.js';
import type { SimulatedProcess } from './api.js';
import type { CallType, FaultInjector, Target } from './faults.js';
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
  locks: string[] = [];
  deploy!: () => Promise<void>;
  readonly #run: Run;
  readonly #main: (p: SimulatedProcess) => unknown;
  readonly #restartsOnCrash: boolean;
  #waits: string[] = [];
  #releasedMs = -1;

  constructor(run: Run, name: string, main: (p: SimulatedProcess) => unknown, restartsOnCrash: boolean) {
    [this.#run, this.name, this.#main, this.#restartsOnCrash] = [run, name, main, restartsOnCrash];
    this.#start();
  }

  async kill(downMs: number): Promise<void> {
    this.process.kill();
    [this.locks, this.#waits] = [[], []];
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
      // The client survives a listener that throws, but the run must not hide its failed assertion.
      logger: {
        info: () => undefined,
        warn: ({ event, err }) => event === 'callback_failed' && isAssertion(err) && process.crash(err),
      },
      ...options,
      endpoints: run.cluster.endpoints,
      connect: ({ host, port }) => {
        // The rest of the callback in which a process dies still runs, but reaches nobody.
        if (!process.isAlive) return Object.assign(new Duplex({ read() {}, write() {} }), { connecting: true });
        // A process that only watches makes no calls.
        run.injector.onActivity();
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
    const [{ injector, scheduler }, locks, waits] = [this.#run, this.locks, this.#waits];
    // The calls of locks, such as transactions, often have no path. Their timing identifies them.
    const isOfLock =
      /^(lock|session)/.test(kind) || this.#releasedMs === scheduler.nowMs || (waits.length > 0 && locks.length === 0);
    const type: CallType = isOfLock ? 'lock' : WRITES.test(kind) ? 'write' : 'read';
    const seen: Record<string, string | undefined> = {};
    if (kind === 'lock wait') waits.push(kind);
    if (kind !== 'lock hold') injector.onCall(this, type, kind);
    return {
      isRecording: () => true,
      setStatus: () => undefined,
      setAttributes(attributes: Record<string, unknown>): void {
        const { 'zkl.path': path = '', 'zkl.lock.token': token } = Object.assign(seen, attributes) as typeof seen;
        if (!('zkl.lock.token' in attributes)) return;
        locks.push(path);
        log(`acquires ${path}, token ${token}`);
      },
      end: (): void => {
        const { 'zkl.path': path = '', 'zkl.code': code, 'zkl.outcome': outcome } = seen;
        const result = outcome === 'unknown' ? `${code}, outcome unknown` : code;
        if (type === 'write') log(`writes to zkl: ${`${kind} ${path}`.trim()} -> ${result}`, outcome === 'unknown');
        if (type !== 'lock') injector.onServed(this, type);
        if (kind === 'lock wait') waits.pop();
        if (kind !== 'lock hold') return;
        locks.splice(locks.indexOf(path), 1);
        this.#releasedMs = scheduler.nowMs;
        log(`${code === 'OK' ? 'releases' : 'has lost'} ${path}`, code !== 'OK');
      },
    };
  }
}
