/** Reads what the versions of a znode do not show about its deletion. */
import { listChanges } from '@zkl/client-sdk/internal/tools';
import type { Client } from '@zkl/client-sdk/web';
import { useRef } from 'preact/hooks';
import { usePolled, type Poll, type Polled } from '../app-shell/poll-while-visible.js';

const RETRY_MS = 2_000;
/** A page has up to 1,000 changes, with about 512 KiB of their values. */
const PAGES_MAX = 10;

/** A past write does not change, so the first result stays until the component is unmounted. */
function useOnce<T extends object>(read: Poll<T>): Polled<T> {
  const result = useRef<T>(undefined);
  return usePolled(async (client, signal) => (result.current ??= await read(client, signal)), RETRY_MS, []);
}

/** Undefined for an ephemeral znode, whose changes are not listed. */
export function useDeletionTime(path: string, zxid: bigint): number | undefined {
  return useOnce(async (client, signal) => {
    const { changes } = await listChanges(client, path, zxid, () => true, { from: zxid, pagesMax: 1, signal });
    return { atMs: changes[0]?.timeMs };
  }).value?.atMs;
}

interface Descendants {
  readonly paths: readonly string[];
  readonly isComplete: boolean;
}

async function readDeleted(
  client: Client,
  root: string,
  zxid: bigint,
  options: { from?: bigint; signal: AbortSignal },
): Promise<Descendants> {
  const { changes } = await listChanges(client, root, zxid, () => true, { ...options, pagesMax: PAGES_MAX });
  const below = changes.filter(({ type, path }) => type === 'deleted' && path !== root);
  const isComplete = changes.some((change) => change.path === root && change.zxid === zxid);
  return { paths: [...new Set(below.map(({ path }) => path))], isComplete };
}

/**
 * The descendants that the write `zxid` deleted with `path`. If it deleted none, they are those of
 * earlier writes, because some clients delete a subtree one znode at a time.
 */
export function useDeletedDescendants(path: string, zxid: bigint): Polled<Descendants> {
  return useOnce(async (client, signal) => {
    const last = await readDeleted(client, path, zxid, { from: zxid, signal });
    return last.paths.length > 0 ? last : readDeleted(client, path, zxid, { signal });
  });
}
