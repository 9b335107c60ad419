/** The lock recipes of zkl, Curator and kazoo, and which of them wait for each other. */

/** How a holder or a waiter uses a lock. `permit` is one permit of a semaphore. */
export type LockMode = 'exclusive' | 'read' | 'write' | 'permit';

/** The recipe that has created a queue entry. */
export interface LockKind {
  readonly name: string;
  readonly mode: LockMode;
  /** Kinds of one family recognize each other's entries. */
  readonly family: string;
  /** Whether it also waits for the entries of other families, as zkl's locks do. */
  readonly waitsForAll?: true;
}

/** An entry of no known recipe. Such entries alone are not taken for a lock. */
export const UNKNOWN_KIND: LockKind = { name: 'unknown recipe', mode: 'exclusive', family: 'unknown' };
export const PERMIT_KIND: LockKind = { name: 'semaphore', mode: 'permit', family: 'semaphore' };
/** An entry of the SDK that says with its data that it waits for a permit. */
export const PERMIT_WAITER_KIND: LockKind = { name: 'semaphore queue', mode: 'exclusive', family: 'semaphore' };

const curator = (name: string): RegExp => new RegExp(`^(?:_c_[\\da-f-]{37})?${name}$`);

const KINDS: readonly (readonly [prefix: RegExp, kind: LockKind])[] = [
  // A lease can have a UUID of version 8 in its name. Those of Curator have version 4.
  [
    /^(?:_c_[\da-f-]{14}8[\da-f-]{22})?lock-$/,
    { name: 'zkl lock', mode: 'exclusive', family: 'mutex', waitsForAll: true },
  ],
  [curator('read-'), { name: 'zkl read lock', mode: 'read', family: 'zkl', waitsForAll: true }],
  [curator('write-'), { name: 'zkl write lock', mode: 'write', family: 'zkl', waitsForAll: true }],
  [curator('lock-'), { name: 'Curator mutex', mode: 'exclusive', family: 'mutex' }],
  [curator('__READ__'), { name: 'Curator read lock', mode: 'read', family: 'Curator' }],
  [curator('__WRIT__'), { name: 'Curator write lock', mode: 'write', family: 'Curator' }],
  [curator('latch-'), { name: 'Curator leader latch', mode: 'exclusive', family: 'latch' }],
  [/__lock__$/, { name: 'kazoo lock', mode: 'exclusive', family: 'kazoo' }],
  [/__rlock__$/, { name: 'kazoo read lock', mode: 'read', family: 'kazoo' }],
  [curator('(?:permit|lease)-'), PERMIT_KIND],
];

/** The kind of an entry, by its name without the sequence number. */
export function kindOfPrefix(prefix: string): LockKind {
  return KINDS.find(([pattern]) => pattern.test(prefix))?.[1] ?? UNKNOWN_KIND;
}

/** The names of those kinds that, with default settings, ignore another or are ignored by one. */
export function conflictsAmong(kinds: readonly LockKind[]): string[] {
  const ignores = (a: LockKind, b: LockKind): boolean =>
    !a.waitsForAll && a.family !== b.family && (a.mode !== 'read' || b.mode !== 'read');
  const conflicting = kinds.filter((a) => kinds.some((b) => ignores(a, b) || ignores(b, a)));
  return conflicting.map(({ name }) => name).sort();
}
