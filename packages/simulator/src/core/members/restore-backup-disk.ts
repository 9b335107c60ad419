import { endOf, type Block, type ServerId } from '@zkl/consensus';
import { EMPTY_STATE, stateAfter } from '../disk.ts';
import type { CoreServer } from '../server.ts';

const RESTORED_EPOCH = 100;

/**
 * Writes a restored backup to the disk of `origin`, which becomes the only voter. The other members
 * are observers. Returns the block that represents the backup in the cluster's history.
 */
export function restore(origin: CoreServer, ids: readonly ServerId[]): Block {
  const members = ids.map((id) => ({ id, address: 'restored', wantsVote: true }));
  const block: Block = {
    epoch: RESTORED_EPOCH,
    leader: origin.id,
    firstCounter: 1,
    count: 1,
    prevEpoch: 0,
    prevCounter: 0,
    committedEpoch: 0,
    committedCounter: 0,
    timeMs: 0,
    payload: new Uint8Array(0),
    members: { voters: [[origin.id]], members, removed: [], highestId: Math.max(...ids) },
    record: undefined,
  };
  origin.disk.install(stateAfter(EMPTY_STATE, block));
  origin.disk.accepted = origin.disk.current = endOf(block).epoch;
  return block;
}
