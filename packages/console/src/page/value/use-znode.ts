import { isZklError, type Client, type ZnodeHistory } from '@zkl/client-sdk/web';
import { useRef } from 'preact/hooks';
import { usePolled, type Polled } from '../app-shell/poll-while-visible.ts';
import { identity, LOCAL } from '../app-shell/connection.ts';
import { isSameWrite, type Znode } from './conditional-writes.ts';

const POLL_MS = 500;
/** The history is also read this often without a change, because old versions drop out of it. */
const HISTORY_REFRESH_MS = 30_000;

async function readZnode(
  from: Client,
  path: string,
  known: Znode | undefined,
  signal: AbortSignal,
): Promise<Znode | undefined> {
  if (known !== undefined) {
    const stat = await from.exists(path, { ...LOCAL, signal });
    if (stat !== undefined && isSameWrite(stat, known.stat)) return { data: known.data, stat };
  }
  try {
    return await from.get(path, { ...LOCAL, signal });
  } catch (error) {
    if (isZklError(error, 'NO_NODE')) return undefined;
    throw error;
  }
}

/** The zxid of the last deletion, which also reveals a znode that existed only between polls. */
async function readDeletedAt(from: Client, path: string, signal: AbortSignal): Promise<bigint | undefined> {
  const [last] = (await from.history(path, { ...LOCAL, signal, limit: 1 })).versions;
  return last?.stat === undefined ? last?.zxid : undefined;
}

/**
 * Polls the stat of a znode, and reads its data only when that has changed.
 *
 * @param writes - The number of the page's own writes. When it changes, the znode is read at once,
 *   and the result repeats the number.
 */
export function useZnode(
  path: string,
  writes: number,
): Polled<{ readonly znode: Znode | undefined; readonly deletedAt: bigint | undefined; readonly writes: number }> {
  const known = useRef<Znode>(undefined);
  return usePolled(
    async (from, signal) => {
      const znode = (known.current = await readZnode(from, path, known.current, signal));
      // The history reports its own errors.
      const deletedAt = znode ? undefined : await readDeletedAt(from, path, signal).catch(() => undefined);
      return { znode, deletedAt, writes };
    },
    POLL_MS,
    [path, writes],
  );
}

/** The latest versions of a znode. They are read again when `lastZxid` or `limit` changes. */
export function useHistory(path: string, lastZxid: bigint | undefined, limit: number): Polled<ZnodeHistory> {
  // Restarting the poll at each change would abort every read of a znode that changes often.
  const wanted = useRef('');
  wanted.current = `${lastZxid}`;
  const last = useRef<{ key: string; atMs: number; history: ZnodeHistory }>(undefined);
  return usePolled(
    async (from, signal) => {
      const key = `${wanted.current} ${limit} ${identity.peek()?.caller}`;
      if (last.current?.key !== key || performance.now() - last.current.atMs > HISTORY_REFRESH_MS)
        last.current = { key, history: await from.history(path, { ...LOCAL, signal, limit }), atMs: performance.now() };
      return last.current.history;
    },
    POLL_MS,
    [path, limit],
  );
}
