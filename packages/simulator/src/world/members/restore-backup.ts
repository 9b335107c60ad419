import type { MemberList } from '@zkl/consensus';
import { ZnodeStateMachine } from '@zkl/state-machine';
import type { CommittedLog } from '../../shared/committed-log.js';
import type { Random } from '../../shared/random.js';
import { restoredDisk, snapshotOf } from '../restored-disk.js';
import type { WorldServer } from '../server.js';
import type { WorldSettings } from '../settings.js';

/**
 * Restores a backup of an empty tree on `origin`, and starts the committed log from it. Resolves
 * with the member list that the restore wrote, which a single server does not have.
 */
export async function restoreBackup(
  origin: WorldServer,
  settings: WorldSettings,
  committed: CommittedLog,
  random: Random,
): Promise<MemberList | undefined> {
  const state = new ZnodeStateMachine({});
  const epoch = random.between(2, 1_000);
  const { disk, memberList } = await restoredDisk({ serverId: origin.id, state, epoch, settings, random });
  origin.disk.replace(disk);
  origin.storedId = origin.id;
  await committed.restore(snapshotOf({ chunks: state.snapshot() }));
  return memberList;
}
