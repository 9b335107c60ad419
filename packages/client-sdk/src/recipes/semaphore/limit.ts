/** The arguments that say how many permits a semaphore has, and how many a call takes. */
import { badArguments, describeValue, integerOption } from '../../base/options/validate.ts';

/**
 * The limit of a semaphore: a number of at least 1, or `{ default }` for the number that is stored
 * at the semaphore's path, where 0 pauses.
 *
 * - A number ignores the stored value. It may change from call to call: a larger one also applies
 *   to the waiting calls, and a smaller one only to its own call.
 * - The default applies while the stored value is missing or empty. If that is not an integer, the
 *   last valid limit stays, and the client logs `invalid_data`.
 */
export type Permits = number | { readonly default: number };

/** The most permits that a session requests at once, and so the largest weight. */
export const BATCH_MAX = 100;

export function requirePermits(permits: Permits): Permits {
  const isStored = typeof permits === 'object' && permits !== null && Object.keys(permits).length === 1;
  if (isStored && Number.isInteger(permits.default) && permits.default >= 0) return { default: permits.default };
  if (typeof permits === 'number' && Number.isInteger(permits) && permits >= 1) return permits;
  const hint = 'Pass an integer greater than 0, or { default: 5 } for the limit that is stored at the path';
  throw badArguments(`Invalid permits: ${describeValue(permits)}`, hint);
}

/** The limit, unless another is stored. */
export function numberOf(permits: Permits): number {
  return typeof permits === 'number' ? permits : permits.default;
}

/** A stored limit is not known yet, so only a number can be too low for a weight here. */
export function requireWeight(weight: unknown, permits: Permits): number {
  return integerOption('weight', weight, 1, typeof permits === 'number' ? Math.min(permits, BATCH_MAX) : BATCH_MAX, 1);
}
