import { systemsToRepeat } from './undecided-rows.ts';
import type { Results } from './results.ts';
import { groupsOfRound } from './rows/all-groups.ts';
import type { RowGroup } from './rows/row-group.ts';
import type { SystemName } from './systems/system.ts';

/** One system measures one group. */
export interface Turn {
  readonly round: number;
  readonly group: RowGroup;
  readonly system: SystemName;
  /** Whether it finishes the group's round. */
  readonly isLast: boolean;
}

/**
 * The remaining turns of a run: first the rounds of every row, then more for the close rows.
 *
 * @param rows - The values of `--rows`.
 * @param results - Returns the results so far.
 */
export function* planTurns(
  rows: readonly string[] | undefined,
  systems: readonly SystemName[],
  results: () => Results,
): Iterable<Turn> {
  const { rounds, roundsMax, minutes } = results().settings;
  for (let round = 0; round < Math.max(rounds, roundsMax); round++) {
    const isAdditional = round >= rounds;
    for (const group of groupsOfRound(rows, round)) {
      if (isAdditional && elapsedMinutes(results()) >= minutes) return;
      if (round < (results().finished[group.name] ?? 0)) continue;
      const wanted = isAdditional ? systemsToRepeat(results(), group.rows ?? [group.name]) : (group.systems ?? systems);
      const order = systems.filter((system) => wanted.includes(system));
      // The reversal cancels a drift in the machine's speed, for every pair of systems.
      if (round % 2 === 1) order.reverse();
      yield* order.map((system) => ({ round, group, system, isLast: system === order.at(-1) }));
    }
  }
}

export function elapsedMinutes({ startedAt, endedAt }: Results): number {
  return (Date.parse(endedAt) - Date.parse(startedAt)) / 60_000;
}
