/** The clients of the liveness mode. Each uses one feature without end, and shows its progress. */
import { isZklError, type Mirror, type Session } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import type { WorldClient } from '../client.ts';

const COUNTER = '/counter';
const LARGE = '/large';
const LOCK = '/locks/liveness';
/** Large enough to fill a log segment within a few election timeouts. */
const VALUE = 'x'.repeat(400);

export interface Writer {
  /** The zxid of the last acknowledged write. */
  zxid: number;
}

export interface Watcher {
  readonly name: string;
  mirror?: Mirror;
  isCurrent(): boolean;
}

export interface Contender {
  readonly client: WorldClient;
  session?: Session;
  /** How often the client has held the lock. */
  turns: number;
}

export function startWriter(client: WorldClient, pauseMs: number): Writer {
  const writer: Writer = { zxid: 0 };
  repeat(client, pauseMs, async () => {
    if (writer.zxid === 0) await client.client.create(COUNTER, null, { ifAbsent: true });
    writer.zxid = Number((await client.client.set(COUNTER, VALUE)).zxid);
    client.log(`has written 0x${writer.zxid.toString(16)}`);
  });
  return writer;
}

/** Makes linearizable reads. The result counts them. */
export function startReader(client: WorldClient, pauseMs: number): () => number {
  let reads = 0;
  repeat(client, pauseMs, async () => {
    await client.client.exists(COUNTER);
    reads++;
  });
  return () => reads;
}

/** Writes values at once, and reads them back. The result tells whether all have succeeded. */
export function transferValues(client: WorldClient, count: number, bytes: number): () => boolean {
  const options = { timeoutMs: 120_000 };
  let left = count;
  const transfer = async (): Promise<void> => {
    await client.client.put(LARGE, new Uint8Array(bytes), options);
    await client.client.get(LARGE, options);
    left--;
  };
  for (let made = 0; made < count; made++)
    client.process.soon(() => client.background('transfer', () => logErrors(client, transfer)));
  return () => left === 0;
}

/** Writes one large value after the other. */
export function startFlood(client: WorldClient, bytes: number): void {
  const value = new Uint8Array(bytes);
  repeat(client, 100, async () => void (await client.client.put(LARGE, value, { timeoutMs: 60_000 })));
}

/** Mirrors what the writer writes, on a connection without calls that could reveal a fault. */
export function startWatcher(client: WorldClient, pauseMs: number): Watcher {
  const watcher: Watcher = { name: client.name, isCurrent: () => client.onOwnClock(() => watcher.mirror!.isCurrent) };
  repeat(client, pauseMs, async () => {
    watcher.mirror ??= await client.listener.mirror(COUNTER);
  });
  return watcher;
}

/** Takes turns at a lock, in one session that must never end. */
export function startContender(client: WorldClient, holdMs: number, timeoutMs: number): Contender {
  const contender: Contender = { client, turns: 0 };
  repeat(client, 1, async () => {
    const session = (contender.session ??= await openSession(client, timeoutMs));
    const holding = await new Lock(session, LOCK).acquire();
    let isReleased = false;
    const isOver = (): boolean => isReleased || client.isSessionOver(session);
    client.context.onHeld({ client, path: LOCK, token: Number(holding.token), sessionId: Number(session.id), isOver });
    client.log(`holds ${LOCK}`);
    contender.turns++;
    await client.sleep(holdMs);
    isReleased = true;
    await holding.release();
  });
  return contender;
}

async function openSession(client: WorldClient, timeoutMs: number): Promise<Session> {
  const session = await client.client.session({ timeoutMs });
  client.recordSession(session);
  return session;
}

function repeat(client: WorldClient, pauseMs: number, action: () => Promise<void>): void {
  const loop = async (): Promise<void> => {
    for (; ; await client.sleep(pauseMs)) await logErrors(client, action);
  };
  client.process.soon(() => client.background('liveness', loop));
}

async function logErrors(client: WorldClient, action: () => Promise<void>): Promise<void> {
  try {
    await action();
  } catch (error) {
    if (!isZklError(error)) throw error;
    client.log(`gets ${error.code}: ${error.message}`);
  }
}
