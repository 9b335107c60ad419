import { fencedGet, fencedSet, withLock, type Client, type Held } from '@zkl/client-sdk';

// An id has 41 bits of milliseconds since the epoch, 10 bits of worker id, and 12 bits of sequence.
const EPOCH_MS = Date.UTC(2020, 0, 1);
const TIME_LIMIT_MS = 2n ** 41n;
const WORKER_IDS = 1_024;
const IDS_PER_MS = 4_096n;

/** How much time one write of the mark reserves. A new holder skips what is left of it. */
const RESERVE_MS = 1_000n;

export interface Worker {
  readonly workerId: number;
  /** Aborted when the worker id is lost, or the client is closing. */
  readonly signal: AbortSignal;
  /** Rejects once `signal` is aborted, and if the mark cannot be stored. */
  readonly nextId: () => Promise<bigint>;
}

/** Calls `fn` while it holds the lowest free worker id. Rejects as `withLock` does. */
export async function withWorkerId<T>(client: Client, root: string, fn: (worker: Worker) => Promise<T>): Promise<T> {
  for (let workerId = 0; workerId < WORKER_IDS; workerId++) {
    const run = async (held: Held) => {
      const nextId = await openGenerator(client, `${root}/marks/${workerId}`, workerId, held);
      return { value: await fn({ workerId, signal: held.signal, nextId }) };
    };
    const result = await withLock(client, `${root}/locks/${workerId}`, run, { ifAvailable: true });
    if (result !== undefined) return result.value;
  }
  throw new Error(`All ${WORKER_IDS} worker ids under ${root} are in use`);
}

/**
 * A holder uses only times after the mark that it has read, and up to the mark that it has stored.
 * The read fences off earlier holders, so the times of two holders never overlap.
 */
async function openGenerator(client: Client, markPath: string, workerId: number, { signal, token }: Held) {
  await client.create(markPath, '0', { parents: true, ifAbsent: true });
  let markMs = BigInt((await fencedGet(client, markPath, token)).text());
  // Time and sequence are one number, so a full sequence carries into the next millisecond.
  let lastTick = (markMs + 1n) * IDS_PER_MS - 1n;
  let storing: Promise<void> | undefined;

  async function storeMark(): Promise<void> {
    const nextMarkMs = lastTick / IDS_PER_MS + RESERVE_MS;
    await fencedSet(client, markPath, String(nextMarkMs), token);
    markMs = nextMarkMs;
  }

  return async (): Promise<bigint> => {
    signal.throwIfAborted();
    const clockTick = BigInt(Date.now() - EPOCH_MS) * IDS_PER_MS;
    const tick = clockTick > lastTick ? clockTick : lastTick + 1n;
    const timeMs = tick / IDS_PER_MS;
    if (timeMs >= TIME_LIMIT_MS) throw new RangeError('The time does not fit into an id: check the clock');
    lastTick = tick;
    // Concurrent calls share one write.
    while (timeMs > markMs) await (storing ??= storeMark().finally(() => (storing = undefined)));
    return (timeMs << 22n) | (BigInt(workerId) << 12n) | (tick % IDS_PER_MS);
  };
}
