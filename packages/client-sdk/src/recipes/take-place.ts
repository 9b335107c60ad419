import type { Session } from '../api/session.js';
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

/** The parents of queues that a session has found to be there. They may be gone again. */
const knownParents = new WeakMap<Session, Set<string>>();
const KNOWN_PARENTS_MAX = 256;
const SEQUENTIAL = { mode: 'ephemeralSequential' } as const;

/**
 * Takes a place at the end of a queue by one write, which also makes the folders that are missing.
 * It names no other folders: a caller needs the right to write at each path of a transaction.
 */
export async function takePlace(session: Session, terms: PlaceTerms): Promise<OwnPlace> {
  const { folder } = terms;
  const parent = folder.slice(0, folder.lastIndexOf('/'));
  const known = knownParents.get(session) ?? new Set();
  knownParents.set(session, known);
  let missing = known.has(parent) ? [] : await missingAbove(session, folder);
  for (;;) {
    try {
      const place = await write(session, terms, missing);
      if (known.size === KNOWN_PARENTS_MAX) known.clear();
      known.add(parent);
      return place;
    } catch (error) {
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

async function write(session: Session, terms: PlaceTerms, missing: readonly string[]): Promise<OwnPlace> {
  const { folder, prefix, data = null } = terms;
  const path = `${folder}/${prefix}`;
  const joining = session.transaction().when(folder, { exists: false });
  for (const above of missing) joining.create(above, null, { mode: 'container', ifAbsent: true });
  joining.create(folder, null, { mode: 'container' }).create(path, data, SEQUENTIAL);
  joining.otherwise().exists(folder).create(path, data, SEQUENTIAL);
  const { results, zxid } = await joining.commit(PATIENTLY);
  const [found, created] = [results[0], results.at(-1)];
  const place = created?.kind === 'created' ? placeOf(created.path.slice(folder.length + 1)) : undefined;
  if (created?.kind !== 'created' || place === undefined) throw new Error(`There is no place in ${folder}`);
  const countBefore = found?.kind === 'existed' ? (found.stat?.numChildren ?? Infinity) : 0;
  return { name: place.name, prefix, number: place.number, path: created.path, czxid: zxid, countBefore };
}
