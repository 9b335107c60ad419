import type { CallOptions, DataInput } from '../../base/api/call-options.js';
import type { GetResult, Stat, WriteResult } from '../../base/api/results.js';
import { isZklError } from '../../base/api/zkl-error.js';
import type { ZnodeCalls } from '../../base/api/znode-calls.js';

/** One read-modify-write. */
export interface ZnodeUpdate<T> {
  readonly ifMissing: 'reject' | 'create' | 'createWithParents';
  /** The options of the next call: see {@link sharedDeadline}. */
  readonly call: () => CallOptions;
  /** Computes what to write. It is called again whenever another writer was faster. */
  readonly edit: (before: GetResult | undefined) => Promise<{ readonly value: T; readonly data: DataInput }>;
}

/** Reads a znode, and writes the result of `edit` if the znode has not changed meanwhile. */
export async function updateZnode<T>(
  calls: ZnodeCalls,
  path: string,
  { ifMissing, call, edit }: ZnodeUpdate<T>,
): Promise<WriteResult & { readonly value: T; readonly stat: Stat }> {
  const mayCreate = ifMissing !== 'reject';
  for (;;) {
    const attempt = call();
    const before = await calls.get(path, attempt).catch((error: unknown) => {
      if (mayCreate && isZklError(error, 'NO_NODE')) return undefined;
      throw error;
    });
    const mzxid = before?.stat.mzxid;
    const { value, data } = await edit(before);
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
    }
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
