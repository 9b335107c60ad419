import { resolve } from 'node:path';
import { readTextFileSync } from '../../base/files/read-text-file.ts';
import { ServerError } from '../../base/errors/server-error.ts';
import { dataLimitOf } from '../../options/memory-warnings.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import { parsePolicy } from '../../security/auth/parse-policy.ts';
import { aclBypass } from '../../security/auth/policy-status.ts';
import { oldMembersOf, type Source } from './source-state.ts';

/** What `zkl-server import` reads: ZooKeeper's `dataDir`, and its `dataLogDir` if it has one. */
export interface ImportRequest {
  readonly directories: readonly string[];
  readonly keepSessions: boolean;
  readonly withoutLog?: boolean | undefined;
  readonly onFileProgress?: ((path: string, fraction: number) => void) | undefined;
}

/** Reads the files of a stopped ZooKeeper server as the source of a restore. */
export async function readZooKeeperSource(request: ImportRequest, options: ServerOptions): Promise<Source> {
  const { ImportError, readZooKeeperData } = await import('@zkl/zookeeper');
  const { auth, limits, members, zookeeper } = options;
  const file = auth.policyFile;
  const policy = file === undefined ? undefined : parsePolicy(readTextFileSync('the policy', file), file);
  const data = await readZooKeeperData({
    ...request,
    limits: { valueBytesMax: limits.valueBytesMax, sessionsMax: limits.sessionsMax },
    dataBytesMax: dataLimitOf(limits, true)(),
    isProtocolEnabled: zookeeper.enabled,
    addresses: [...members.values()],
    aclBypass: (path) => aclBypass(options, policy, path),
  }).catch((error: unknown) => {
    throw error instanceof ImportError ? new ServerError(error.code, error.message) : error;
  });
  return {
    ...data,
    ...oldMembersOf([]),
    kind: 'zookeeper',
    path: resolve(request.directories[0]!),
    clusterId: undefined,
    history: undefined,
    committedZxid: data.state.appliedZxid,
    isUntilIdle: false,
    keepsSessions: request.keepSessions,
    maxSessionTimeoutMs: 0,
  };
}
