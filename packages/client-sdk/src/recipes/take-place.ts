import type { Session } from '../api/session.js';
import type { Transaction, TransactionResult } from '../api/transaction.js';
import { isZklError } from '../api/zkl-error.js';
import { explainMissing, foldersAbove, PATIENTLY, type OwnZnode } from './own-znode.js';
import { placeOf, type Place } from './places.js';

/** Where to queue. */
export interface PlaceTerms {
  /** The queue: a folder, which is made when it is needed. */
  readonly folder: string;
  /** Before the number of the name. */
  readonly prefix: string;
  /** What others see of this place. Default: nothing. */
  readonly data?: Uint8Array | string | undefined;
}

/** A place that was taken. */
export interface OwnPlace extends Place, OwnZnode {
  /** How many children the folder had before it. */
  readonly countBefore: number;
}

/** What a session has found to be there. It may be gone again. */
interface Known {
  /** The parents of queues. */
  readonly parents: Set<string>;
  /** The folders of queues, and when a join found them last. */
  readonly folders: Map<string, number>;
}

const knownBy = new WeakMap<Session, Known>();
const KNOWN_MAX = 256;
/** A folder that was in use so recently is hardly gone: empty ones stay for ten seconds. */
const RECENT_MS = 1_000;
const SEQUENTIAL = { mode: 'ephemeralSequential' } as const;

/**
 * Takes a place at the end of a queue by one write, which also makes the folders that are missing.
 * It names no other folders: a caller needs the right to write at each path of a transaction.
 */
export async function takePlace(session: Session, terms: PlaceTerms): Promise<OwnPlace> {
  const { folder } = terms;
  const parent = folder.slice(0, folder.lastIndexOf('/'));
  const known: Known = knownBy.get(session) ?? { parents: new Set(), folders: new Map() };
  knownBy.set(session, known);
  const { parents, folders } = known;
  let missing = parents.has(parent) ? [] : await missingAbove(session, folder);
  for (let isRecent = performance.now() < (folders.get(folder) ?? -Infinity) + RECENT_MS; ; isRecent = false) {
    try {
      const result = await joining(session, terms, isRecent ? undefined : missing).commit(PATIENTLY);
      for (const each of [parents, folders]) if (each.size === KNOWN_MAX) each.clear();
      parents.add(parent);
      if (result.results[0]?.kind === 'existed') folders.set(folder, performance.now());
      return placeIn(result, terms);
    } catch (error) {
      folders.delete(folder);
      if (isRecent && isZklError(error, 'NO_NODE')) continue;
      // There may be a place whose name nobody knows, and only the end of the session removes it.
      if (isZklError(error) && error.outcome === 'unknown') await session.close();
      // With all folders in the write, it is the client's root that is missing.
      if (!isZklError(error, 'NO_NODE') || missing.length === foldersAbove(folder).length)
        throw explainMissing(error, missing);
      missing = await missingAbove(session, folder);
    }
  }
}

/**
 * Any server may say that a folder is there: if it is wrong, the write fails. That one is missing
 * must be certain, since the caller may have no right to make it.
 */
async function missingAbove(session: Session, folder: string): Promise<string[]> {
  let missing = foldersAbove(folder);
  for (const consistency of ['local', 'linearizable'] as const) {
    const stats = await Promise.all(missing.map((path) => session.exists(path, { ...PATIENTLY, consistency })));
    missing = missing.filter((_, at) => stats[at] === undefined);
  }
  return missing;
}

/** @param missing - Undefined when the folder should be there: that write is half as long. */
function joining(session: Session, terms: PlaceTerms, missing: readonly string[] | undefined): Transaction {
  const { folder, prefix, data = null } = terms;
  const path = `${folder}/${prefix}`;
  const steps = session.transaction();
  if (missing !== undefined) {
    steps.when(folder, { exists: false });
    for (const above of missing) steps.create(above, null, { mode: 'container', ifAbsent: true });
    steps.create(folder, null, { mode: 'container' }).create(path, data, SEQUENTIAL).otherwise();
  }
  return steps.exists(folder).create(path, data, SEQUENTIAL);
}

function placeIn({ results, zxid }: TransactionResult, { folder, prefix }: PlaceTerms): OwnPlace {
  const [found, created] = [results[0], results.at(-1)];
  const place = created?.kind === 'created' ? placeOf(created.path.slice(folder.length + 1)) : undefined;
  if (created?.kind !== 'created' || place === undefined)
    throw new Error(`The server did not return the new queue entry under ${folder}`);
  const countBefore = found?.kind === 'existed' ? (found.stat?.numChildren ?? Infinity) : 0;
  return { name: place.name, prefix, number: place.number, path: created.path, czxid: zxid, countBefore };
}
