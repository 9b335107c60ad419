import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { readClusterFile, writeClusterFile } from './state/cluster-file.ts';
import { withClusterLock } from './state/cluster-lock.ts';
import { runningMembers } from './state/cluster-state.ts';
import { POLICY_FILE, TLS_DIRECTORY } from './config/cluster-tls.ts';
import { ensurePeerSecret } from './config/peer-secret.ts';

/**
 * Records the settings before a start. Call it under the cluster lock.
 *
 * @returns A function that restores them once the servers of a failed start have stopped. It keeps
 *   their logs, and their data, because a majority may have acknowledged writes.
 */
export async function prepareRollback(directory: string): Promise<() => Promise<void>> {
  const before = await readClusterFile(directory);
  const absent = [TLS_DIRECTORY, POLICY_FILE].map((name) => join(directory, name)).filter((path) => !existsSync(path));
  return () =>
    withClusterLock(directory, async () => {
      const failed = await readClusterFile(directory);
      // Another process may have started servers since, and the file must describe those.
      if (failed === undefined || (await runningMembers(failed)).length > 0) return;
      const { configFile = null, tls, policyFile, zookeeper } = before ?? {};
      // A copy becomes a copy again, so that the next start also separates it from its original.
      // A new cluster keeps its id and members, to which its data belongs.
      const restored =
        before?.clusterId === failed.clusterId ? before : { ...failed, configFile, tls, policyFile, zookeeper };
      await writeClusterFile(directory, restored);
      // `destroy` would leave these in the directory of a cluster without TLS.
      if (failed.tls && !tls) await Promise.all(absent.map((path) => rm(path, { recursive: true, force: true })));
      await ensurePeerSecret(directory, restored);
    });
}
