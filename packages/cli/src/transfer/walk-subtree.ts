import { type Client, isZklError, type ReadCallOptions, type Stat } from '@zkl/client-sdk';
import { toAbsolute } from './subtree-entry.ts';

export interface WalkOptions {
  readonly withData: boolean;
  readonly read: ReadCallOptions;
  /** Called once for each descendant, in no particular order, with its relative path. */
  readonly onZnode: (path: string, stat: Stat, data: Uint8Array | null) => void;
  /** Called after each page of children, with the parent's stat, or undefined if it is gone. */
  readonly onPage?: (path: string, stat: Stat | undefined) => Promise<void> | void;
}

/** A page has at most 1 MiB, or one larger value, so this also limits memory. */
const PAGES_IN_FLIGHT_MAX = 32;

/**
 * Visits the descendants of a znode. It lists several znodes at once, so that a deep tree does not
 * cost a round trip per znode. Znodes that are created or deleted meanwhile may be missed.
 */
export async function walk(client: Client, root: string, options: WalkOptions): Promise<void> {
  const { withData, read, onZnode, onPage } = options;
  // Taking the newest first keeps this list proportional to the depth of the tree.
  const waiting: { readonly path: string; readonly startAfter?: string | undefined }[] = [{ path: '' }];
  const list = async ({ path, startAfter }: (typeof waiting)[number]): Promise<void> => {
    const page = await client
      .listChildren(toAbsolute(root, path), { ...read, startAfter, withStat: true, withData })
      .catch((error: unknown) => {
        if (!isZklError(error, 'NO_NODE')) throw error;
      });
    if (page?.more) waiting.push({ path, startAfter: page.children.at(-1)?.name });
    for (const { name, stat, data = null } of page?.children ?? []) {
      const child = `${path}/${name}`;
      onZnode(child, stat!, data);
      if (stat!.numChildren > 0) waiting.push({ path: child });
    }
    await onPage?.(path, page?.stat);
  };
  while (waiting.length > 0) await settleAll(waiting.splice(-PAGES_IN_FLIGHT_MAX).map(list));
}

/** Like `Promise.all`, but a failure also waits for the others, which may still use a spool. */
async function settleAll(promises: readonly Promise<void>[]): Promise<void> {
  for (const result of await Promise.allSettled(promises)) if (result.status === 'rejected') throw result.reason;
}
