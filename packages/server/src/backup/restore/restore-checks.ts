import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { LogStoreError, readStoppedFolder } from '@zkl/log-store';
import { isOutOfDescriptors } from '@zkl/log-store/internal';
import { OtherLimitsError, SnapshotDamagedError } from '@zkl/state-machine';
import { LEVEL_OF_MEMBERS } from '@zkl/wire';
import { BackupError } from '../index.ts';
import { RESTORE_EPOCHS } from '../../replica/identity/find-mismatch.ts';
import { ServerError } from '../../base/errors/server-error.ts';
import { toServerError } from '../../base/errors/to-server-error.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import { formatAddress, idsOf } from '../../options/parse-member-addresses.ts';
import { limitsToRaise } from '../../options/message-sizes.ts';
import { knownEpochOf, refuse } from './parse-known-epoch.ts';
import type { RestoreRequest } from './restore-types.ts';
import type { Source } from './source-state.ts';

/** From this epoch on, a zxid has more than 53 bits and does not fit a double exactly. */
const EPOCH_BEYOND_DOUBLES = 2 ** 21;

/**
 * Validates the arguments of a restore.
 *
 * @throws {@link ServerError} `CONFIGURATION`.
 */
export function checkRequest(request: RestoreRequest): void {
  const { from, wait = true, copy = false } = request;
  if (typeof from !== 'string' || from === '') refuse('give the backup or the directory to restore from');
  if (typeof wait !== 'boolean' || typeof copy !== 'boolean') refuse('wait and copy must be true or false');
  knownEpochOf(request);
}

/** Rejects the options of a server that joined, since they do not say which cluster to create. */
export async function checkMembership(options: ServerOptions): Promise<void> {
  if (options.isInitial) return;
  const advice = await membersAdvice(options);
  refuse(`the option members must list the servers of the restored cluster, including this one: ${advice}`);
}

/** Rethrows `error`. If the data directory has another server id, adds the options to use. */
export async function explainOtherServer(error: unknown, options: ServerOptions): Promise<never> {
  if (!(error instanceof LogStoreError) || error.code !== 'FOLDER_OF_OTHER_SERVER') throw error;
  const message = `${error.message} To restore as the server that owns it, ${await membersAdvice(options)}`;
  throw new LogStoreError(error.code, message);
}

async function membersAdvice({ serverId, ownAddress, dataFolder }: ServerOptions): Promise<string> {
  const directory = await readStoppedFolder(dataFolder).catch(() => undefined);
  const id = directory?.identity?.serverId ?? (serverId || 1);
  return (
    `add --server-id ${id} --members ${id}=${formatAddress(ownAddress)}. ` +
    'Append the other servers to --members, or let them join after the restore'
  );
}

/**
 * Rejects a source that belongs to another cluster, or whose value limit is too large for this
 * server's options.
 */
export function checkSource({ path, clusterId, state }: Source, options: ServerOptions, isCopy: boolean): void {
  if (!isCopy && clusterId !== undefined && clusterId !== options.clusterId) {
    refuse(
      `${path} belongs to cluster "${clusterId}", but this server to "${options.clusterId}": ` +
        "run the restore with the server's configuration, or add --copy to create a second cluster",
    );
  }
  const { valueBytesMax } = state.rules.limits;
  const missing = limitsToRaise(valueBytesMax, options.limits);
  if (missing !== undefined)
    refuse(`the cluster allows values of ${valueBytesMax} bytes: configure its servers with ${missing}`);
}

/** Asks for the epoch of an earlier restore that neither the data nor the clock rules out. */
export function refuseUnknownEpoch(sinceMs: number, knownEpoch: number): never {
  refuse(
    'fencing tokens could repeat if the cluster was restored or imported after this data was written, at ' +
      `${new Date(sinceMs).toISOString()}.\nIf it was not, add --after-epoch ${knownEpoch}\n` +
      'If it was, add --after-epoch with the epoch that was printed then, or --after-token with the greatest fencing ' +
      `token in use. If both are lost, add ${2 * RESTORE_EPOCHS} to ${knownEpoch} for each such restore`,
  );
}

/** Lists what the restore could not verify and the operator must check. */
export function warningsOf(
  source: Source,
  options: ServerOptions,
  found: {
    readonly epoch: number;
    readonly isEpochKnown: boolean;
    /** True if the epoch is in the range of an earlier restore in the replaced directory. */
    readonly staysInRange?: boolean;
    readonly isCopy: boolean;
    /** The feature levels of the source and of the restored cluster. */
    readonly levels: readonly [number, number];
    readonly unreached: readonly string[];
  },
): string[] {
  const warnings = [...source.warnings];
  const [before, now] = [source.memberIds.toSorted((a, b) => a - b).join(', '), idsOf(options.members).join(', ')];
  if (before !== '' && before !== now) {
    warnings.push(
      `The members were ${before}, and are ${now} now. If that is a mistake, restore again with --members.`,
    );
  }
  // Without a member list, a data directory stores member ids but no addresses, so members missing
  // from the options could not be probed.
  const unasked = source.memberIds.filter((id) => !options.members.has(id) && !source.members.has(id));
  if (!found.isCopy && unasked.length > 0) {
    warnings.push(`These former members could not be checked: ${unasked.join(', ')}. Make sure that each is stopped.`);
  }
  const [sourceLevel, level] = found.levels;
  const mayHaveGrown = sourceLevel >= LEVEL_OF_MEMBERS && options.acceptsNewMembers;
  if (!found.isCopy && (source.kind === 'backup' || source.kind === 'followFolder') && mayHaveGrown) {
    warnings.push(
      'Servers that joined after this backup could not be checked. If any did, make sure that each is stopped.',
    );
  }
  if (sourceLevel < LEVEL_OF_MEMBERS && level >= LEVEL_OF_MEMBERS) {
    warnings.push(`The feature level rose from ${sourceLevel} to ${level}.`);
  }
  if (found.unreached.length > 0) {
    warnings.push(
      `There was no response from ${found.unreached.join(', ')}. Make sure that each is stopped, and not just unreachable.`,
    );
  }
  if (!found.isEpochKnown) {
    const condition = found.staysInRange
      ? 'This directory held an earlier restore. If the cluster was restored on another machine after that one, or had constant elections'
      : 'If the cluster was restored after this data was written';
    warnings.push(
      `${condition}, fencing tokens may repeat or go back. ` +
        'In that case, restore again with --after-epoch and the epoch that the last restore printed, ' +
        'or with --after-token and the greatest fencing token in use.',
    );
  }
  if (hasJobs(source)) {
    warnings.push(
      'Scheduled jobs return to their state in the source: each runs its latest time since then, even if that has ' +
        'run before, and later pauses are undone. To prevent that, stop their instances before you start this server. ' +
        'Then see "zkl schedules", and pause a job, or remove it to skip its past times.',
    );
  }
  if (found.epoch >= EPOCH_BEYOND_DOUBLES) {
    warnings.push('Fencing tokens have more than 53 bits now: compare them as 64-bit integers, not as floats.');
  }
  return warnings;
}

function hasJobs({ state }: Source): boolean {
  for (let cursor: number | undefined = 0; cursor !== undefined;) {
    const { paths, next } = state.scanJobs(cursor, 1);
    if (paths.length > 0) return true;
    cursor = next;
  }
  return false;
}

/**
 * Warns if root restores into another user's directory, or creates the data directory in one. This
 * is not an error, because a server in a container may run as root on such a volume.
 */
export async function ownerWarnings(directory: string): Promise<string[]> {
  if (process.geteuid?.() !== 0) return [];
  for (const path of [directory, dirname(directory)]) {
    const { uid } = await stat(path);
    if (uid === 0) continue;
    return [
      `The restored files belong to root, but ${path} belongs to user ${uid}. ` +
        `If the server runs as that user, run this before you start it: chown -R ${uid} ${directory}`,
    ];
  }
  return [];
}

/**
 * Converts any failure of a restore to a ServerError. `outcome` becomes the last line, and says
 * what state the data directory is in.
 */
export function restoreError(cause: unknown, outcome: string): ServerError {
  const { code, message } = reasonOf(cause);
  return new ServerError(code, `${message}\n${outcome}`, { cause });
}

/** The code and the message with which a restore reports a failure. */
export function reasonOf(error: unknown): Pick<ServerError, 'code' | 'message'> {
  if (!Error.isError(error)) return toServerError(error);
  const { code = '', syscall, message } = error as NodeJS.ErrnoException;
  if (error instanceof BackupError) return { code: code === 'BACKUP_DAMAGED' ? 'DAMAGE' : 'CONFIGURATION', message };
  if (error instanceof SnapshotDamagedError && !(error instanceof OtherLimitsError)) {
    return { code: 'DAMAGE', message: `a snapshot of the source cannot be used: ${message}` };
  }
  if (error instanceof LogStoreError && code === 'DISK_FULL') {
    return {
      code: 'DISK',
      message: 'the disk has no space for the restored data in addition to the old data: free some space',
    };
  }
  if (syscall === undefined || isOutOfDescriptors(error)) return toServerError(error);
  const isPathError = ['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'EROFS', 'ELOOP', 'ENAMETOOLONG'].includes(code);
  if (isPathError)
    return {
      code: 'CONFIGURATION',
      message: `${message}: check the path, and the permissions of the user who runs the restore`,
    };
  return { code: 'DISK', message: `${message}: check the disk` };
}
