import type { CallOptions, DataInput } from '../../base/api/call-options.ts';
import type { GetResult, Stat, WriteResult } from '../../base/api/results.ts';
import { isZklError, makeError } from '../../base/api/zkl-error.ts';
import type { ZnodeCalls } from '../../base/api/znode-calls.ts';
import { takeTurn } from './update-queue.ts';
import { compoundUpdate } from '../compound-write.ts';
import { requireData } from '../../engine/codec/znode-data.ts';

/** One read-modify-write. */
export interface ZnodeUpdate<T> {
  readonly ifMissing: 'reject' | 'create' | 'createWithParents';
  /** The options of the next call: see {@link sharedDeadline}. */
  readonly call: () => CallOptions;
  /** Computes what to write. It is called again whenever another writer was faster. */
  readonly edit: (before: GetResult | undefined) => Promise<{ readonly value: T; readonly data: DataInput }>;
}

type Written<T> = WriteResult & { readonly value: T; readonly stat: Stat };

/** Reads a znode, and writes the result of `edit` if the znode has not changed meanwhile. */
export function updateZnode<T>(calls: ZnodeCalls, path: string, update: ZnodeUpdate<T>): Promise<Written<T>> {
  return compoundUpdate(calls, path, (awaitCallback) =>
    repeatUpdate(calls, path, { ...update, edit: (before) => awaitCallback(update.edit(before)) }),
  );
}

async function repeatUpdate<T>(calls: ZnodeCalls, path: string, update: ZnodeUpdate<T>): Promise<Written<T>> {
  for (;;) {
    const limit = update.call();
    const turn = takeTurn(calls, path, limit);
    // Without a wait, the read keeps its place among the calls that follow `update`.
    const endTurn = typeof turn === 'function' ? turn : await turn;
    // The attempt reports an aborted signal, as every call does.
    if (endTurn === undefined && !limit.signal?.aborted) {
      const message = `Earlier updates of ${path} took too long`;
      throw makeError({ code: 'TIMEOUT', message, outcome: 'rejected', retryable: true, path });
    }
    const written = await tryUpdate(calls, path, update).finally(endTurn);
    if (written !== undefined) return written;
  }
}

/** Resolves with undefined if another writer was faster. */
async function tryUpdate<T>(
  calls: ZnodeCalls,
  path: string,
  { ifMissing, call, edit }: ZnodeUpdate<T>,
): Promise<Written<T> | undefined> {
  const mayCreate = ifMissing !== 'reject';
  const attempt = call();
  const before = await calls.get(path, attempt).catch((error: unknown) => {
    if (mayCreate && isZklError(error, 'NO_NODE')) return undefined;
    throw error;
  });
  const mzxid = before?.stat.mzxid;
  const { value, data } = await edit(before);
  requireData(data, path);
  try {
    const { zxid, stat, serverId, leaderId } =
      before === undefined
        ? await calls.create(path, data, { ...attempt, parents: ifMissing === 'createWithParents' })
        : await calls.set(path, data, { ...attempt, mzxid });
    return { value, stat, zxid, serverId, leaderId };
  } catch (error) {
    const isRaced = isZklError(error, 'BAD_VERSION') || (mayCreate && isLostRace(error, before !== undefined));
    // Stop at the deadline, in case other writers keep winning the race.
    if (!isRaced || call().timeoutMs === 1) throw error;
    return undefined;
  }
}

/** Gives each of several calls the time that is left of one timeout, and 1 ms after its end. */
export function sharedDeadline({ signal, timeoutMs }: CallOptions): () => CallOptions {
  if (timeoutMs === undefined) return () => ({ signal });
  const endsAtMs = performance.now() + timeoutMs;
  return () => ({ signal, timeoutMs: Math.max(1, Math.floor(endsAtMs - performance.now())) });
}

/** Whether another client created or deleted the znode after we read it. */
function isLostRace(error: unknown, wasThere: boolean): boolean {
  return wasThere ? isZklError(error, 'NO_NODE') : isZklError(error, 'NODE_EXISTS');
}
