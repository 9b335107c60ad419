import type { CommonSettings, DrawOptions, Level, Outcome, Run } from './simulation-level.ts';
import { runSeed } from './run-seed.ts';

/**
 * Makes a failing seed's settings milder, one at a time, for as long as the same property is still
 * violated: fewer kinds of faults, fewer servers and clients, a shorter run, fewer tight limits.
 * Every change alters the random choices that follow, so the result is small, but not necessarily
 * minimal. Returns undefined if the seed does not fail.
 */
export async function minimise<S extends CommonSettings, R extends Run<S>, O extends Outcome>(
  level: Level<S, R, O>,
  seed: number,
  options: DrawOptions<S>,
  print: (line: string) => void,
): Promise<Partial<S> | undefined> {
  /** The part of a violation's message before the colon: what failed, without the details. */
  const propertyThatFails = async (override: Partial<S>): Promise<string | undefined> => {
    const { failure } = await runSeed(level, seed, { ...options, override });
    return failure?.message.split(':')[0];
  };
  let best: Partial<S> = options.override ?? {};
  const failing = await propertyThatFails(best);
  if (failing === undefined) return undefined;
  print(`fails: ${failing}`);
  for (let improved = true; improved;) {
    improved = false;
    for (const milder of level.milderSettings(level.drawSettings(seed, { ...options, override: best }))) {
      const candidate = { ...best, ...milder };
      if ((await propertyThatFails(candidate)) !== failing) continue;
      print(`still fails with ${JSON.stringify(milder)}`);
      best = candidate;
      improved = true;
      break;
    }
  }
  return best;
}

/** Yields copies of the fault weights, each with one kind of fault disabled. */
export function* withoutOneKind<W extends object>(weights: W): Iterable<W> {
  for (const [kind, weight] of Object.entries(weights)) {
    if (weight > 0) yield { ...weights, [kind]: 0 };
  }
}
