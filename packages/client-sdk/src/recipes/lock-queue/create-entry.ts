import type { Session } from '../../client/api/session.ts';
import type { Stat } from '../../base/api/results.ts';
import type { Transaction, TransactionResult } from '../../base/api/transaction.ts';
import { isZklError } from '../../base/api/zkl-error.ts';
import { IMPLICIT_CONTAINER } from '../../base/call-markers/implicit-container.ts';
import { internalsOf } from '../internal/internals-of.ts';
import type { Turn } from '../../engine/stream/connection/stream-lock-waiters.ts';
import { explainMissing, ancestorsOf, RECIPE_CALL_OPTIONS, type OwnZnode } from '../internal/ownership/own-znode.ts';
import { parseEntryName, type EntryName } from '@zkl/wire/internal';
import type { Front } from './queue-front.ts';
import { rewordError } from '../internal/reword-error.ts';

/** Describes the queue entry to create. */
export interface EntryOptions {
  /** The application's call, for errors. Default: `acquire` or `tryAcquire`. */
  readonly call?: string;
  /** The parent znode of the queue, which is created on demand. */
  readonly parentPath: string;
  /** The data of the parent znode, if it has to be created. Default: none. */
  readonly parentData?: string | undefined;
  /** The recipe itself writes to the parent znode, so a write must not make that persistent. */
  readonly setsParentData?: boolean;
  /** Fail with `NO_NODE` instead of creating the parent znode and its ancestors as containers. */
  readonly isParentRequired?: boolean;
  /** The part of the entry's name before the sequence number. */
  readonly prefix: string;
  /** The data of the entry. Default: none. */
  readonly data?: Uint8Array | string | undefined;
  /** The znodes whose stats the transaction reads after it has created the entry. */
  readonly reads?: readonly string[];
  /** How many entries to create in a row. The result describes the last. Default: 1. */
  readonly count?: number;
}

/** A queue entry that this client created. */
export interface OwnEntry extends EntryName, OwnZnode {
  /** The length of the queue before this entry was added. */
  readonly countBefore: number;
  /** Set if the server was asked to report when this entry is the first. */
  readonly turn: Turn | undefined;
  /** The results of the option `reads`. */
  readonly stats: readonly (Stat | undefined)[] | undefined;
}

/** A per-session cache of znodes that were seen to exist. They may have been deleted since. */
interface Known {
  /** The znodes one level above the queues' parent znodes. */
  readonly grandparents: Set<string>;
  /** The queues' parent znodes, each with the time at which a join last found it. */
  readonly parentsSeenAt: Map<string, number>;
}

const knownBy = new WeakMap<Session, Known>();
const KNOWN_MAX = 256;
/**
 * A parent znode that was in use this recently almost certainly still exists, because an empty
 * container is kept for ten seconds.
 */
const RECENT_MS = 1_000;
const CONTAINER = { mode: 'container' } as const;
const SEQUENTIAL = { mode: 'ephemeralSequential' } as const;

/**
 * Appends an entry to a queue with one transaction, which also creates missing ancestors. Existing
 * ancestors are left out of the transaction, because the caller needs write permission on every
 * path in it.
 *
 * @param mayAwaitTurn - The caller will wait until the entry is the first.
 * @param seen - Join only if no child has come or gone since this read; otherwise return undefined.
 */
export async function createEntry(
  session: Session,
  options: EntryOptions,
  mayAwaitTurn: boolean,
  seen?: Front,
): Promise<OwnEntry | undefined> {
  const { parentPath, isParentRequired = false } = options;
  const grandparent = parentPath.slice(0, parentPath.lastIndexOf('/'));
  if (!knownBy.has(session)) knownBy.set(session, { grandparents: new Set(), parentsSeenAt: new Map() });
  const { grandparents, parentsSeenAt } = knownBy.get(session)!;
  let missing =
    isParentRequired || grandparents.has(grandparent) || seen?.parent !== undefined
      ? []
      : await findMissingAncestors(session, parentPath);
  for (
    let isRecent = performance.now() < (parentsSeenAt.get(parentPath) ?? -Infinity) + RECENT_MS;
    ;
    isRecent = false
  ) {
    try {
      const isThere = seen === undefined ? isRecent || isParentRequired : seen.parent !== undefined;
      const joined = joinTransaction(session, options, isThere ? undefined : missing, seen).commit(RECIPE_CALL_OPTIONS);
      const turn = mayAwaitTurn ? internalsOf(session).session?.awaitTurn() : undefined;
      const result = await joined;
      if (seen !== undefined && result.branch === 'else') return undefined;
      if (grandparents.size === KNOWN_MAX) grandparents.clear();
      if (parentsSeenAt.size === KNOWN_MAX) parentsSeenAt.clear();
      grandparents.add(grandparent);
      if (result.results[0]?.kind === 'existed') parentsSeenAt.set(parentPath, performance.now());
      return createdEntryOf(result, options, turn);
    } catch (error) {
      parentsSeenAt.delete(parentPath);
      if (isRecent && isZklError(error, 'NO_NODE')) continue;
      // The entry may exist although we never learned its name. Only closing the session can delete
      // it.
      if (isZklError(error) && error.outcome === 'unknown') await session.close();
      // If the transaction already created every ancestor, the missing znode is the client's
      // chroot.
      if (!isZklError(error, 'NO_NODE') || isParentRequired || missing.length === ancestorsOf(parentPath).length)
        throw rewordError(options.call ?? (seen ? 'tryAcquire' : 'acquire'), explainMissing(error, missing));
      missing = await findMissingAncestors(session, parentPath);
    }
  }
}

/**
 * Returns the missing ancestors. A local read is enough to find that an ancestor exists: if the
 * read was stale, the transaction just fails. Absence is confirmed by a linearizable read, because
 * the caller may lack the permission to create the ancestor.
 */
async function findMissingAncestors(session: Session, parentPath: string): Promise<string[]> {
  let missing = ancestorsOf(parentPath);
  const early = await internalsOf(session).session?.streams?.findMissing(missing, RECIPE_CALL_OPTIONS.timeoutMs);
  if (early !== undefined) return early;
  for (const consistency of ['local', 'linearizable'] as const) {
    const stats = await Promise.all(
      missing.map((path) => session.exists(path, { ...RECIPE_CALL_OPTIONS, consistency })),
    );
    missing = missing.filter((_, at) => stats[at] === undefined);
  }
  return missing;
}

/**
 * @param missing - The ancestors to create. Undefined if the parent znode is expected to exist,
 *   which halves the size of the transaction.
 */
function joinTransaction(
  session: Session,
  options: EntryOptions,
  missing: readonly string[] | undefined,
  seen: Front | undefined,
): Transaction {
  const { parentPath } = options;
  const steps = session.transaction();
  if (missing !== undefined) {
    steps.when(parentPath, { exists: false });
    for (const above of missing) steps.create(above, null, { ...IMPLICIT_CONTAINER, ifAbsent: true });
    const mode = options.setsParentData === true ? CONTAINER : IMPLICIT_CONTAINER;
    addEntry(steps.create(parentPath, options.parentData ?? null, mode), options);
    if (seen !== undefined) return steps.otherwise();
    steps.otherwise();
  } else if (seen?.parent !== undefined) {
    steps.when(parentPath, { czxid: seen.parent.czxid }).when(parentPath, { cversion: seen.parent.cversion });
  }
  addEntry(steps.exists(parentPath), options);
  return seen === undefined ? steps : steps.otherwise();
}

/** Adds the steps that create an entry to a transaction. */
export function addEntry(steps: Transaction, { parentPath, prefix, data, reads, count = 1 }: EntryOptions): void {
  for (let at = 0; at < count; at++) steps.create(`${parentPath}/${prefix}`, data ?? null, SEQUENTIAL);
  reads?.forEach((path) => steps.exists(path));
}

/** @param at - The index of the entry's creation among the results. Default: the last creation. */
export function createdEntryOf(
  { results, zxid }: TransactionResult,
  { parentPath, prefix, reads }: EntryOptions,
  turn?: Turn,
  at = -1 - (reads?.length ?? 0),
): OwnEntry {
  const [found, created] = [results[0], results.at(at)];
  const entry = created?.kind === 'created' ? parseEntryName(created.path.slice(parentPath.length + 1)) : undefined;
  if (created?.kind !== 'created' || entry === undefined)
    throw new Error(`The server did not return the new queue entry under ${parentPath}`);
  const countBefore = found?.kind === 'existed' ? (found.stat?.numChildren ?? Infinity) : 0;
  const stats = reads && results.slice(-reads.length).map((read) => (read.kind === 'existed' ? read.stat : undefined));
  return { name: entry.name, prefix, number: entry.number, path: created.path, czxid: zxid, countBefore, turn, stats };
}
