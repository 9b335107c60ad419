/**
 * Runs tests against an in-memory server whose clock advances only while nothing else can happen.
 * A `sleep` therefore takes no real time, and shows that a pending call is blocked.
 */
import { ZklError, type Client, type ClientOptions, type Session } from '@zkl/client-sdk';
import { startTestCluster, type TestCluster } from '@zkl/testing';
import { afterAll, beforeAll, it, vi } from 'vitest';
import { abandonHandles } from '../../support/cleanup.ts';
import { onSession } from '../../../packages/testing/src/fault-injecting-client.ts';
import { resultOf } from '../races/race.ts';
import { Rival, SESSION_TIMEOUT_MS } from '../races/rival.ts';
import { sleep, stopClock } from '../races/stopped-clock.ts';
import { withTimers } from '../timed/timed-test.ts';

export const DENIED = new ZklError({ code: 'NO_AUTH', message: 'Denied', outcome: 'rejected' });
export const BUSY = new ZklError({ code: 'THROTTLED', message: 'Busy', outcome: 'rejected', retryable: true });
/** Longer than the pause of a recipe between two attempts. */
export const RETRY_MS = 300;

/** Lets all requests and events arrive, and holders start their watches, but no recipe retry. */
export const settle = (): Promise<void> => sleep(40);

/** The result of a call as text, `ok` for none, the code of its error, or `blocked`. */
export const stateOf = (call: Promise<unknown>): Promise<string> =>
  Promise.race([resultOf(() => call), settle().then(() => 'blocked')]);

/** A client that records its sessions, including those of recipes, and its warnings. */
export class Participant extends Rival {
  readonly sessions: Session[] = [];
  readonly warnings: readonly string[];

  constructor(cluster: TestCluster, options: Partial<ClientOptions>) {
    const warnings: string[] = [];
    const warn = ({ event }: { readonly event: string }): void => void warnings.push(event);
    super(cluster, { logger: { info: () => undefined, warn }, ...options });
    this.warnings = warnings;
    this.onSession((session) => this.sessions.push(session));
  }

  onSession(callback: (session: Session) => unknown): void {
    onSession(this.client, callback);
  }
}

/** What one test works with. */
interface Scene {
  readonly cluster: TestCluster;
  /** A missing znode below the root, which no other test uses. */
  readonly path: string;
  /** A client without faults and its session, which all tests of the file share. */
  readonly other: Client;
  readonly otherSession: Session;
  /** Creates a client, which is closed after the test. */
  readonly join: (options?: Partial<ClientOptions>) => Participant;
}

/** Starts the server of a test file. Returns the function that declares its tests. */
export function useScenes(): (name: string, test: (scene: Scene) => Promise<unknown>) => void {
  let shared: Pick<Scene, 'cluster' | 'other' | 'otherSession'>;
  let count = 0;
  beforeAll(async () => {
    stopClock();
    const server = {
      timing: { tickMs: 100, heartbeatMs: 100, electionTimeoutMs: 1_000, maxSessionTimeoutMs: SESSION_TIMEOUT_MS },
    };
    const cluster = await withTimers(startTestCluster({ servers: 1, server }));
    const other = cluster.client({ logger: false, sessionTimeoutMs: SESSION_TIMEOUT_MS });
    shared = { cluster, other, otherSession: await withTimers(other.session()) };
  });
  afterAll(() => withTimers(shared.cluster.close()));

  return (name, test) =>
    it(name, async () => {
      const participants: Participant[] = [];
      const join: Scene['join'] = (options = {}) => {
        participants.push(new Participant(shared.cluster, options));
        return participants.at(-1)!;
      };
      try {
        await withTimers(test({ ...shared, join, path: `/scene-${count++}` }));
      } finally {
        for (const participant of participants) participant.release();
        for (const { client } of participants) abandonHandles(client);
        await withTimers(Promise.all(participants.map(({ client }) => client.close())));
      }
    });
}

/** Expires a session. A request makes its client notice that before the next heartbeat. */
export async function expire(cluster: TestCluster, session: Session): Promise<void> {
  await cluster.expireSession(session);
  await resultOf(() => session.delete('/missing'));
  await settle();
}

/** The ephemeral znodes below a path, oldest first. */
export async function entriesBelow(client: Client, path: string): Promise<string[]> {
  await using mirror = await client.mirror(path);
  return [...mirror.nodes()]
    .filter(({ stat }) => stat.ephemeralOwner !== 0n)
    .sort((a, b) => Number(a.stat.czxid - b.stat.czxid))
    .map((node) => node.path);
}

/** Makes the next transactions of a session fail unsent. Each removes one error from the array. */
export function failTransactions(session: Session, errors: Error[]): void {
  const start = session.transaction.bind(session);
  session.transaction = () => {
    const error = errors.shift();
    if (error === undefined) return start();
    const fail = (): Promise<never> => Promise.reject(error);
    return Object.assign(start(), { commit: fail, run: fail });
  };
}

/** Refuses each part of a `multiRead`, which reports that in its result instead of throwing. */
export function denyMultiRead(calls: Client | Session): void {
  vi.spyOn(calls, 'multiRead').mockImplementation((reads) =>
    Promise.resolve({ zxid: 0n, answers: reads.map(() => ({ kind: 'failed', error: DENIED })) } as never),
  );
}
