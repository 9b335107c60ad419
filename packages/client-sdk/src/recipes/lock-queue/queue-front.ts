/** Reads of a queue by a client that has no entry in it. */
import { nextEntryNumber, type EntryName } from '@zkl/wire/internal';
import type { ChildrenOptions } from '../../base/api/call-options.ts';
import type { Child, Stat } from '../../base/api/results.ts';
import { isZklError } from '../../base/api/zkl-error.ts';
import type { Session } from '../../client/api/session.ts';
import { AFTER_DIGITS, canSkip, contenderOf, QUEUE_PAGE_SIZE } from './entries-ahead.ts';

/** The queue entry of a contender. */
export interface Entry extends EntryName, Child {
  readonly stat: Stat;
}

/** The front of a queue. */
export interface Front {
  readonly first: Entry | undefined;
  /** The parent znode when the listing began. Undefined if it is missing. */
  readonly parent: Stat | undefined;
  /** The listing took one read, and so shows the queue at one moment. */
  readonly isOnePage: boolean;
}

/**
 * Finds the oldest contender, at a cost that does not depend on the length of the queue.
 *
 * @param counts - Whether to consider entries with this name prefix. Default: all.
 */
export async function readFront(
  session: Pick<Session, 'listChildren'>,
  parentPath: string,
  options: ChildrenOptions,
  counts: (prefix: string) => boolean = () => true,
): Promise<Front> {
  let first: Entry | undefined;
  let parent: Stat | undefined;
  try {
    for (let next: ChildrenOptions = { pageSize: options.pageSize ?? QUEUE_PAGE_SIZE }; ;) {
      const { children, more, stat } = await session.listChildren(parentPath, { ...options, ...next, withStat: true });
      parent ??= stat;
      const issued = nextEntryNumber(stat);
      let entry: EntryName | undefined;
      for (const child of children) {
        entry = contenderOf(child);
        if (entry !== undefined && entry.number < (first?.number ?? issued) && counts(entry.prefix))
          first = { ...child, ...entry, stat: child.stat! };
      }
      if (!more) return { first, parent, isOnePage: next.startAfter === undefined };
      next =
        entry !== undefined && canSkip(entry)
          ? { startAfter: entry.prefix + AFTER_DIGITS, pageSize: QUEUE_PAGE_SIZE }
          : { startAfter: children.at(-1)?.name };
    }
  } catch (error) {
    if (isZklError(error, 'NO_NODE')) return { first: undefined, parent: undefined, isOnePage: true };
    throw error;
  }
}

/** The contenders among the children of a znode, which need not exist, oldest first. */
export async function listContenders(
  via: Pick<Session, 'children'>,
  parentPath: string,
  options: ChildrenOptions,
): Promise<Entry[]> {
  const entries: Entry[] = [];
  try {
    for await (const child of via.children(parentPath, { ...options, withStat: true })) {
      const entry = contenderOf(child);
      if (entry !== undefined) entries.push({ ...child, ...entry, stat: child.stat! });
    }
  } catch (error) {
    if (!isZklError(error, 'NO_NODE')) throw error;
  }
  return entries.sort((a, b) => a.number - b.number);
}
