/**
 * Each znode counts the children that were ever created in it, and a sequential child gets that
 * number. A copy counts only the children that were copied. Unless its counter is advanced, new
 * entries of a copied queue collide with the old ones, or overtake them.
 */

import type { Stat } from '@zkl/client-sdk';
import { type Entry, isBelow } from './subtree-entry.ts';
import type { Step } from './plan-changes.ts';

/** The highest counter that the servers accept. */
export const SEQUENCE_MAX = 2 ** 31 - 1;
/**
 * Higher suffixes in an input without counters are more likely Unix times than sequence numbers.
 */
const GUESSED_SEQUENCE_MAX = 1e9;
const SUFFIX = /\d{10}$/;

/** The counter of a znode. `cversion` counts creates and deletes, so it follows from the stat. */
export function sequenceOf({ cversion, numChildren }: Pick<Stat, 'cversion' | 'numChildren'>): number {
  return Math.min(SEQUENCE_MAX, Math.ceil(((cversion >>> 0) + numChildren) / 2));
}

/**
 * Finds the znodes whose counter is higher than their number of persistent children, by their
 * position among the persistent znodes. The value says whether a child has a sequential name.
 */
export function findSkippedSequences(entries: Iterable<Entry>): ReadonlyMap<number, boolean> {
  const found = new Map<number, boolean>();
  const open: { readonly path: string; readonly position: number; missing: number }[] = [];
  let position = 0;
  for (const { path, sequence, ephemeral } of entries) {
    while (open.length > 0 && !isBelow(path, open.at(-1)!.path)) open.pop();
    const parent = open.at(-1);
    if (parent !== undefined && found.has(parent.position) && SUFFIX.test(path)) found.set(parent.position, true);
    if (ephemeral) continue;
    if (parent !== undefined && --parent.missing === 0) found.delete(parent.position);
    if (sequence) found.set(position, false);
    open.push({ path, position: position++, missing: sequence ?? 0 });
  }
  return found;
}

/**
 * Adds an `advance` step for each znode whose counter would be too low. It follows the steps of the
 * znode's descendants, because the servers delete an empty container once its counter is above 0.
 */
export function* withSequences(steps: Iterable<Step>): Generator<Step> {
  /** `counter` is what the plan leaves, and `used` is above the number in every child's name. */
  const open: { readonly step: Step; readonly wanted: Entry; counter: number; used: number }[] = [];
  function* close(): Generator<Step> {
    const { step, wanted, counter, used } = open.pop()!;
    const next = Math.max(wanted.sequence ?? 0, used);
    if (next > counter)
      yield { kind: 'advance', path: step.path, since: step.since, next, wouldCollide: used > counter };
  }
  for (const step of steps) {
    const { wanted } = step;
    if (wanted !== undefined) {
      while (open.length > 0 && !isBelow(wanted.path, open.at(-1)!.wanted.path)) yield* close();
      const parent = open.at(-1);
      if (parent !== undefined) {
        if (step.kind === 'create') parent.counter += 1;
        const number = Number(SUFFIX.exec(wanted.path)?.[0] ?? Infinity);
        if (number < Math.max(GUESSED_SEQUENCE_MAX, parent.wanted.sequence ?? 0))
          parent.used = Math.max(parent.used, number + 1);
      }
      open.push({ step, wanted, counter: step.current?.sequence ?? 0, used: 0 });
    }
    yield step;
  }
  while (open.length > 0) yield* close();
}
