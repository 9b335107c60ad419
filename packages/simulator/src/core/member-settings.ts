import { Random } from '@zkl/testing/virtual-time';
import { UNITS_PER_TICK } from '../shared/ticks.ts';

/** The settings of a simulation in which the members change. */
export interface MemberSettings {
  /** The number of servers that may join, in addition to the initial members. */
  readonly spareServers: number;
  /** The mean time between two membership changes, in units of virtual time. */
  readonly changeEvery: number;
  /** True: a StatefulSet is scaled, and `nextVoters` chooses the voters. False: any change. */
  readonly isScaled: boolean;
  /** The mean time between two attempts to restart a server from a stale copy; 0 for none. */
  readonly staleCopyEvery: number;
  /** The probability that a leader crashes or is isolated just after it proposes a member list. */
  readonly interruptRate: number;
  /** Whether the simulation starts with a restore, after which one server is the only voter. */
  readonly isRestored: boolean;
}

/** The share of seeds in which the members change, unless the caller decides. */
const CHANGING_RATE = 0.25;
const INITIAL_SIZES = [1, 2, 3, 3, 3, 3, 4, 5];
const SERVERS_MAX = 9;

/**
 * Draws the initial size and the settings for membership changes, or returns undefined if the
 * members are fixed. It uses its own random stream, so the seed's other settings do not change.
 */
export function drawMembers(
  seed: number,
  options: { readonly members?: boolean | undefined; readonly servers?: number | undefined },
): { readonly servers: number; readonly members: MemberSettings } | undefined {
  const random = new Random(seed, 8);
  const isDrawn = random.chance(CHANGING_RATE);
  if (!(options.members ?? isDrawn)) return undefined;
  const size = random.pick(INITIAL_SIZES);
  const servers = options.servers ?? size;
  return {
    servers,
    members: {
      spareServers: Math.max(0, Math.min(random.between(2, 4), SERVERS_MAX - servers)),
      changeEvery: UNITS_PER_TICK * random.pick([2, 2, 3, 5, 10]),
      isScaled: random.chance(0.25),
      staleCopyEvery: UNITS_PER_TICK * random.pick([0, 3, 10]),
      interruptRate: random.pick([0, 0.1, 0.3]),
      isRestored: random.chance(0.25),
    },
  };
}
