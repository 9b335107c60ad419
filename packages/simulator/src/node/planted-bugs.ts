import type { PlantedBug } from '../shared/planted-bug.ts';
import { WEIGHTS_MAX, type NodeFaultWeights, type NodeSettings } from './settings.ts';

const bug = (
  name: string,
  within: number,
  knownAs = '',
  override: Partial<NodeSettings> = {},
): PlantedBug<NodeSettings> => ({
  switches: [name],
  from: 1,
  within,
  knownAs,
  override: { changeEvery: 0, ...override },
});

/** Fault weights that enable only these kinds of faults. */
function only(...kinds: (keyof NodeFaultWeights)[]): NodeFaultWeights {
  const weights = Object.keys(WEIGHTS_MAX).map((kind) => [
    kind,
    kinds.includes(kind as keyof NodeFaultWeights) ? 1 : 0,
  ]);
  return Object.fromEntries(weights) as NodeFaultWeights;
}

const SLOW_WRITES = { readUnits: 1, writeUnits: 100, spreadUnits: 50, stallRate: 0 };
const BUSY = { clients: 4, thinkTime: 10, valueBytes: 8, turnDelayMax: 1 };
const CHANGING = { servers: 3, changeEvery: 400, faultEvery: 2_000, faultLasts: 400 };

/**
 * The bugs in storage, driver, request handling and client that the node level must detect, each
 * within a number of seeds. reference/bug-descriptions.ts describes each.
 */
export const PLANTED_NODE_BUGS: readonly PlantedBug<NodeSettings>[] = [
  bug('store-acknowledges-before-sync', 30, 'ZOOKEEPER-3911'),
  bug('store-drops-hard-state', 20),
  bug('store-skips-checksums', 60, '', { ...BUSY, faults: only('rot'), faultEvery: 1_500, servers: 3 }),
  bug('store-takes-damage-for-torn-tail', 30, 'ZOOKEEPER-4846'),
  bug('store-trusts-the-cache', 60, 'fsync failures: Rebello et al., 2020', {
    ...BUSY,
    disk: SLOW_WRITES,
    faults: only('kill', 'powerLoss', 'powerLossAll'),
    faultEvery: 800,
    faultLasts: 400,
  }),
  bug('disk-folder-never-synced', 30),
  { ...bug('disk-errors-ignored', 60, 'ZOOKEEPER-4882'), from: 160 },
  bug('driver-applies-uncommitted', 20),
  bug('driver-serves-reads-before-applied', 60, '', {
    ...BUSY,
    servers: 3,
    keys: 1,
    readShare: 0.5,
    faultEvery: 0,
    network: {
      latencyMin: 1,
      latencySpread: 60,
      noticeMax: 10,
      reconnectMax: 20,
      dropRate: 0,
      duplicateRate: 0,
      reorderRate: 0,
    },
  }),
  bug('driver-releases-before-flush', 20, 'ZOOKEEPER-3911'),
  bug('snapshot-without-exactly-once', 20),
  bug('store-forgets-uncommitted-member-list', 20, '', { ...CHANGING, faults: only('kill', 'powerLossAll') }),
  bug('snapshot-without-member-list', 20, '', { ...CHANGING, faults: only('kill'), snapshotEveryBytes: 500 }),
  bug('edge-reads-without-barrier', 20, 'ZooKeeper by default'),
  bug('edge-ignores-at-least', 30),
  bug('client-retries-under-another-name', 30),
  bug('client-takes-unknown-for-done', 30),
];
