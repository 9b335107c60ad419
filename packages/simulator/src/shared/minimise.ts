import type { CommonSettings, DrawOptions, Level, Outcome, Run } from './level.js';
import { runSeed } from './run-seed.js';

/**
 * Makes a failing seed's settings milder, one at a time, for as long as the same property still
 * fails: fewer kinds of faults, fewer servers and clients, a shorter time, fewer limits that
 * matter. The seed's chance stays, but whatever it is asked for differs. So this is a search, not a
 * proof:
 * what comes out is small, not smallest. Undefined when the seed does not fail.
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

/** The same weights with one kind of fault less each time. */
export function* withoutOneKind<W extends object>(weights: W): Iterable<W> {
  for (const [kind, weight] of Object.entries(weights)) {
    if (weight > 0) yield { ...weights, [kind]: 0 };
  }
}
