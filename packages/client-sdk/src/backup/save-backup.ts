import type { CallOptions } from '../base/api/call-options.ts';
import type { Client } from '../client/api/client.ts';
import { isZklError } from '../base/api/zkl-error.ts';
import { checkSetupArguments, checkCallOptions } from '../base/options/call-arguments.ts';
import type { Endpoint } from '../engine/cluster/endpoint.ts';
import { badArguments, flag, describeValue, integerOption } from '../base/options/validate.ts';
import { BackupServers } from './backup-servers.ts';
import { pathTarget, streamTarget, type BackupStream, type SavedBackup, type Target } from './backup-target.ts';
import { download } from './download.ts';

/** Options of {@link saveBackup}. `timeoutMs` applies to each page, not to the whole backup. */
export interface SaveBackupOptions extends CallOptions {
  /**
   * Makes the server take a new snapshot first if it has disk space, so that the backup needs no
   * log entries. Default: true for a stream, otherwise false.
   */
  readonly fresh?: boolean | undefined;
  /**
   * When saving to a directory: the number of this cluster's backups to keep, including the new
   * one. Default: all.
   */
  readonly keep?: number | undefined;
}

/**
 * Saves a backup of the cluster that includes every write acknowledged before the call. It
 * downloads from a follower, and restarts with another server if that fails. It needs a quorum. If
 * a policy is enforced, the caller needs `operate`, and `read` on `/`.
 *
 * @param to - A file, which is replaced atomically; or a directory (an existing one, or a path with
 *   a trailing slash), in which the file is named automatically; or a writable stream, which is
 *   left open.
 * @throws {@link ZklError}, or an error of the file system or the stream.
 */
export async function saveBackup(
  client: Client,
  to: string | BackupStream,
  options: SaveBackupOptions = {},
): Promise<SavedBackup> {
  checkSetupArguments('saveBackup(client, to, options)', options, arguments[3]);
  checkCallOptions('saveBackup', options, ['fresh', 'keep']);
  const call = { signal: options.signal, timeoutMs: options.timeoutMs };
  // A stream cannot start over, so it must not depend on a log that later writes may purge.
  let fresh = flag('fresh', options.fresh, typeof to !== 'string');
  const servers = new BackupServers(client);
  const target = await targetOf(to, options);
  let hasWritten = false;
  let hasBegun = false;
  const attempt = async (endpoint: Endpoint): Promise<SavedBackup> => {
    try {
      return await target((write) => {
        const noting = (bytes: Uint8Array): Promise<void> => {
          hasWritten = true;
          return write(bytes);
        };
        return download(servers.access, endpoint, noting, { ...call, fresh, onBegun: () => (hasBegun = true) });
      });
    } catch (error) {
      // The server has purged the log that the backup needs, or found its snapshot corrupt. Retry
      // with a new snapshot, which depends on neither.
      fresh ||= hasBegun && isZklError(error, 'NOT_SYNCED');
      throw error;
    }
  };
  return (await servers.onAny(attempt, call, () => typeof to === 'string' || !hasWritten))!;
}

function targetOf(to: string | BackupStream, { keep, signal }: SaveBackupOptions): Target | Promise<Target> {
  integerOption('keep', keep, 1, Number.MAX_SAFE_INTEGER, 1);
  if (typeof to === 'string' && to !== '') return pathTarget(to, keep ?? undefined);
  if (typeof to === 'string' || typeof (to as Partial<BackupStream> | undefined)?.write !== 'function') {
    throw badArguments(
      `Invalid backup destination: ${describeValue(to)}`,
      'Pass a file path, a directory path or a writable stream',
    );
  }
  if (keep !== undefined) throw badArguments('The option keep needs a directory, but the destination is a stream');
  return streamTarget(to, signal);
}
