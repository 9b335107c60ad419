import { BackupService, type ReadLogResponse } from '@zkl/protocol';
import type { Client } from '../client/api/client.ts';
import { isZklError } from '../base/api/zkl-error.ts';
import { historyText } from '../engine/cluster/reported-identity.ts';
import { BackupServers } from './backup-servers.ts';
import { saveBackup } from './save-backup.ts';

/**
 * Adapts a client to the source that `followCluster` from `@zkl/server/backup` expects. The
 * client's `messageBytesMax` must exceed both the largest write and the servers'
 * `limits.blockBytesMax`.
 */
export function backupSource(client: Client) {
  const servers = new BackupServers(client);
  const { access } = servers;
  return {
    save: (file: string, signal: AbortSignal) => saveBackup(client, file, { signal }),
    readLog: (from: { readonly history: string | undefined; readonly after: bigint }, signal: AbortSignal) => {
      const question = {
        method: BackupService.method.readLog,
        isNew: true,
        request: () => ({ afterZxid: from.after, history: access.clusterUuids.id }),
        result: ({ history, gone, records, digest }: ReadLogResponse) =>
          gone || historyText(history) !== from.history ? undefined : { records, digest: digest || undefined },
      };
      return servers.onAny((endpoint) => access.ask(endpoint, question, { signal }), { signal });
    },
    isTransient: (error: unknown): boolean => isZklError(error) && error.retryable,
  };
}
