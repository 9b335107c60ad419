import { Random, UNITS_PER_MS } from '@zkl/testing/virtual-time';
import { UNITS_PER_TICK } from '../shared/ticks.ts';
import type { WorldBounds } from './random-buffer-limits.ts';

/** The simulated operator's actions. `scale` resizes a StatefulSet, and excludes most others. */
export type MemberAction =
  | 'join'
  | 'remove'
  | 'leave'
  | 'transfer'
  | 'move'
  | 'loseMachine'
  | 'loseDisk'
  | 'scale'
  | 'replace';

/** The settings of a simulation in which the operator replaces one machine after the other. */
export interface RollingSettings {
  /** Whether the old server is stopped before the new one is started. */
  readonly stopsFirst: boolean;
  /** The longest delay between the readiness of all servers and the next step. */
  readonly delayMs: number;
  readonly shutdownGraceMs: number;
}

/** The settings of a simulation in which the members change. */
export interface WorldMemberSettings {
  /** The number of machines on which servers may join, in addition to the initial members. */
  readonly spareMachines: number;
  /** The operator's actions on the members. One that is listed twice is twice as likely. */
  readonly actions: readonly MemberAction[];
  /** The mean time between two actions of the operator, in units of virtual time. */
  readonly changeEvery: number;
  /** The mean virtual time until a removed server is stopped, or a lost one is removed. */
  readonly cleanUpAfter: number;
  /** The probability that a server joins with the option `observer`. */
  readonly observerRate: number;
  /** The probability that the first server to store a member list loses power right after that. */
  readonly interruptRate: number;
  readonly replaceAfterMs: number;
  /** Whether the simulation starts with a restored server and empty ones. */
  readonly isRestored: boolean;
  /**
   * Set if the operator only replaces machines, and waits for nothing but `/readyz` between steps.
   */
  readonly rolling?: RollingSettings;
}

/** The settings of a simulation that are drawn differently if its members change. */
interface ChangedSettings {
  readonly servers: number;
  readonly members: WorldMemberSettings;
  readonly bounds: WorldBounds;
  readonly operatorErrors: readonly ('oldCopy' | 'divergedState')[];
  readonly operatorErrorEvery: number;
  readonly upgrades: boolean;
  readonly levels: boolean;
  readonly upgradeDelayMs: number;
  readonly clients: number;
  readonly actors: number;
  readonly thinkMs: number;
  readonly watches: number;
  readonly elections: boolean;
  readonly mirrors: boolean;
  readonly pinnedShare: number;
  readonly sessionTimeoutMs: number;
  readonly safetyMs: number;
  readonly faultEvery?: number;
}

/** The share of seeds in which the members change, unless the caller decides. */
const CHANGING_RATE = 0.2;
/**
 * Of the simulations with membership changes, the share that replaces machines by `/readyz` alone.
 */
const ROLLING_RATE = 0.25;
const MACHINES_MAX = 7;
/** The default of `timing.shutdownGraceMs`. */
export const DEFAULT_GRACE_MS = 5_000;
const SCALED: readonly MemberAction[] = ['scale', 'scale', 'scale', 'transfer', 'loseDisk'];
const OPTIONAL: readonly MemberAction[] = [
  'remove',
  'remove',
  'leave',
  'transfer',
  'move',
  'move',
  'loseMachine',
  'loseDisk',
];

/**
 * Returns the settings that differ if the members change in this seed, or undefined. It uses
 * its own random stream. The workload is light, so that a run is mostly about its members.
 */
export function drawWorldMembers(
  { seed, bounds }: { readonly seed: number; readonly bounds: WorldBounds },
  options: { readonly members?: boolean | undefined; readonly servers?: number | undefined },
): ChangedSettings | undefined {
  const random = new Random(seed, 2_901);
  const isDrawn = random.chance(CHANGING_RATE);
  if (!(options.members ?? isDrawn)) return undefined;
  const size = random.pick([1, 1, 2, 3, 3, 3, 3, 3, 4, 5]);
  const servers = options.servers ?? size;
  const actions: MemberAction[] = ['join', 'join', ...OPTIONAL.filter(() => random.chance(0.7))];
  const peers = {
    ...bounds.server.peers,
    pingIntervalMs: random.pick([100, 200, 200, 500]),
    redialMaxMs: random.pick([200, 500, 1_000]),
    connectTimeoutMs: random.pick([300, 2_000]),
  };
  const drawn: ChangedSettings = {
    servers,
    members: {
      spareMachines: Math.max(0, Math.min(random.between(2, 3), MACHINES_MAX - servers)),
      actions: random.chance(0.25) ? SCALED : actions,
      changeEvery: UNITS_PER_MS * random.pick([100, 200, 200, 400]),
      cleanUpAfter: UNITS_PER_MS * random.pick([10, 300, 2_000]),
      observerRate: random.pick([0, 0.3]),
      interruptRate: random.pick([0, 0, 0.1, 0.3]),
      replaceAfterMs: random.pick([100, 500, 1_500]),
      isRestored: random.chance(0.2),
    },
    bounds: { ...bounds, server: { ...bounds.server, peers } },
    operatorErrors: random.pick([[], [], [], ['oldCopy'], ['oldCopy'], ['divergedState']] as const),
    operatorErrorEvery: UNITS_PER_TICK * random.pick([2, 6]),
    upgrades: false,
    levels: true,
    upgradeDelayMs: random.pick([0, 200]),
    clients: random.pick([1, 1, 1, 2]),
    actors: 1,
    thinkMs: random.pick([30, 100, 300]),
    watches: random.between(0, 1),
    elections: false,
    mirrors: false,
    pinnedShare: 0,
    sessionTimeoutMs: random.pick([500, 800]),
    safetyMs: random.pick([1_000, 2_000, 3_000]),
  };
  const rolling = new Random(seed, 2_904);
  return rolling.chance(ROLLING_RATE) ? withRolling(drawn, rolling) : drawn;
}

/** Half of these worlds have no faults, so that every replacement must succeed. */
function withRolling(drawn: ChangedSettings, random: Random): ChangedSettings {
  const isFaultless = random.chance(0.5);
  const rolling = {
    stopsFirst: random.chance(0.3),
    delayMs: random.pick([0, 0, 100, 1_000]),
    shutdownGraceMs: isFaultless ? DEFAULT_GRACE_MS : random.pick([0, 300, DEFAULT_GRACE_MS]),
  };
  return {
    ...drawn,
    ...(isFaultless && { faultEvery: 0 }),
    members: {
      ...drawn.members,
      ...(isFaultless && { interruptRate: 0 }),
      actions: ['replace'],
      replaceAfterMs: random.pick([500, 1_500, 4_000]),
      rolling,
    },
    operatorErrors: [],
    thinkMs: 300,
    safetyMs: random.pick([3_000, 6_000]),
  };
}
