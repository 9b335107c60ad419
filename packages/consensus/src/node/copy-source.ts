import { endsAfter, type Block } from '../core/block.js';
import type { ConsensusCore } from '../core/consensus-core.js';
import { minZxid, sameZxid, type Zxid } from '../core/zxid.js';
import type { Pacer } from './pacer.js';
import type { LogStore, SnapshotReader } from './ports.js';
import type { Snapshots } from './snapshots.js';

/** What a running node hands out to somebody who copies its committed data. */
export interface CopySource {
  /** The newest snapshot. It stays readable when newer ones take its place. */
  openSnapshot(): Promise<SnapshotReader | undefined>;
  /** See `Snapshots.takeNow`. */
  takeSnapshot(onCut: () => void): Promise<void>;
  /**
   * The next blocks between `after` and `applied`, a zxid that was applied here. Undefined when the
   * log does not lead from the one to the other.
   */
  read(after: Zxid, applied: Zxid, maxBytes: number): Promise<readonly Block[] | undefined>;
  /** Waits for as long as so many bytes take at the pace of snapshots. */
  pace(bytes: number): Promise<void>;
}

export function copySourceOf(
  core: Pick<ConsensusCore, 'blocksAfter' | 'memoryStart'>,
  logStore: Pick<LogStore, 'read' | 'openSnapshot'>,
  snapshots: Pick<Snapshots, 'takeNow'>,
  pacer: Pick<Pacer, 'pay'>,
): CopySource {
  return {
    openSnapshot: () => logStore.openSnapshot(),
    takeSnapshot: (onCut) => snapshots.takeNow(onCut),
    pace: (bytes) => pacer.pay(bytes),
    read: async (after, applied, maxBytes) => {
      if (sameZxid(after, applied)) return [];
      const inMemory = core.blocksAfter(after, maxBytes);
      const isOnDisk = inMemory.kind === 'gone';
      // Beyond the start of memory the disk may still hold blocks that were never committed.
      const upTo = isOnDisk ? minZxid(core.memoryStart, applied) : applied;
      const found = isOnDisk ? await logStore.read(after, maxBytes) : inMemory;
      const blocks = found.kind === 'blocks' ? found.blocks.filter((block) => !endsAfter(block, upTo)) : [];
      return blocks.length === 0 ? undefined : blocks;
    },
  };
}
