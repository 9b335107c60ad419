/**
 * Tests of recipes that wait and retry. They run against an in-memory server under fake timers,
 * which advance only when nothing else can happen, so a delay is exact and takes no real time.
 */
import type { Client, ClientLogFields, NodeClientOptions, Session, ZklError } from '@zkl/client-sdk';
import { startTestCluster, type TestCluster, type TestClusterOptions } from '@zkl/testing';
import { afterAll, beforeAll, it, vi, type TestOptions } from 'vitest';
import { abandonHandles } from '../../support/cleanup.ts';
import { makeError } from '../../../packages/client-sdk/src/base/api/zkl-error.ts';
import { onSession } from '../../../packages/testing/src/fault-injecting-client.ts';
import { hashSynchronously, sleep, stopClock, untilIdle } from '../races/stopped-clock.ts';

export { sleep };

const TEST_MS_MAX = 1_200_000;
/** Rare ticks make idle time cheap. */
const TIMING = { tickMs: 1_000, heartbeatMs: 5_000, electionTimeoutMs: 20_000 };

/** The clients of one test, which has a subtree of its own. */
export class Clients {
  readonly cluster: TestCluster;
  /** A client for the test's own reads and writes. */
  readonly admin: Client;
  /** All sessions that the clients have opened, oldest first. */
  readonly sessions: Session[] = [];
  readonly #warnings: ClientLogFields[] = [];
  readonly #clients: Client[] = [];
  readonly #chroot: string;

  constructor(cluster: TestCluster, chroot: string) {
    this.cluster = cluster;
    this.#chroot = chroot;
    this.admin = this.client();
  }

  readonly client = (options: Partial<NodeClientOptions> = {}): Client => {
    const logger = { info: () => undefined, warn: (fields: ClientLogFields) => void this.#warnings.push(fields) };
    const defaults = { chroot: this.#chroot, discover: false, sessionTimeoutMs: 120_000, logger };
    const client = this.cluster.client({ ...defaults, ...options });
    onSession(client, (session) => this.sessions.push(session));
    this.#clients.push(client);
    return client;
  };

  /** How many warnings with this event the clients have logged. */
  readonly logged = (event: string): number => this.#warnings.filter((each) => each.event === event).length;

  /** The names of the children of a znode, which need not exist. */
  readonly childrenOf = async (path: string): Promise<string[]> =>
    (await this.admin.exists(path)) ? (await this.admin.listChildren(path)).children.map(({ name }) => name) : [];

  async close(): Promise<void> {
    vi.restoreAllMocks();
    this.cluster.heal();
    for (const client of this.#clients) abandonHandles(client);
    await Promise.all(this.#clients.map((client) => client.close()));
  }
}

type TimedTest = (clients: Clients) => Promise<void>;

/** Starts a server for the current file or suite. The result defines a test that uses it. */
export function timedTests(
  server: TestClusterOptions['server'] = {},
): (name: string, ...rest: [TimedTest] | [TestOptions, TimedTest]) => void {
  let cluster: TestCluster;
  let root: Client;
  beforeAll(async () => {
    if (!vi.isFakeTimers()) stopClock();
    cluster = await withTimers(startTestCluster({ servers: 1, server: { timing: TIMING, ...server } }));
    root = cluster.client({ logger: false });
  });
  afterAll(() => withTimers(cluster.close()));
  return (name, ...rest) => {
    const [options, test] = rest.length === 1 ? [{}, ...rest] : rest;
    it(name, options, async () => {
      hashSynchronously();
      const { path } = await withTimers(root.create('/test-', null, { sequential: true }));
      const clients = new Clients(cluster, path);
      await withTimers(test(clients)).finally(() => withTimers(clients.close()));
    });
  };
}

/** Awaits a promise, and runs the next timer whenever nothing else can settle it. */
export async function withTimers<T>(promise: Promise<T>): Promise<T> {
  let isSettled = false;
  void Promise.allSettled([promise]).then(() => (isSettled = true));
  for (const endMs = performance.now() + TEST_MS_MAX; performance.now() < endMs; vi.advanceTimersToNextTimer()) {
    await untilIdle();
    if (isSettled) return promise;
  }
  throw new Error(`A call is still pending after ${TEST_MS_MAX} ms of fake time`);
}

/** Lets the clients do all that needs no deliberate delay. */
export function settle(): Promise<void> {
  return sleep(20);
}

/** Whether a promise is still pending once the clients have settled. */
export function isPending(promise: Promise<unknown>): Promise<boolean> {
  return Promise.race([promise.then(() => false), settle().then(() => true)]);
}

/** An error with which the cluster rejects a call. */
export function refusal(code: string, retryable = false): ZklError {
  return makeError({ code, message: 'Refused by the test', outcome: 'rejected', retryable });
}

/** Makes each `commit` of a session fail, until the session ends or the result is called. */
export function refuseCommits(session: Session, error: Error): () => void {
  const transaction = session.transaction.bind(session);
  const spy = vi.spyOn(session, 'transaction');
  spy.mockImplementation(() => Object.assign(transaction(), { commit: () => Promise.reject(error) }));
  const allow = (): void => spy.mockRestore();
  session.signal.addEventListener('abort', allow);
  return allow;
}

/** The server options for {@link overflowHistory}. */
export const SHORT_HISTORY = { limits: { historyChangesMax: 100 } };

/** Makes so many changes that a watch from an earlier zxid starts with a reset. */
export async function overflowHistory(client: Client): Promise<void> {
  await Promise.all(Array.from({ length: 150 }, () => client.put('/other', '')));
}

/** Makes a client's next session open late, as after an outage. */
export function delayNextSession(client: Client, delayMs: number): void {
  const open = client.session.bind(client);
  vi.spyOn(client, 'session').mockImplementationOnce((options) => sleep(delayMs).then(() => open(options)));
}
