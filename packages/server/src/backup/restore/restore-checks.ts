import { LogStoreError } from '@zkl/log-store';
import { OtherLimitsError, SnapshotDamagedError } from '@zkl/state-machine';
import { BackupError } from '../index.js';
import { ServerError } from '../../base/server-error.js';
import { toServerError } from '../../base/to-server-error.js';
import { idsOf } from '../../replica/identity/recovered-log.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import { missingRoom } from '../../options/message-sizes.js';
import type { RestoreRequest } from './restore-types.js';
import type { Source } from './source.js';

/** Zxids stay within a signed 64-bit integer, with room for the elections to come. */
const EPOCH_MAX = 2_000_000_000;
/** From this epoch on a zxid has more than 53 bits. */
const EPOCH_BEYOND_DOUBLES = 2 ** 21;

/** @throws {@link ServerError} `CONFIGURATION`. */
export function checkRequest({ from, afterEpoch = 0, wait = true, copy = false }: RestoreRequest): void {
  if (typeof from !== 'string' || from === '') refuse('name the backup or the folder to restore from');
  if (typeof wait !== 'boolean' || typeof copy !== 'boolean') refuse('wait and copy are true or false');
  if (Number.isInteger(afterEpoch) && afterEpoch >= 0 && afterEpoch <= EPOCH_MAX) return;
  refuse(`--after-epoch is a whole number from 0 to ${EPOCH_MAX}: a zxid or a fencing token divided by 2^32`);
}

/** Refuses data that a server with these options should not, or could not, start with. */
export function checkSource({ path, clusterId, state }: Source, options: ServerOptions, isCopy: boolean): void {
  if (!isCopy && clusterId !== undefined && clusterId !== options.clusterId) {
    refuse(
      `${path} is of cluster "${clusterId}", and this server of "${options.clusterId}": ` +
        "give restore the server's configuration, or add --copy for a second cluster",
    );
  }
  const { valueBytesMax } = state.rules.limits;
  const missing = missingRoom(valueBytesMax, options.limits);
  if (missing !== undefined) refuse(`the cluster takes values of ${valueBytesMax} bytes: give its servers ${missing}`);
}

/** What the operator has to make sure of, because the restore cannot. */
export function warningsOf(
  source: Source,
  options: ServerOptions,
  found: {
    readonly epoch: number;
    readonly isEpochKnown: boolean;
    readonly isCopy: boolean;
    readonly unreached: readonly string[];
  },
): string[] {
  const warnings = [...source.warnings];
  const [before, now] = [source.memberIds.toSorted((a, b) => a - b).join(', '), idsOf(options).join(', ')];
  if (before !== '' && before !== now) {
    warnings.push(
      `The members were ${before}, and are ${now} now. If that is a mistake, restore again with --members.`,
    );
  }
  // A data folder keeps no addresses.
  const unasked = source.memberIds.filter((id) => !options.members.has(id) && !source.members.has(id));
  if (!found.isCopy && unasked.length > 0) {
    warnings.push(`These former members were not asked: ${unasked.join(', ')}. Make sure that each is stopped.`);
  }
  if (found.unreached.length > 0) {
    warnings.push(
      `There was no answer from ${found.unreached.join(', ')}. Make sure that each is stopped, and not only cut off.`,
    );
  }
  if (!found.isEpochKnown) {
    warnings.push(
      'If there was another restore since these data were written, fencing tokens may repeat. ' +
        'Then restore again with --after-epoch and the epoch that the last restore printed.',
    );
  }
  if (found.epoch >= EPOCH_BEYOND_DOUBLES) {
    warnings.push('Fencing tokens have more than 53 bits now: compare them as 64-bit integers, not as floats.');
  }
  return warnings;
}

/** Whatever made a restore fail, and in a last line what became of the data folder. */
export function restoreError(cause: unknown, outcome: string): ServerError {
  const { code, message } = reasonOf(cause);
  return new ServerError(code, `${message}\n${outcome}`, { cause });
}

function reasonOf(error: unknown): Pick<ServerError, 'code' | 'message'> {
  if (!(error instanceof Error)) return toServerError(error);
  const { code = '', syscall, message } = error as NodeJS.ErrnoException;
  if (error instanceof BackupError) return { code: code === 'BACKUP_DAMAGED' ? 'DAMAGE' : 'CONFIGURATION', message };
  if (error instanceof SnapshotDamagedError && !(error instanceof OtherLimitsError)) {
    return { code: 'DAMAGE', message: `a snapshot of the source cannot be used: ${message}` };
  }
  if (error instanceof LogStoreError && code === 'DISK_FULL') {
    return { code: 'DISK', message: 'the disk has no room for the restored data beside the old: free some space' };
  }
  if (syscall === undefined) return toServerError(error);
  const isMistake = ['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'EROFS', 'ELOOP', 'ENAMETOOLONG'].includes(code);
  if (isMistake) return { code: 'CONFIGURATION', message: `${message}: check the path, and the user who restores` };
  return { code: 'DISK', message: `${message}: check the disk` };
}

function refuse(message: string): never {
  throw new ServerError('CONFIGURATION', message);
}
