import { snapshot, transfer } from './background.js';
import { failover } from './failover.js';
import { flood } from './flood.js';
import { idle } from './idle.js';
import { clusterSizes, loadGroup, sharedRows, single, tls, writes } from './load-rows.js';
import type { RowGroup } from './row-group.js';
import { memory, restart } from './storage.js';

/** These take minutes and hardly vary, so the default run measures them in its first round only. */
const slow = [memory, restart, idle];
const notOnPage = [single, snapshot, transfer, clusterSizes];

const namesOf = (groups: readonly RowGroup[]): string[] => groups.map(({ name }) => name);
const everyRound = [...namesOf([writes, tls]), ...Object.keys(sharedRows), ...namesOf([flood, failover])];

/** The values of `--rows` that the page shows, and the others. */
export const defaultNames: readonly string[] = [...everyRound, ...namesOf(slow)];
export const otherNames: readonly string[] = namesOf(notOnPage);

/**
 * The groups of one round, in the order in which they run.
 *
 * @param chosen - The values of `--rows`, which run in every round. Default: the page's rows.
 * @param round - Starts at 0.
 */
export function groupsOfRound(chosen: readonly string[] | undefined, round: number): RowGroup[] {
  const names = new Set(chosen ?? (round === 0 ? defaultNames : everyRound));
  // The rate of `tail` is derived from the peers' throughput.
  if (names.has('tail')) names.add(writes.name);
  const only = (groups: readonly RowGroup[]): RowGroup[] => groups.filter(({ name }) => names.has(name));
  const shared = Object.entries(sharedRows).filter(([name]) => names.has(name));
  const sharedGroup = loadGroup(
    shared.map(([name]) => name).join('+'),
    shared.flatMap(([, rows]) => rows),
  );
  return [
    ...only([writes, tls]),
    ...(shared.length > 0 ? [sharedGroup] : []),
    ...only([flood, failover, ...slow, ...notOnPage]),
  ];
}
