import { snapshot, transfer } from './snapshot-impact.ts';
import { failover } from './failover.ts';
import { deploy, expiry } from './fleet.ts';
import { flood } from './flood.ts';
import { idle } from './idle.ts';
import { clusterSizes, cold, grpcReads, loadRows, oneWrite, single, tls } from './load-rows.ts';
import type { RowGroup } from './row-group.ts';
import { memory, restart } from './memory-and-restart.ts';

type GroupsByName = Readonly<Record<string, readonly RowGroup[]>>;

/**
 * These take minutes and hardly vary, so the default run measures them in its first round only.
 * They come first, while no other servers occupy memory.
 */
const slow: GroupsByName = { memory: [memory], idle: [idle] };
const everyRound: GroupsByName = {
  restart: [restart],
  flood: [flood],
  failover: [failover],
  deploy: [deploy],
  expiry: [expiry],
  tls: [tls],
  ...loadRows,
};
const onRequest: GroupsByName = {
  cold: [cold],
  single: [single],
  'one-write': [oneWrite],
  'grpc-reads': [grpcReads],
  snapshot: [snapshot],
  transfer: [transfer],
  servers: [clusterSizes],
};

/** The values of `--rows` of the default run, and the others. */
export const defaultNames: readonly string[] = Object.keys({ ...slow, ...everyRound });
export const otherNames: readonly string[] = Object.keys(onRequest);

/**
 * The groups of one round, in the order in which they run.
 *
 * @param chosen - The values of `--rows`, which run in every round. Default: the page's rows.
 * @param round - Starts at 0.
 */
export function groupsOfRound(chosen: readonly string[] | undefined, round: number): RowGroup[] {
  const names = new Set(chosen ?? (round === 0 ? defaultNames : Object.keys(everyRound)));
  // The rate of `tail` is derived from the peers' throughput.
  const isNeeded = ({ name }: RowGroup): boolean => name === 'writes-1024' && names.has('tail') && round === 0;
  const selected = Object.entries({ ...slow, ...everyRound, ...onRequest }).flatMap(([name, groups]) =>
    names.has(name) ? groups : groups.filter(isNeeded),
  );
  // A row such as `cold` has two names.
  return [...new Set(selected)];
}
