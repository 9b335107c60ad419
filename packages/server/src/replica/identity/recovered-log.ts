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
import { ServerError } from '../../base/server-error.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import { hexOf } from './ids.js';

/** In order. */
export function idsOf({ members }: ServerOptions): ServerId[] {
  return [...members.keys()].sort((a, b) => a - b);
}

/** `before`: those that the data folder had when it was used last, in order, with commas. */
export function checkMembers(before: string | undefined, ids: readonly ServerId[]): void {
  const now = ids.join(',');
  if (before === undefined || before === now) return;
  throw new ServerError(
    'CONFIGURATION',
    `this data folder is of a cluster with the members ${before.replaceAll(',', ', ')}, and the option members has ${now.replaceAll(',', ', ')}: give this server the list that it had; or, if it began by mistake and its data are not needed, an empty data folder`,
  );
}

export function hasLogged(status: NodeStatus | undefined, found: RecoveredLog | undefined): boolean {
  return compareZxid(status?.lastLogged ?? found?.lastZxid ?? ZXID_ZERO, ZXID_ZERO) > 0;
}

export function hasData({ lastZxid, hardState }: RecoveredLog): boolean {
  return compareZxid(lastZxid, ZXID_ZERO) > 0 || hardState.currentEpoch > 0;
}

/** It has neither data nor promises: nothing can be forgotten. */
export function isFresh(found: RecoveredLog): boolean {
  return !hasData(found) && found.hardState.acceptedEpoch === 0;
}

/** A history's id as a server finds it in its own data. In hex. */
export interface FoundName {
  readonly id: string;
  readonly parent: string | undefined;
  readonly isCommitted: boolean;
}

/**
 * From level 1 on a snapshot has the id, too: the notes may be unreadable, and the log purged.
 * To be called when the snapshot is restored, and nothing after it applied.
 */
export function nameInSnapshot({ rules }: Pick<ZnodeStateMachine, 'rules'>): FoundName | undefined {
  const { historyId, parentId } = rules;
  return historyId === undefined ? undefined : foundName(historyId, parentId, true);
}

/**
 * A server that stopped between commit and note has the id of its history in its log: as the first
 * write there.
 */
export async function nameInLog(
  logStore: LogStore,
  { firstZxid, committedZxid }: RecoveredLog,
): Promise<FoundName | undefined> {
  if (compareZxid(firstZxid, ZXID_ZERO) !== 0) return undefined;
  const read = await logStore.read(ZXID_ZERO, 1);
  const block = read.kind === 'blocks' ? read.blocks[0] : undefined;
  if (block === undefined || block.payload.byteLength === 0) return undefined;
  const [operation] = splitOperations(block.payload);
  const command = operation === undefined ? undefined : decodeCommand(operation)?.command;
  if (command?.kind !== 'nameHistory') return undefined;
  const isCommitted = compareZxid({ epoch: block.epoch, counter: block.firstCounter }, committedZxid) <= 0;
  return foundName(command.id, command.parent, isCommitted);
}

function foundName(id: Uint8Array, parent: Uint8Array | undefined, isCommitted: boolean): FoundName {
  return { id: hexOf(id), parent: parent === undefined ? undefined : hexOf(parent), isCommitted };
}
