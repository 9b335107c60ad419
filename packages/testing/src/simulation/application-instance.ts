import { Duplex } from 'node:stream';
import { createClient, type Client, type NodeClientOptions } from '@zkl/client-sdk';
import type { ClientInterceptor } from '@zkl/client-sdk/internal';
import { TestClusterError } from '../errors.ts';
import type { Party } from '../memory-network.ts';
import { onSession } from '../fault-injecting-client.ts';
import type { TestCluster } from '../test-cluster.ts';
import type { SimulatedProcess } from './public-types.ts';
import { ClientActivity } from './client-activity.ts';
import { runEntryFile } from './entry-file.ts';
import type { FaultInjector, Target } from './faults.ts';
import { isAssertion } from './is-assertion.ts';
import { simulatedPool } from './postgres.ts';
import { ProcessExit } from './process-globals.ts';
import { remote, sender } from './remote-call.ts';
import { ScheduledProcess, type Scheduler } from './scheduler.ts';
import { checkSetupArguments } from '../setup-arguments.ts';

type Run = { readonly scheduler: Scheduler; readonly injector: FaultInjector; readonly cluster: TestCluster };
type ProcessOptions = { readonly restartOnCrash: boolean; readonly killAfterMs: number };

const IDLE_CHECK_MS = 100;
const RESTART_MS = 1_000;

/** One instance of the application, which is restarted whenever its process has ended. */
export class Application implements Target {
  readonly name: string;
  process!: ScheduledProcess;
  party!: Party;
  locks: readonly string[] = [];
  deploy!: () => Promise<void>;
  readonly #run: Run;
  readonly #main: (p: SimulatedProcess) => unknown;
  readonly #options: ProcessOptions;

  constructor(run: Run, name: string, main: (p: SimulatedProcess) => unknown, options: ProcessOptions) {
    [this.#run, this.name, this.#main, this.#options] = [run, name, main, options];
    this.#start();
  }

  async kill(downMs: number): Promise<void> {
    this.process.kill();
    this.locks = [];
    this.#run.cluster.network.resetSilently(this.party);
    await this.#run.scheduler.world.sleep(downMs);
    this.#run.scheduler.record(() => `${this.name} restarts`);
    this.#start();
  }

  /** Adds to the trace what the process holds and waits for. */
  logLocks(all: readonly Application[]): void {
    if (this.locks.length > 0) this.process.log('still holds', this.locks.join(', '), true);
    for (const { what, sinceMs } of this.process.lockWaits) {
      const holders = all.flatMap(({ name, locks }) => (locks.includes(what) ? name : [])).join(' and ');
      const since = `since ${(sinceMs / 1_000).toFixed(3)} s`;
      this.process.log('has waited for', `${what} ${since}${holders && `, held by ${holders}`}`, true);
    }
  }

  #start(): void {
    const [{ scheduler, injector, cluster }, name, stop] = [this.#run, this.name, new AbortController()];
    const process: ScheduledProcess = new ScheduledProcess(name, scheduler, (cause) => {
      if (process.isAlive) this.#onExit(cause, stop.signal.aborted);
    });
    const locks: string[] = [];
    [this.process, this.party, this.locks] = [process, cluster.network.addClient(), locks];
    process.interceptClient = this.#interceptor(locks);
    const send = sender(injector, this, process);
    let [hasReturned, usesSignal, isFile] = [false, false, false];
    const handle: SimulatedProcess = {
      name,
      get signal() {
        usesSignal = true;
        return stop.signal;
      },
      client: (options = {}, extra?: unknown) => {
        checkSetupArguments('client(options)', options, extra);
        const reserved = ['endpoints', 'connect', 'telemetry'].find((key) => Reflect.get(options, key) !== undefined);
        if (reserved !== undefined) throw new TestClusterError('BAD_ARGUMENTS', `p.client() sets ${reserved} itself`);
        return process.enter(() => createClient({ ...options, endpoints: cluster.endpoints }));
      },
      remote: (target) => remote(send, target),
      postgres: (pool) => simulatedPool(send, process, pool),
      run: (file, options, extra?: unknown) => {
        checkSetupArguments('run(file, options)', options, extra);
        isFile = true;
        return runEntryFile(process, file, options);
      },
    };
    const done = process
      .enter(async () => {
        await process.sleep(scheduler.machine.random.below(200));
        await this.#main(handle);
        hasReturned = true;
      })
      .catch((error: unknown) => process.onUncaught(error));
    this.deploy = async () => {
      const { world } = scheduler;
      const hasHandler = process.events.listenerCount('SIGTERM') > 0;
      if (isFile && !hasHandler && !usesSignal) {
        process.log('exits:', 'it has no SIGTERM handler');
        return this.kill(RESTART_MS);
      }
      process.enter(() => process.nextTurn(() => (stop.abort(), process.events.emit('SIGTERM', 'SIGTERM', 15))));
      const untilIdle = async (): Promise<void> => {
        do await world.sleep(IDLE_CHECK_MS);
        while (process.isAlive && (process.references > 0 || process.isPaused));
      };
      // If `main` only started timers, it cannot show when their work is finished.
      const ends = hasHandler ? [untilIdle()] : hasReturned ? [] : [done];
      await Promise.race([world.sleep(this.#options.killAfterMs), ...ends]);
      await (process.isAlive ? this.kill(RESTART_MS) : world.sleep(RESTART_MS));
    };
  }

  #onExit(cause: unknown, isStopping: boolean): void {
    const isExpected = this.#options.restartOnCrash || isStopping || (cause instanceof ProcessExit && cause.isSuccess);
    if (isAssertion(cause) || !isExpected)
      return this.#run.scheduler.fail(new Error(`${this.name} crashed: ${String(cause)}`, { cause }));
    this.process.log('exits:', cause instanceof ProcessExit ? cause.message : String(cause));
    void this.kill(RESTART_MS);
  }

  #interceptor(locks: string[]): ClientInterceptor {
    const [{ cluster, injector }, { process, party }] = [this.#run, this];
    return (given, create): Client => {
      const isForOtherCluster = String(given.endpoints) !== String(cluster.endpoints);
      const options: NodeClientOptions = {
        name: this.name,
        // The client survives a listener that throws, but the run must not hide a failed assertion.
        logger: {
          info: () => undefined,
          warn: ({ event, err }) => event === 'callback_failed' && isAssertion(err) && process.crash(err),
        },
        ...given,
        ...(isForOtherCluster && { tls: undefined, credentials: undefined }),
        endpoints: cluster.endpoints,
        connect: ({ host, port }) => {
          // The rest of the callback in which a process dies still runs, but reaches nobody.
          if (!process.isAlive) return Object.assign(new Duplex({ read() {}, write() {} }), { connecting: true });
          // A process that only watches makes no calls.
          injector.onActivity();
          return cluster.network.connect(party, `${host}:${port}`);
        },
      };
      const client = create(options, new ClientActivity(injector, this, process, locks, given.chroot ?? '/'));
      onSession(client, (session) => {
        injector.onSession(session.timeoutMs);
        session.onState((state) => state === 'expired' && process.log('finds', 'its session expired', true));
      });
      return client;
    };
  }
}
