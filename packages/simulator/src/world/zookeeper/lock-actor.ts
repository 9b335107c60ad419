import { CONNECTION_LOSS, CREATE_FLAGS, ERROR } from '@zkl/zookeeper/testing';
import { keyOf } from '../../shared/zxid-key.ts';
import { create, getChildren, getData, remove, ROOT } from './operations.ts';
import type { ZooKeeperSession } from './session.ts';
import type { ClientProcess } from './context.ts';

export const LOCK = `${ROOT}/lock`;
const SEQUENCE_DIGITS = 10;

/** Takes and releases a lock as Curator's `InterProcessMutex` does, while `goesOn` returns true. */
export async function lockActor(
  client: ClientProcess,
  session: ZooKeeperSession,
  shouldContinue: () => boolean,
): Promise<void> {
  const { random, settings, context } = client;
  const isWanted = async (): Promise<boolean> => shouldContinue() && (await session.connected());
  while (await isWanted()) {
    const name = await enqueue(client, session, isWanted);
    if (name === undefined) return;
    const path = `${LOCK}/${name}`;
    const token = await acquire(client, session, name, isWanted);
    if (token !== undefined) {
      let isReleased = false;
      client.log(`holds ${path}`);
      context.count('zookeeper lock held');
      const isOver = (): boolean => isReleased || !session.isTrusted;
      context.onHeld({ client, path: LOCK, token, sessionId: session.record!.id, isOver });
      await client.sleep(random.below(3 * settings.thinkMs));
      isReleased = true;
    }
    while (await isWanted()) {
      const { error } = await session.send(remove(path));
      if (error === ERROR.ok || error === ERROR.noNode) break;
      await client.sleep(settings.thinkMs);
    }
    await client.sleep(random.below(2 * settings.thinkMs));
  }
}

/**
 * Creates the client's znode in the queue, and resolves to its name. After a connection loss, it
 * looks for the unique prefix before it tries again. That relies on the old request being fenced.
 */
async function enqueue(
  client: ClientProcess,
  session: ZooKeeperSession,
  isWanted: () => Promise<boolean>,
): Promise<string | undefined> {
  const prefix = `${client.newValue()}-`;
  let mayExist = false;
  while (await isWanted()) {
    if (mayExist) {
      const { error, value = [] } = await session.send(getChildren(LOCK));
      const name = value.find((child) => child.startsWith(prefix));
      if (name !== undefined) return name;
      mayExist = error !== ERROR.ok;
    } else {
      const { error, value } = await session.send(
        create(`${LOCK}/${prefix}`, client.newValue(), CREATE_FLAGS.ephemeralSequential),
      );
      if (value !== undefined) return value.slice(LOCK.length + 1);
      mayExist = error === CONNECTION_LOSS;
    }
    await client.sleep(client.random.below(client.settings.thinkMs));
  }
  return undefined;
}

/** Waits until the znode is the first of the queue. Resolves to its czxid, the fencing token. */
async function acquire(
  client: ClientProcess,
  session: ZooKeeperSession,
  name: string,
  isWanted: () => Promise<boolean>,
): Promise<number | undefined> {
  while (await isWanted()) {
    const { value: names } = await session.send(getChildren(LOCK));
    const queue = names?.toSorted((a, b) => Number(a.slice(-SEQUENCE_DIGITS)) - Number(b.slice(-SEQUENCE_DIGITS)));
    const position = queue?.indexOf(name);
    // The queue entry is gone, because the session is ending and has lost its ephemeral znodes.
    if (position === -1) return undefined;
    let isTriggered = false;
    const onTriggered = (): void => {
      isTriggered = true;
      session.wake();
    };
    const watched = position === undefined ? undefined : queue![Math.max(0, position - 1)];
    const found = watched && (await session.send(getData(`${LOCK}/${watched}`, position !== 0), onTriggered));
    if (!found || found.value === undefined) await client.sleep(client.random.below(client.settings.thinkMs));
    else if (position === 0) return keyOf(found.value.stat.czxid);
    else while ((await isWanted()) && !isTriggered) await session.changed();
  }
  return undefined;
}
