import type { ServerId } from './server-id.ts';

/** What a leader knows when it decides which members vote. */
export interface VoterCandidates {
  readonly voters: readonly ServerId[];
  /** The voters that have been silent for so long that they should be replaced. */
  readonly silent: readonly ServerId[];
  /**
   * The observers that are configured to become voters and can be promoted, best candidate first.
   */
  readonly ready: readonly ServerId[];
}

/**
 * Returns the voters that the cluster should have, in ascending order. Each ready observer first
 * replaces a silent voter. The remaining ones are promoted only up to an odd number of voters,
 * because four voters tolerate no more failures than three. The number of voters never decreases.
 */
export function nextVoters({ voters, silent, ready }: VoterCandidates): ServerId[] {
  const spare = ready.filter((id) => !voters.includes(id));
  const next = voters.map((id) => (silent.includes(id) ? (spare.shift() ?? id) : id));
  if ((next.length + spare.length) % 2 === 0) spare.pop();
  return [...next, ...spare].sort((a, b) => a - b);
}
