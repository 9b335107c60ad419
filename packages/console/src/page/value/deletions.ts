/** Reads what the versions of a znode do not show about its deletion. */
import { listChanges, type PastChange } from '@zkl/client-sdk/internal/tools';
import { useRef } from 'preact/hooks';
import { usePolled, type Poll, type Polled } from '../app-shell/poll-while-visible.ts';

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

export interface Descendants {
  readonly paths: readonly string[];
  /** False if the page limit was reached, or if the server has forgotten some of the writes. */
  readonly isComplete: boolean;
}

const NONE: Descendants = { paths: [], isComplete: true };

function deletedBelow(root: string, changes: readonly PastChange[], exceptZxid?: bigint): Set<string> {
  const deleted = changes.filter(({ type, path, zxid }) => type === 'deleted' && path !== root && zxid !== exceptZxid);
  return new Set(deleted.map(({ path }) => path));
}

/**
 * The descendants that the write `zxid` deleted with `root`, and those that earlier writes deleted.
 * Some clients delete a subtree in batches, or one znode at a time.
 */
export function useDeletedDescendants(root: string, zxid: bigint): Polled<Record<'last' | 'earlier', Descendants>> {
  return useOnce(async (client, signal) => {
    const list = (start: { readonly from?: bigint }) =>
      listChanges(client, root, zxid, () => true, { ...start, signal, pagesMax: PAGES_MAX });
    const last = await list({ from: zxid });
    // An ephemeral znode has neither listed changes nor children.
    if (last.changes.length === 0) return { last: NONE, earlier: NONE };
    const all = await list({});
    const [lastPaths, allPaths] = [deletedBelow(root, last.changes), deletedBelow(root, all.changes, zxid)];
    const paths = [...allPaths].filter((path) => !lastPaths.has(path));
    const hasStart =
      all.rememberedAfter === 0n || all.changes.some(({ path, type }) => path === root && type === 'created');
    return {
      last: { paths: [...lastPaths], isComplete: last.changes.some(({ path }) => path === root) },
      // If none is remembered, the history's own note says how far the server remembers.
      earlier: { paths, isComplete: all.changes.at(-1)?.zxid === zxid && (hasStart || paths.length === 0) },
    };
  });
}
