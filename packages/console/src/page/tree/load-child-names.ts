import { isZklError, type Client } from '@zkl/client-sdk/web';
import { childOf } from '../znode-paths.ts';
import type { NameRange } from './child-name-range.ts';

/** The first page is small, so that the first rows appear quickly. */
const FIRST_PAGE_SIZE = 200;
const PAGE_SIZE = 10_000;

export interface LoadOptions {
  /** The inclusive start of the range; `''` for the first child. */
  readonly from: string;
  readonly namesMax: number;
  readonly signal: AbortSignal;
  /** Called after each page but the last, with the names so far and the number of all children. */
  readonly onProgress: (range: NameRange, total: number) => void;
}

/**
 * Reads the names of a znode's children. Pages may show different states: replaying the changes
 * after the returned zxid makes the range consistent. A missing znode has no children.
 */
export async function loadRange(
  client: Pick<Client, 'multiRead' | 'listChildren'>,
  path: string,
  { from, namesMax, signal, onProgress }: LoadOptions,
): Promise<{ readonly range: NameRange; readonly zxid: bigint }> {
  const read = { consistency: 'local', signal } as const;
  // `startAfter` is exclusive, so the name `from` needs a read of its own. Unlike `listChildren`,
  // `multiRead` also returns a zxid if the parent is missing.
  const { answers, zxid } = await client.multiRead(
    [
      { children: path, startAfter: from || undefined, pageSize: Math.min(FIRST_PAGE_SIZE, namesMax - 1) },
      { exists: from === '' ? path : childOf(path, from) },
    ],
    read,
  );
  const [first, start] = answers;
  if (first.kind === 'failed' && first.error.code !== 'NO_NODE') throw first.error;
  const names = from !== '' && start.kind === 'exists' && start.stat !== undefined ? [from] : [];
  let page = first.kind === 'failed' ? undefined : first.page;
  for (;;) {
    for (const { name } of page?.children ?? []) names.push(name);
    const to = page?.more ? names.at(-1) : undefined;
    if (to === undefined || names.length >= namesMax) return { range: { from, to, names }, zxid };
    onProgress({ from, to, names: [...names] }, page!.stat.numChildren);
    page = await client
      .listChildren(path, { ...read, startAfter: to, pageSize: Math.min(PAGE_SIZE, namesMax - names.length) })
      .catch((error: unknown) => {
        if (!isZklError(error, 'NO_NODE')) throw error;
        return undefined;
      });
  }
}
