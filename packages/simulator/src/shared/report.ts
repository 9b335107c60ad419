import type { PlantedBug } from './planted-bug.ts';
import type { CommonSettings, LevelName } from './simulation-level.ts';

/** The command that replays a seed and prints its trace. */
export function describeAgain(
  level: LevelName,
  seed: number,
  {
    servers,
    bugs,
    mixed = false,
    liveness = false,
    members,
    zookeeper,
    partitions,
  }: {
    readonly servers?: number;
    readonly bugs?: string;
    readonly mixed?: boolean;
    readonly liveness?: boolean;
    readonly members?: boolean;
    readonly zookeeper?: boolean;
    readonly partitions?: boolean;
  } = {},
): string {
  const flags = [
    servers === undefined ? '' : ` --servers ${servers}`,
    bugs === undefined ? '' : ` --bugs ${bugs}`,
    mixed ? ' --mixed' : '',
    liveness ? ' --liveness' : '',
    members === undefined ? '' : members ? ' --members' : ' --no-members',
    zookeeper === undefined ? '' : zookeeper ? ' --zookeeper' : ' --no-zookeeper',
    partitions === undefined ? '' : partitions ? ' --partitions' : ' --no-partitions',
  ].join('');
  return `npm run vopr -- --level ${level} --seed ${seed}${flags} --trace`;
}

/**
 * A table row for a planted bug: its switches, its known name, the number of seeds until it was
 * detected, and the property that detected it.
 */
export function describePlanted(
  level: LevelName,
  { switches, knownAs, from, within }: PlantedBug,
  firstFailures: readonly ({ readonly seed: number; readonly failure: Error | undefined } | undefined)[],
): string {
  const found = firstFailures.map((first) =>
    first === undefined
      ? `NOT noticed in ${within} seeds from ${from} | `
      : `${first.seed - from + 1} of ${within} seeds from ${from} | ${first.failure?.message.split(/[:\n]/)[0] ?? ''}`,
  );
  return `| ${level} | ${switches.join(' + ')} | ${knownAs} | ${found.join(' | ')} |`;
}

export function describeSettings(settings: CommonSettings): string {
  const { plantedBugs: _, ...rest } = settings;
  return JSON.stringify(rest);
}

export function describeCounts(counts: ReadonlyMap<string, number>): string {
  const kinds = [...counts].sort(([a], [b]) => (a < b ? -1 : 1));
  return kinds.map(([kind, count]) => `${kind} ${count}`).join(', ');
}

/** Reports how many histories the replay left undecided, because those prove nothing. */
export function describeUndecided(counts: ReadonlyMap<string, number>): string {
  return `undecided histories: ${counts.get('historyUndecided') ?? 0} of ${counts.get('historyJudged') ?? 0}`;
}

/** Seconds of processor time that this process has used. */
export function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}
