/** Draws a program of nested recipes, and the faults that hit it, from a seed. */
import { Random } from '@zkl/testing/virtual-time';

const KINDS = ['withLock', 'runOnce', 'onlyOne', 'term', 'partition', 'redlock', 'Lock', 'lease'] as const;
export type Kind = (typeof KINDS)[number] | 'schedule';

const DEPTH_MAX = 3;

/** One use of a recipe, with the function that it runs. */
export interface Use {
  readonly name: string;
  readonly kind: Kind;
  /**
   * `poll` returns once the signal is aborted, and `pass` hands it to a timer, which then throws.
   * `outer` polls the signal that an enclosing function has taken.
   */
  readonly signal: 'ignore' | 'poll' | 'pass' | 'outer';
  /** How long another client holds the lock at first. */
  readonly busyMs: number;
  readonly steps: readonly Step[];
  readonly throws: boolean;
}

export type Step =
  | { readonly kind: 'work'; readonly ms: number }
  | { readonly kind: 'call'; readonly via: 'client' | 'session' }
  | { readonly kind: 'nested'; readonly use: Use; readonly swallows: boolean };

export interface Fault {
  readonly kind: 'close' | 'kill' | 'outage';
  /** The fault starts `delayMs` after the program has begun this many steps. */
  readonly step: number;
  readonly delayMs: number;
}

export interface Program {
  /** These run concurrently. */
  readonly uses: readonly Use[];
  readonly faults: readonly Fault[];
  readonly drainTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  readonly outageMs: number;
}

export function drawProgram(seed: number): Program {
  const random = new Random(seed, 7);
  const uses = Array.from({ length: random.between(1, 2) }, (_, at) => drawUse(random, `u${at}`, 1));
  const steps = allUses(uses).reduce((sum, use) => sum + 1 + use.steps.length, 0);
  const kinds = random.pick<Fault['kind'][]>([
    ['close'],
    ['close'],
    ['close'],
    ['kill'],
    ['outage'],
    ['outage', 'close'],
  ]);
  const faults = kinds.map((kind) => ({
    kind,
    step: random.between(0, steps),
    delayMs: random.pick([0, 0, random.between(1, 10), random.between(1, 1_000)]),
  }));
  const sessionTimeoutMs = random.between(6_000, 10_000);
  return {
    uses,
    faults,
    drainTimeoutMs: random.between(200, 5_000),
    sessionTimeoutMs,
    outageMs: random.pick([random.between(100, 1_000), random.between(100, 2 * sessionTimeoutMs)]),
  };
}

export function allUses(uses: readonly Use[]): Use[] {
  const nested = (use: Use): Use[] => use.steps.flatMap((step) => (step.kind === 'nested' ? [step.use] : []));
  return uses.flatMap((use) => [use, ...allUses(nested(use))]);
}

function drawUse(random: Random, name: string, depth: number): Use {
  return {
    name,
    // A schedule is independent of the function that creates it, so it is never nested.
    kind:
      depth === 1 && random.chance(0.15)
        ? 'schedule'
        : random.pick<Kind>(random.chance(0.5) ? ['withLock', 'runOnce'] : KINDS),
    signal: random.pick(['ignore', 'ignore', 'ignore', 'poll', 'pass', 'outer'] as const),
    busyMs: random.chance(0.2) ? random.between(100, 8_000) : 0,
    steps: Array.from({ length: random.between(1, 4) }, (_, at) => drawStep(random, `${name}${at}`, depth)),
    throws: random.chance(0.1),
  };
}

function drawStep(random: Random, name: string, depth: number): Step {
  if (depth < DEPTH_MAX && random.chance(0.45))
    return { kind: 'nested', use: drawUse(random, name, depth + 1), swallows: random.chance(0.6) };
  if (random.chance(0.3)) return { kind: 'call', via: random.pick(['client', 'session'] as const) };
  return { kind: 'work', ms: random.between(1, random.pick([300, 300, 7_000])) };
}
