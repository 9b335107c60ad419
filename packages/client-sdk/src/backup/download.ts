import { createHash } from 'node:crypto';
import type { MessageInitShape } from '@bufbuild/protobuf';
import { BackupService, type BackupRequestSchema, type BackupResponse } from '@zkl/protocol';
import type { CallOptions } from '../base/api/call-options.ts';
import { ZklError } from '../base/api/zkl-error.ts';
import type { ClusterAccess } from '../engine/cluster-access.ts';
import type { Endpoint } from '../engine/cluster/endpoint.ts';
import { historyText } from '../engine/cluster/reported-identity.ts';

/** The metadata of a backup. */
export interface BackupMetadata {
  readonly clusterId: string;
  /** The cluster UUID, as 32 hexadecimal digits; undefined if the servers report none. */
  readonly history: string | undefined;
  /** The server that the backup was downloaded from. */
  readonly serverId: number;
  /** The zxid of the last write in the backup. */
  readonly zxid: bigint;
  /**
   * Whether the backup includes log entries after its snapshot, and may therefore contain values
   * that were later replaced or deleted.
   */
  readonly hasLog: boolean;
  readonly znodes: number;
  /** The digest of the state at `zxid`. */
  readonly digest: string;
  readonly bytes: number;
  /** The SHA-256 of the whole file, as `sha256sum` prints it. */
  readonly sha256: string;
}

/** The timeout for cancelling a transfer. The server also detects abandoned transfers itself. */
const CANCEL_MS = 500;

/** Downloads a backup from one server. The next page is requested when `write` has resolved. */
export async function download(
  access: ClusterAccess,
  endpoint: Endpoint,
  write: (bytes: Uint8Array) => Promise<void>,
  { fresh, onBegun, ...options }: CallOptions & { readonly fresh: boolean; readonly onBegun: () => void },
): Promise<BackupMetadata> {
  const question = { method: BackupService.method.backup, isNew: true, result: (reply: BackupResponse) => reply };
  const ask = (request: MessageInitShape<typeof BackupRequestSchema>, call = options): Promise<BackupResponse> =>
    access.ask(endpoint, { ...question, request: () => request }, call);
  const hash = createHash('sha256');
  let bytes = 0;
  let page = await ask({ fresh, history: access.clusterUuids.id });
  const { transfer } = page;
  onBegun();
  try {
    for (; ; page = await ask({ transfer, offset: BigInt(bytes) })) {
      hash.update(page.data);
      bytes += page.data.byteLength;
      if (page.data.byteLength > 0) await write(page.data);
      if (page.summary !== undefined) break;
    }
  } catch (error) {
    await ask({ transfer, cancel: true }, { timeoutMs: CANCEL_MS }).catch(() => undefined);
    throw error;
  }
  const { clusterId, history, serverId, zxid, snapshotZxid, znodes, digest } = page.summary;
  const sha256 = hash.digest();
  // Validate the cluster id, because it becomes part of a file name.
  if (!sha256.equals(page.summary.sha256) || !/^[\w.-]{1,64}$/.test(clusterId)) {
    const message = `The backup from ${endpoint.address} was corrupted in transit`;
    throw new ZklError({ code: 'PROTOCOL', outcome: 'rejected', retryable: true, message });
  }
  return {
    clusterId,
    history: historyText(history),
    serverId,
    zxid,
    hasLog: snapshotZxid !== zxid,
    znodes: Number(znodes),
    digest,
    bytes,
    sha256: sha256.toString('hex'),
  };
}
