import { compareZxid, type Zxid } from '@zkl/consensus';
import type { ReadSteps, ZnodeStateMachine } from '@zkl/state-machine';

type Tree = Pick<ZnodeStateMachine, 'appliedZxid' | 'children' | 'exists'>;

/** A contender for a lock: an ephemeral child whose name ends in ten digits, as in the SDK. */
export interface Entry {
  readonly path: string;
  readonly number: number;
  readonly czxid: Zxid;
  readonly session: Zxid;
}

/** A lock's queue as one caller sees it. */
export interface Queue {
  /** The caller's oldest entry. */
  readonly own: Entry | undefined;
  /** The first and the last of the entries that the caller has to wait for. */
  readonly holder: Entry | undefined;
  readonly previous: Entry | undefined;
  /** The sequence number that the next entry would get. */
  readonly nextNumber: number;
}

const PAGE_SIZE = 256;

/**
 * Reads a queue page by page. Writes may be applied between the pages, so entries that are newer
 * than the first page are ignored. The older ones can only disappear, so none of them is missed.
 */
export function* scanQueue(tree: Tree, lock: string, isOwn: (entry: Entry) => boolean): ReadSteps<Queue> {
  const startZxid = tree.appliedZxid;
  const entries: Entry[] = [];
  let own: Entry | undefined;
  let nextNumber = 0;
  // The CommonJS build cannot parse a bare `yield` before a parenthesis.
  for (let startAfter = ''; ; yield undefined) {
    const page = tree.children(lock, { startAfter, limit: PAGE_SIZE, withStat: true });
    if (page.kind === 'error') break;
    if (startAfter === '') nextNumber = Math.floor(((page.stat.cversion >>> 0) + page.stat.numChildren) / 2);
    for (const { name, stat } of page.children) {
      startAfter = name;
      const { czxid, ephemeralOwner: session } = stat!;
      const digits = name.slice(-10);
      const isEphemeral = session.epoch !== 0 || session.counter !== 0;
      if (!isEphemeral || !/^\d{10}$/.test(digits) || compareZxid(czxid, startZxid) > 0) continue;
      const entry = { path: `${lock}/${name}`, number: Number(digits), czxid, session };
      entries.push(entry);
      if (entry.number < (own?.number ?? Infinity) && isOwn(entry)) own = entry;
    }
    if (!page.more) break;
  }
  if (own !== undefined && !isQueued(tree, own)) own = undefined;
  const end = own?.number ?? nextNumber;
  const ahead = entries.filter(({ number }) => number < end).sort((a, b) => a.number - b.number);
  return { own, holder: ahead[0], previous: ahead.at(-1), nextNumber };
}

/** Whether this very entry exists. A lock that is deleted and created again reuses the names. */
export function isQueued(tree: Pick<Tree, 'exists'>, { path, czxid }: Pick<Entry, 'path' | 'czxid'>): boolean {
  const found = tree.exists(path);
  return found.kind === 'exists' && found.stat !== undefined && compareZxid(found.stat.czxid, czxid) === 0;
}
