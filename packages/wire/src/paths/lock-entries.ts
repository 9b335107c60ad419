/**
 * The definition of a lock's queue, for the SDK, the server and the listings.
 *
 * An entry is an ephemeral child whose name ends in ten digits. Any prefix counts, so that the
 * locks of other libraries exclude ours. An entry is the first if no entry has a lower number.
 */

const DIGITS = 10;

/** The name of a queue entry, and its two parts. */
export interface EntryName {
  readonly name: string;
  readonly prefix: string;
  readonly number: number;
}

/** Splits the name of a sequential znode. Undefined if it has no sequence number. */
export function parseEntryName(name: string): EntryName | undefined {
  const suffix = name.slice(-DIGITS);
  return /^\d{10}$/.test(suffix) ? { name, prefix: name.slice(0, -DIGITS), number: Number(suffix) } : undefined;
}

/** The name that a sequential znode with this prefix gets. */
export function formatEntryName(prefix: string, number: number): string {
  return prefix + String(number).padStart(DIGITS, '0');
}

/**
 * The queue entry that a child is, if any. A persistent znode, such as an application's
 * `INV-0000000001`, is none, because it would never leave the queue.
 */
export function lockEntryOf(name: string, isEphemeral: boolean): EntryName | undefined {
  return isEphemeral ? parseEntryName(name) : undefined;
}

/**
 * The number of the next entry under a parent with this stat. A child that ends in this number or a
 * higher one, such as a timestamp, is ahead of nobody.
 */
export function nextEntryNumber(parent: { readonly cversion: number; readonly numChildren: number }): number {
  return Math.floor(((parent.cversion >>> 0) + parent.numChildren) / 2);
}

/**
 * How the data of an entry in a semaphore's queue begins. While no permit is held, nothing else may
 * tell such an entry from that of a lock.
 */
export const SEMAPHORE_ENTRY_DATA = 'semaphore';

/** What an entry in a semaphore's queue says about its session. */
export interface SemaphoreNote {
  /** Undefined for a client of 0.14, which does not report it. */
  readonly limit: number | undefined;
  /** About how many calls wait. */
  readonly calls: number;
}

/** The length of the longest note, in bytes. */
export const SEMAPHORE_NOTE_BYTES_MAX = 32;

/** The calls are rounded to two digits, so that a long backlog rarely needs a new note. */
export function formatSemaphoreNote(limit: number, calls: number): string {
  return `${SEMAPHORE_ENTRY_DATA} ${Math.min(limit, 999_999_999)} ${Number(calls.toPrecision(2))}`;
}

/** Undefined for the data of any other entry. */
export function parseSemaphoreNote(text: string): SemaphoreNote | undefined {
  if (text === SEMAPHORE_ENTRY_DATA) return { limit: undefined, calls: 1 };
  const found = /^semaphore (\d{1,9}) (\d{1,9})$/.exec(text);
  return found === null ? undefined : { limit: Number(found[1]), calls: Number(found[2]) };
}
