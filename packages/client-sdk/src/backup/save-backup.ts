import type { CallOptions } from '../api/call-options.js';
import type { Client } from '../api/client.js';
import { isZklError } from '../api/zkl-error.js';
import { checkCallOptions } from '../calls/call-arguments.js';
import type { Endpoint } from '../cluster/endpoint.js';
import { badArguments, flag, show, wholeNumber } from '../options/validate.js';
import { BackupServers } from './backup-servers.js';
import { pathTarget, streamTarget, type BackupStream, type SavedBackup, type Target } from './backup-target.js';
import { download } from './download.js';

/** Options of {@link saveBackup}. `timeoutMs` bounds each page, and not the whole backup. */
export interface SaveBackupOptions extends CallOptions {
  /** The server takes a snapshot first, if it has room: the file needs no log. Default: false. */
  readonly fresh?: boolean | undefined;
  /** In a folder: how many backups of this cluster stay, with the new one. Default: all. */
  readonly keep?: number | undefined;
}

/**
 * Saves all data of the cluster, with every write that was acknowledged before the call. It asks a
 * follower, and begins again with another server when that fails. It needs a quorum, and under a
 * policy `operate` and `read` at `/`.
 *
 * @param to - A file, which is whole afterwards or as it was before. Or a folder (one that exists,
 *   or ends with a slash), in which the file is named. Or a stream, which is not ended.
 * @throws {@link ZklError}, or the error of the file system or the stream.
 */
export async function saveBackup(
  client: Client,
  to: string | BackupStream,
  options: SaveBackupOptions = {},
): Promise<SavedBackup> {
  checkCallOptions('saveBackup', options, ['fresh', 'keep']);
  const call = { signal: options.signal, timeoutMs: options.timeoutMs };
  let fresh = flag('fresh', options.fresh, false);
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
      // The server has purged its log, or found its snapshot damaged. A new one needs neither.
      fresh ||= hasBegun && isZklError(error, 'NOT_SYNCED');
      throw error;
    }
  };
  return (await servers.onAny(attempt, call, () => typeof to === 'string' || !hasWritten))!;
}

function targetOf(to: string | BackupStream, { keep, signal }: SaveBackupOptions): Target | Promise<Target> {
  wholeNumber('keep', keep, 1, Number.MAX_SAFE_INTEGER, 1);
  if (typeof to === 'string' && to !== '') return pathTarget(to, keep ?? undefined);
  if (typeof to === 'string' || typeof (to as Partial<BackupStream> | undefined)?.write !== 'function') {
    throw badArguments(
      `Invalid backup destination: ${show(to)}`,
      'Pass a file path, a directory path or a writable stream',
    );
  }
  if (keep !== undefined) throw badArguments('The option keep needs a directory, but the destination is a stream');
  return streamTarget(to, signal);
}
