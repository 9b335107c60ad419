import { hashText } from '../internal/hash-text.ts';

/** The names of each worker's partitions, by worker. */
export type Assignment = ReadonlyMap<string, readonly string[]>;

/** What a worker has published. */
export interface WorkerRecord {
  readonly partitions: ReadonlySet<string>;
  /** The partitions whose handlers keep failing in this worker. */
  readonly failing: readonly string[];
  /** The worker's client also works in other groups. */
  readonly hasOtherGroups: boolean;
}

/** Narrows what each worker accepts, as the input of {@link assignPartitions}. */
export function candidatesOf(
  path: string,
  workers: ReadonlyMap<string, WorkerRecord>,
  previous: Assignment,
): Map<string, ReadonlySet<string>> {
  const healthy = [...workers].filter(([, { failing }]) => failing.length === 0);
  const lists = [...new Set(healthy.map(([, { partitions }]) => partitions))];
  const covered = new Set(lists.flatMap((list) => [...list]));
  if (healthy.some(([, { hasOtherGroups }]) => hasOtherGroups)) {
    // Rendezvous hashing: each group prefers different workers, instead of all the oldest one.
    healthy.sort(([a], [b]) => hashText(a + path) - hashText(b + path));
    if (lists.every(({ size }) => size === covered.size)) healthy.splice(covered.size);
  }
  const candidates = new Map(healthy.map(([worker, { partitions }]) => [worker, partitions]));
  for (const [worker, { partitions, failing }] of workers) {
    if (failing.length === 0) continue;
    // It keeps the partitions that work, and gets others only if no healthy worker accepts them.
    const kept = new Set(previous.get(worker)?.filter((name) => !failing.includes(name)));
    candidates.set(worker, new Set([...partitions].filter((name) => kept.has(name) || !covered.has(name))));
  }
  return candidates;
}

interface Load {
  readonly worker: string;
  readonly accepts: ReadonlySet<string>;
  /** In the order in which the worker received them. */
  readonly partitions: string[];
}

/**
 * Assigns each partition to one of the workers that accept it, changing `previous` as little as
 * possible. Applying the function to its own result changes nothing.
 *
 * If all workers accept the same partitions, their counts differ by at most one, and no other such
 * assignment takes fewer partitions from their previous workers. Otherwise no worker keeps a
 * partition that a worker with at least two fewer accepts.
 *
 * @param workers - The partitions that each worker accepts. Earlier workers win ties.
 */
export function assignPartitions(workers: ReadonlyMap<string, ReadonlySet<string>>, previous: Assignment): Assignment {
  const lists = [...new Set(workers.values())];
  const unassigned = new Set(lists.flatMap((list) => [...list]));
  const loads = [...workers].map(([worker, accepts]): Load => {
    const kept = (previous.get(worker) ?? []).filter((name) => accepts.has(name) && unassigned.delete(name));
    return { worker, accepts, partitions: kept };
  });
  // Partitions that only some workers accept go first, so that the others can even out the counts.
  const isCommon = (name: string): boolean => lists.every((list) => list.has(name));
  const names = [...unassigned];
  for (const name of [...names.filter((each) => !isCommon(each)), ...names.filter(isCommon)])
    leastLoaded(loads, ({ accepts }) => accepts.has(name))!.partitions.push(name);
  for (let hasMoved = true; hasMoved;) hasMoved = evenOut(loads);
  return new Map(loads.map(({ worker, partitions }) => [worker, partitions]));
}

/**
 * Moves one partition at a time from the most loaded worker to the least loaded one. Each move
 * lowers the sum of the squared counts, so repeated calls terminate.
 *
 * @returns Whether a partition has moved.
 */
function evenOut(loads: readonly Load[]): boolean {
  let hasMoved = false;
  const donors = loads.map(({ partitions }) => ({ partitions, refusedBy: new Set<Load>() }));
  while (donors.length > 0) {
    const donor = donors.reduce((most, each) => (each.partitions.length > most.partitions.length ? each : most));
    const { partitions, refusedBy } = donor;
    const receiver = leastLoaded(loads, (load) => !refusedBy.has(load));
    if (receiver === undefined || partitions.length - receiver.partitions.length < 2) {
      donors.splice(donors.indexOf(donor), 1);
      continue;
    }
    // The most recently received partition has the least work to lose.
    const at = partitions.findLastIndex((name) => receiver.accepts.has(name));
    if (at < 0) refusedBy.add(receiver);
    else receiver.partitions.push(...partitions.splice(at, 1));
    hasMoved ||= at >= 0;
  }
  return hasMoved;
}

function leastLoaded(loads: readonly Load[], isEligible: (load: Load) => boolean): Load | undefined {
  let least: Load | undefined;
  for (const load of loads) {
    if (load.partitions.length < (least?.partitions.length ?? Infinity) && isEligible(load)) least = load;
  }
  return least;
}
