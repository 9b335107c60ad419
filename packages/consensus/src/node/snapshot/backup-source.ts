import { endsAfter, type Block } from '../../core/block.ts';
import type { ConsensusCore } from '../../core/consensus-core.ts';
import { minZxid, sameZxid, type Zxid } from '../../core/zxid.ts';
import type { SnapshotPacer } from './snapshot-pacer.ts';
import type { LogStore } from '../ports.ts';
import { splitSnapshot, type StateSnapshot } from './snapshot-prefix.ts';
import type { Snapshots, UnsavedSnapshot } from './snapshots.ts';

/** Read access to the committed data of a running node, for backups. */
export interface CopySource {
  /**
   * Opens the newest snapshot, with its member list separated from the state. It stays readable
   * even if newer snapshots replace it.
   */
  openSnapshot(): Promise<StateSnapshot | undefined>;
  /**
   * Takes a snapshot now. `onCut` is called at the moment whose state the snapshot captures. If the
   * disk is full, the promise resolves without a snapshot.
   */
  takeSnapshot(onCut: () => void): Promise<void>;
  /**
   * Opens a snapshot of the current state that needs no disk, and calls `onCut` as `takeSnapshot`
   * does. Resolves with undefined while the state is being replaced.
   */
  openUnsavedSnapshot(onCut: () => void): Promise<UnsavedSnapshot | undefined>;
  /**
   * Returns the next blocks after `after`, up to `applied`, a zxid that this server has applied.
   * Returns undefined if the log does not cover that range.
   */
  read(after: Zxid, applied: Zxid, maxBytes: number): Promise<readonly Block[] | undefined>;
  /** Waits as long as this many bytes take at the rate limit for snapshots. */
  pace(bytes: number): Promise<void>;
}

export function copySourceOf(
  core: Pick<ConsensusCore, 'blocksAfter' | 'memoryStart'>,
  logStore: Pick<LogStore, 'read' | 'openSnapshot'>,
  snapshots: Pick<Snapshots, 'takeNow' | 'openUnsaved'>,
  pacer: Pick<SnapshotPacer, 'pay'>,
): CopySource {
  return {
    openSnapshot: async () => {
      const reader = await logStore.openSnapshot();
      try {
        return reader && (await splitSnapshot(reader));
      } catch (error) {
        await reader?.close();
        throw error;
      }
    },
    takeSnapshot: (onCut) => snapshots.takeNow(onCut),
    openUnsavedSnapshot: (onCut) => snapshots.openUnsaved(onCut),
    pace: (bytes) => pacer.pay(bytes),
    read: async (after, applied, maxBytes) => {
      if (sameZxid(after, applied)) return [];
      const inMemory = core.blocksAfter(after, maxBytes);
      const isOnDisk = inMemory.kind === 'gone';
      // After `memoryStart`, the disk may still hold uncommitted blocks that await truncation.
      const upTo = isOnDisk ? minZxid(core.memoryStart, applied) : applied;
      const found = isOnDisk ? await logStore.read(after, maxBytes) : inMemory;
      const blocks = found.kind === 'blocks' ? found.blocks.filter((block) => !endsAfter(block, upTo)) : [];
      return blocks.length === 0 ? undefined : blocks;
    },
  };
}
