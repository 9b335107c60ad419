/** Runs clients against a server in virtual time, where a duration is a count of round trips. */
import { Counter, createClient, type Client, type Dial, type NodeClientOptions } from '@zkl/client-sdk';
// The import installs the virtual clock.
import '@zkl/testing/simulation';
import type { Simulation } from '@zkl/testing/simulation';
import { perform } from '../../../packages/testing/src/simulation/single-run.ts';
import { Scheduler } from '../../../packages/testing/src/simulation/scheduler.ts';
import { expectProgress } from '../../../packages/testing/src/simulation/infinite-loop-watchdog.ts';
import type { FaultyLinks } from './faulty-links.ts';

export const ROUND_TRIP_MS = 20;
const HANDLERS = 20;
/** How long an update waits in a busy client: each one ahead of it reads and writes. */
export const BACKLOG_TRIPS = 2 * HANDLERS;

export class Scene {
  /** The events that the clients have logged as warnings. */
  readonly warnings: string[] = [];
  readonly #sim: Simulation;
  readonly #logger = {
    info: () => undefined,
    warn: ({ event }: { readonly event: string }): void => void this.warnings.push(event),
  };

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  get nowTrips(): number {
    return this.#sim.nowMs / ROUND_TRIP_MS;
  }

  newClient(options: Pick<NodeClientOptions, 'stream' | 'chroot'>): Client {
    return this.#sim.cluster.client({ sessionTimeoutMs: 10_000, logger: this.#logger, ...options });
  }

  /** A client that has connected. */
  async client(options: Pick<NodeClientOptions, 'stream'> = {}): Promise<Client> {
    const client = this.newClient(options);
    await client.put('/connected', '');
    return client;
  }

  /** A client whose connections the test disturbs. */
  faultyClient(links: FaultyLinks, options: Partial<NodeClientOptions>): Client {
    const { endpoints, network } = this.#sim.cluster;
    const party = network.addClient();
    const connect: Dial = ({ host, port }) => links.add(network.connect(party, `${host}:${port}`));
    return createClient({ endpoints, connect, logger: this.#logger, ...options });
  }

  /** From now on, the requests of all clients take this long to arrive. */
  delayRequests(trips: number): void {
    this.#sim.cluster.delay(0, 1, trips * ROUND_TRIP_MS);
  }

  sleep(trips: number): Promise<void> {
    return this.#sim.sleep(trips * ROUND_TRIP_MS);
  }

  async tripsOf(call: () => Promise<unknown>): Promise<number> {
    const startTrips = this.nowTrips;
    await call();
    return this.nowTrips - startTrips;
  }

  /** Starts request handlers that keep updating `/hits`, and one that makes plain writes. */
  keepBusy(client: Client): void {
    for (let count = 0; count < HANDLERS; count++) this.repeat(() => new Counter(client, '/hits').add());
    this.repeat(() => client.put('/unrelated', ''));
  }

  /** Repeats a call until the scene ends, and virtual time with it. */
  repeat(call: () => Promise<unknown>): void {
    const handle = async (): Promise<void> => {
      for (;;) await call();
    };
    void handle();
  }
}

export async function inVirtualTime(use: (scene: Scene) => Promise<void>, seed = 1): Promise<void> {
  const scenario = (sim: Simulation): Promise<void> => {
    sim.cluster.delay(0, 1, ROUND_TRIP_MS / 2);
    sim.cluster.delay(1, 0, ROUND_TRIP_MS / 2);
    return use(new Scene(sim));
  };
  // `simulate` refuses a scenario without faults.
  const { failure } = (await perform(scenario, {}, seed)).scheduler;
  if (failure !== undefined) throw failure;
}

/** Runs code that starts its own cluster, without the time limit of a simulation. */
export async function withVirtualClock(use: (sleep: (ms: number) => Promise<void>) => Promise<void>): Promise<void> {
  const scheduler = new Scheduler(1);
  await scheduler.run(() => use((ms) => scheduler.world.sleep(ms)), 30_000);
  // Otherwise the watchdog would end this process during a later test.
  expectProgress();
  if (scheduler.failure !== undefined) throw scheduler.failure;
}
