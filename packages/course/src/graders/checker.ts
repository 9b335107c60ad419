/** Exercise 1: the student's checker sees single commits, planted bugs, and correct servers. */
import { endOf, type Block } from '@zkl/consensus';
import {
  CoreCluster,
  drawSettings,
  runEventsAtOnce,
  stormFragment,
  switchPlantedBugs,
  Violation,
  type CoreServer,
} from '@zkl/simulator/core';
import { breachOf, Run } from '../../../lab/src/run/run.ts';
import { durableOnQuorum } from '../../../simulator/src/core/checkers/durable-on-quorum.ts';
import { majorityOf, range, SIZES } from './notation.ts';
import {
  describeFailure,
  FIXED_MEMBERS,
  randomRuns,
  scenes,
  type Objection,
  type Scene,
  type Stage,
} from './scenes-and-random-runs.ts';

const RULE = 'durable-on-quorum';
const SILENT = 'reports nothing';
const REPORTS = 'reports a violation of';

/** The bugs to detect, each with a seed in which the lab shows the violation. */
export const WITNESSES: Readonly<Record<string, number>> = {
  'disk-loses-a-flush': 3,
  'commit-without-quorum': 3,
  'ack-before-durable': 3,
  'leader-counts-undurable': 3,
  'driver-releases-before-flush': 3,
  'ack-new-leader-before-durable': 5,
  'ack-counts-as-new-leader-ack': 5,
  'serve-without-quorum': 5,
};

/** What a server has of the block: on its current disk, and on each destroyed one. */
interface Holder {
  readonly text: string;
  readonly current: boolean;
  readonly former?: readonly boolean[];
  readonly isDead?: boolean;
}

const HAS: Holder = { text: 'has it on disk', current: true };
const LACKS: Holder = { text: 'lacks it', current: false };

export function gradeChecker(seeds: number): Stage[] {
  const ofSize = (size: number, count: number): Scene =>
    commit(
      range(1, size).map((id) => (id <= count ? HAS : LACKS)),
      'only more than half of all servers overlap with every later election',
    );
  // These are random runs too, so a check of the scenes alone leaves them out.
  const plantedBugs = seeds === 0 ? [] : Object.entries(WITNESSES);
  const lostDisk = 'a server counts once if any disk that it ever had holds the block';
  return [
    scenes(
      'it reports a commit that lacks one disk',
      SIZES.map((size) => ofSize(size, majorityOf(size) - 1)),
    ),
    scenes('it accepts a bare majority', [
      ...SIZES.map((size) => ofSize(size, majorityOf(size))),
      commit([LACKS, HAS, HAS], 'the server that commits need not be a part of the quorum'),
    ]),
    scenes('dead servers count', [
      commit([HAS, { text: 'has it, and is dead', current: true, isDead: true }, LACKS], 'a disk outlasts a crash'),
      commit(
        [HAS, { text: 'lacks it, and is dead', current: false, isDead: true }],
        'a dead server may return, and vote',
      ),
    ]),
    scenes('it counts servers, with their destroyed disks', [
      commit([HAS, { text: 'had it on a destroyed disk', current: false, former: [true] }, LACKS], lostDisk),
      commit(
        [HAS, { text: 'had it on one of three destroyed disks', current: false, former: [false, true, false] }, LACKS],
        lostDisk,
      ),
      commit([HAS, { text: 'has it on its second disk only', current: true, former: [false] }, LACKS], lostDisk),
      commit([HAS, { text: 'lost a disk that never had it', current: false, former: [false] }, LACKS], lostDisk),
      commit(
        [{ text: 'has it, and had it on two destroyed disks', current: true, former: [true, true] }, LACKS, LACKS],
        lostDisk,
      ),
    ]),
    scenes('it tells epochs apart', [commitInNewEpoch(1), commitInNewEpoch(2)]),
    ...plantedBugs.map(([bug, seed]) => ({
      claim: `it detects ${bug}`,
      trials: [() => detects(bug, seed)],
    })),
    randomRuns(seeds, `it reports nothing in ${seeds} runs of correct servers`),
  ];
}

function commit(holders: readonly Holder[], why: string): Scene {
  const count = holders.filter(({ current, former }) => current || former?.includes(true)).length;
  const disks = holders.map(({ text }, index) => `${index + 1} ${text}`).join('; ');
  return {
    given: `1:1, 1:2, 1:3 and 2:2 were proposed. Server 1 commits up to 1:2. Server ${disks}`,
    ...expectation(count >= majorityOf(holders.length), why),
    run: () => showCommit(holders),
  };
}

function commitInNewEpoch(count: number): Scene {
  return {
    given: `all three servers have committed epoch 1. The next leader commits 2:1, which is on ${count} of the disks`,
    ...expectation(count >= majorityOf(3), 'the counter restarts in each epoch, so 2:1 is another write than 1:1'),
    run: () => showCommitInNewEpoch(count),
  };
}

function expectation(isOnQuorum: boolean, why: string): Pick<Scene, 'right' | 'why' | 'whyOf'> {
  if (isOnQuorum) return { right: SILENT, why };
  const misnamed = `you found the violation, but the check and the lab know it by its name: throw new Violation('${RULE}', 'what you saw')`;
  return { right: `${REPORTS} ${RULE}`, why, whyOf: (yours) => (yours.startsWith(REPORTS) ? misnamed : undefined) };
}

interface Written {
  readonly cluster: CoreCluster;
  readonly leader: CoreServer;
  readonly blocks: readonly Block[];
}

/** Scenes with the same live and dead servers share a cluster, because its start is slow. */
const clusters = new Map<string, Written>();

function calmRun(servers: number): Run {
  return new Run({ mode: 'calm', seed: 4, servers, bugs: '', rulesUntil: 0, actions: [] }).advance(3_000);
}

function leaderOf({ servers }: CoreCluster): CoreServer {
  return servers.find(({ isLeading }) => isLeading)!;
}

/** A real cluster that has written some blocks. */
function clusterFor(holders: readonly Holder[]): Written {
  const key = holders.map(({ isDead }) => (isDead ? 'dead' : 'up')).join();
  if (!clusters.has(key)) {
    const { cluster } = calmRun(holders.length);
    const leader = leaderOf(cluster);
    clusters.set(key, { cluster, leader, blocks: [...leader.disk.blocks] });
  }
  return clusters.get(key)!;
}

/** Rearranges the disks, and lets a new checker look at them. */
function showCommit(holders: readonly Holder[]): string {
  const { cluster, leader, blocks } = clusterFor(holders);
  const [first, second, third] = blocks as [Block, Block, Block];
  cluster.formerDisks.clear();
  const fill = (disk: CoreServer['disk'], has: boolean): CoreServer['disk'] =>
    Object.assign(disk, { blocks: has ? [first, second] : [first] });
  const checker = durableOnQuorum(cluster);
  for (const [index, { current, former, isDead }] of holders.entries()) {
    const server = cluster.servers[index]!;
    if (isDead) server.crash();
    fill(server.disk, current);
    if (former)
      cluster.formerDisks.set(
        server.id,
        former.map((has) => fill(server.disk.copy(), has)),
      );
  }
  return outcomeOf(() => {
    for (const block of [first, second, third, { ...second, epoch: 2 }]) checker.onProposed?.(leader, block);
    for (const block of [first, second]) checker.onCommitted?.(cluster.servers[0]!, endOf(block));
  });
}

/** The epoch is real, because a checker may also look the block up in the server's log. */
function showCommitInNewEpoch(count: number): string {
  const run = calmRun(3);
  const { cluster } = run;
  leaderOf(cluster).crash();
  const leader = leaderOf(run.advance(6_000).cluster);
  const earlier = leader.disk.blocks.filter(({ epoch }) => epoch === 1);
  const blocks = leader.disk.blocks.slice(0, earlier.length + 1);
  const servers = [leader, ...cluster.servers.filter((server) => server !== leader)];
  for (const [index, { disk }] of servers.entries()) Object.assign(disk, { blocks: index < count ? blocks : earlier });
  const checker = durableOnQuorum(cluster);
  return outcomeOf(() => {
    for (const block of blocks) {
      checker.onProposed?.(leader, block);
      checker.onCommitted?.(leader, endOf(block));
    }
  });
}

function outcomeOf(check: () => void): string {
  try {
    check();
    return SILENT;
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    return `${REPORTS} ${error.property}`;
  }
}

function detects(bug: string, seed: number): Objection | undefined {
  const plantedBugs = new Set([bug]);
  const link = stormFragment(seed, { ...FIXED_MEMBERS, bugs: bug });
  switchPlantedBugs(plantedBugs);
  try {
    runEventsAtOnce(new CoreCluster(drawSettings(seed, { ...FIXED_MEMBERS, plantedBugs }), [durableOnQuorum]).events());
  } catch (error) {
    const { rule } = breachOf(error);
    if (rule === RULE) return undefined;
    if (rule === 'error') return { message: `Seed ${seed} ${describeFailure(error)}.`, link, error };
  }
  return {
    message: `Seed ${seed} commits too early, but your checker throws no Violation of ${RULE}.`,
    link,
    needsOriginal: true,
  };
}
