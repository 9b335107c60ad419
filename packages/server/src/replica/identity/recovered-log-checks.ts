import {
  compareZxid,
  splitOperations,
  ZXID_ZERO,
  type LogStore,
  type NodeStatus,
  type RecoveredLog,
  type ServerId,
} from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { decodeCommand } from '@zkl/wire';
import { ServerError } from '../../base/errors/server-error.ts';
import { hexOf } from '../generate-ids.ts';

/**
 * Throws if the configured member ids differ from `before`, the comma-separated ids that the data
 * directory was last used with.
 */
export function checkMembers(before: string | undefined, ids: readonly ServerId[]): void {
  const now = ids.join(',');
  if (before === undefined || before === now) return;
  throw new ServerError(
    'CONFIGURATION',
    `this data directory belongs to a cluster with the members ${before.replaceAll(',', ', ')}, but the option members lists ${now.replaceAll(',', ', ')}: start the server with its previous member list. If it was bootstrapped by mistake and its data is not needed, use an empty data directory`,
  );
}

export function hasLogged(status: NodeStatus | undefined, found: RecoveredLog | undefined): boolean {
  return compareZxid(status?.lastLogged ?? found?.lastZxid ?? ZXID_ZERO, ZXID_ZERO) > 0;
}

export function hasData({ lastZxid, hardState }: RecoveredLog): boolean {
  return compareZxid(lastZxid, ZXID_ZERO) > 0 || hardState.currentEpoch > 0;
}

/** Whether the directory has neither data nor an accepted epoch, as on a new disk. */
export function isFresh(found: RecoveredLog): boolean {
  return !hasData(found) && found.hardState.acceptedEpoch === 0;
}

/**
 * Whether release 0.2 restored this directory for a cluster of several, and it has adopted no epoch
 * since. It must not become the only voter: the other servers may have received its data, elected a
 * leader and served without it.
 */
export function isUnfinishedOldRestore(notes: LogStore['notes'], currentEpoch: number | undefined): boolean {
  return notes?.has('restored-here') === true && notes.get('members')?.includes(',') === true && currentEpoch === 0;
}

/** A cluster UUID, in hex, that a server found in its own snapshot or log. */
export interface FoundUuid {
  readonly id: string;
  readonly parent: string | undefined;
  readonly isCommitted: boolean;
}

/**
 * Reads the cluster UUID from the snapshot, which contains it from feature level 1 on. This is the
 * fallback if the metadata is unreadable and the log is purged. Call it after the snapshot is
 * restored and before any later block is applied.
 */
export function uuidInSnapshot({ rules }: Pick<ZnodeStateMachine, 'rules'>): FoundUuid | undefined {
  const { historyId, parentId } = rules;
  return historyId === undefined ? undefined : foundUuid(historyId, parentId, true);
}

/**
 * Reads the cluster UUID from the first write in the log. This is the fallback for a server that
 * stopped after the UUID was committed but before it was stored in the metadata.
 */
export async function uuidInLog(
  logStore: LogStore,
  { firstZxid, committedZxid }: RecoveredLog,
): Promise<FoundUuid | undefined> {
  if (compareZxid(firstZxid, ZXID_ZERO) !== 0) return undefined;
  const read = await logStore.read(ZXID_ZERO, 1);
  const block = read.kind === 'blocks' ? read.blocks[0] : undefined;
  if (block === undefined || block.payload.byteLength === 0) return undefined;
  const [operation] = splitOperations(block.payload);
  const command = operation === undefined ? undefined : decodeCommand(operation)?.command;
  if (command?.kind !== 'nameHistory') return undefined;
  const isCommitted = compareZxid({ epoch: block.epoch, counter: block.firstCounter }, committedZxid) <= 0;
  return foundUuid(command.id, command.parent, isCommitted);
}

function foundUuid(id: Uint8Array, parent: Uint8Array | undefined, isCommitted: boolean): FoundUuid {
  return { id: hexOf(id), parent: parent === undefined ? undefined : hexOf(parent), isCommitted };
}
