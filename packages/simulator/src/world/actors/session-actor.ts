import { isZklError, type Session } from '@zkl/client-sdk';
import { LeaderElection } from '@zkl/client-sdk/recipes/leader-election';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { ReadWriteLock } from '@zkl/client-sdk/recipes/read-write-lock';
import { textOf } from '../../shared/committed-log.ts';
import type { WorldClient } from '../client.ts';
import { makeCall, type Plan } from './call.ts';
import { drawCall } from './random-calls-actor.ts';
import { watchActor } from './watch-actor.ts';

const PARENT = '/e';
export const LOCK = '/locks/a';
const SESSIONS_MAX = 6;
const CALLS_MAX = 30;

/** Opens one session after another, and uses each for ephemeral znodes, watches and locks. */
export async function sessionActor(client: WorldClient): Promise<void> {
  const { settings } = client.context;
  for (let opened = 0; opened < SESSIONS_MAX && !client.stopping.signal.aborted; opened++) {
    const session = await openSession(client, settings.sessionTimeoutMs);
    if (session === undefined) continue;
    await useSession(client, session);
    await session.close();
    client.log(`session 0x${session.id.toString(16)} is ${session.state}`);
    await client.sleep(client.random.below(2 * settings.thinkMs));
  }
}

/** Resolves with undefined, after a pause, if the cluster opens no session. */
export async function openSession(client: WorldClient, timeoutMs: number): Promise<Session | undefined> {
  try {
    const session = await client.client.session({ timeoutMs });
    client.recordSession(session);
    client.log(`has session 0x${session.id.toString(16)}`);
    return session;
  } catch (error) {
    if (!isZklError(error)) throw error;
    await client.sleep(50);
    return undefined;
  }
}

/** Runs the session's workload until it is finished, the session ends, or the client stops. */
async function useSession(client: WorldClient, session: Session): Promise<void> {
  const { settings } = client.context;
  const stream = `session ${session.id.toString(16)}`;
  if (settings.watches > 1) client.background(`watch of ${stream}`, () => watchActor(client, session, stream));
  const together = [callsOfSession(client, session, stream)];
  if (settings.locks) together.push(lockActor(client, session));
  if (settings.elections) together.push(electionActor(client, session));
  await Promise.all(together);
}

async function callsOfSession(client: WorldClient, session: Session, stream: string): Promise<void> {
  const { random } = client;
  const { settings } = client.context;
  const mine: string[] = [];
  const count = random.between(5, CALLS_MAX);
  for (let made = 0; made < count && !session.signal.aborted && !client.stopping.signal.aborted; made++) {
    await client.sleep(1 + random.below(2 * settings.thinkMs));
    if (random.chance(0.4)) await makeCall(client, ephemeralPlan(client, session, stream, mine));
    else if (random.chance(0.3) && mine.length > 0) await makeCall(client, releasePlan(client, session, stream, mine));
    else await makeCall(client, drawCall(client, session, stream));
  }
}

function ephemeralPlan(client: WorldClient, session: Session, stream: string, mine: string[]): Plan {
  const value = client.newValue();
  return {
    what: `create ${PARENT}/e- ${value}, ephemeral`,
    request: { kind: 'create', path: `${PARENT}/e-`, value, mode: 'ephemeralSequential', session: Number(session.id) },
    stream,
    consistency: 'write',
    values: [value],
    run: async () => {
      const { zxid, path, stat } = await session.create(`${PARENT}/e-`, value, { mode: 'ephemeralSequential' });
      if (stat.ephemeralOwner !== session.id)
        throw new Error(`${path} belongs to ${stat.ephemeralOwner}, not to ${session.id}`);
      mine.push(path);
      return { zxid, effects: [{ type: 'created', path, value }], answer: { name: path } };
    },
  };
}

/** Plans to delete or read one of the session's ephemeral znodes. */
function releasePlan(client: WorldClient, session: Session, stream: string, mine: string[]): Plan {
  if (client.random.chance(0.5)) {
    const path = mine.shift()!;
    const run = async () => {
      const { zxid } = await session.delete(path);
      return { zxid, effects: [{ type: 'deleted', path }] as const };
    };
    const request = { kind: 'delete', path, session: Number(session.id) };
    return { what: `delete ${path}`, request, stream, consistency: 'write', run };
  }
  const path = mine[0]!;
  const run = async () => {
    const { zxid, data, stat } = await session.get(path);
    const znode = { data: textOf(data), version: stat.version };
    const answer = { value: znode.data, version: znode.version };
    return { zxid, seen: [{ kind: 'znode', path, znode }] as const, answer };
  };
  return { what: `get ${path}`, request: { kind: 'get', path }, stream, consistency: 'linearizable', run };
}

/** Repeatedly acquires the lock, holds it for a while, and releases it. */
async function lockActor(client: WorldClient, session: Session): Promise<void> {
  const options = { signal: client.stopping.signal };
  const lock = new Lock(session, LOCK);
  // A write lock and a plain lock on the same path exclude each other.
  const writing = new ReadWriteLock(session, LOCK);
  await holdRepeatedly(client, session, LOCK, async () => {
    if (client.random.chance(0.25)) await removeLock(client);
    return client.random.chance(0.7) ? lock.acquire(options) : writing.acquireWrite(options);
  });
}

/**
 * Deletes the lock's znodes, as an operator does with a lock that seems stuck. The holder is
 * notified, and then releases a queue entry that no longer exists.
 */
async function removeLock(client: WorldClient): Promise<void> {
  try {
    await client.client.deleteRecursive(LOCK);
    client.log(`has removed ${LOCK}`);
    client.context.count('lock removed');
  } catch (error) {
    if (!isZklError(error)) throw error;
  }
}

/** Planted bug: a release deletes whichever znode has the name of the holder's queue entry. */
async function releaseByName(session: Session, path: string, token: bigint): Promise<() => Promise<unknown>> {
  const { children } = await session.listChildren(path, { withStat: true });
  const entry = children.find(({ stat }) => stat?.czxid === token);
  return async () => entry && session.delete(entry.path);
}

async function electionActor(client: WorldClient, session: Session): Promise<void> {
  const election = new LeaderElection(session, '/leaders/a');
  await holdRepeatedly(client, session, '/leaders/a', () => election.lead({ signal: client.stopping.signal }));
}

async function holdRepeatedly(
  client: WorldClient,
  session: Session,
  path: string,
  acquire: () => ReturnType<Lock['acquire']>,
): Promise<void> {
  const { settings } = client.context;
  const { stopping, process } = client;
  const { plantedBugs } = settings;
  // Planted bug: the lock holder is not notified that its session has ended.
  const outlives = plantedBugs.has('lock-outlives-its-session');
  for (let held = 0; held < 10 && !session.signal.aborted && !stopping.signal.aborted; held++) {
    try {
      const holding = await acquire();
      let isReleased = false;
      client.log(`holds ${path} with 0x${holding.token.toString(16)}`);
      client.context.count('held');
      client.context.onHeld({
        client,
        path,
        token: Number(plantedBugs.has('token-does-not-grow') ? session.id : holding.token),
        sessionId: Number(session.id),
        isOver: () => isReleased || !process.isAlive || (!outlives && client.isSessionOver(session)),
      });
      if (!outlives) holding.signal.addEventListener('abort', () => (isReleased = true), { once: true });
      if (holding.signal.aborted) isReleased = true;
      const release = plantedBugs.has('release-by-name')
        ? await releaseByName(session, path, holding.token)
        : () => holding.release();
      await client.sleep(1 + client.random.below(3 * settings.thinkMs));
      isReleased = true;
      await release();
      client.log(`has released ${path}`);
    } catch (error) {
      // Errors are expected once the client stops or its session ends. If an operator expired the
      // session, the client may find its queue entry deleted before it learns of the expiry.
      if (stopping.signal.aborted || session.signal.aborted || client.context.forced.has(Number(session.id))) return;
      if (!isZklError(error)) throw error;
    }
    await client.sleep(client.random.below(2 * settings.thinkMs));
  }
}
