import type { Cleanup } from '../support/cleanup.ts';
import type { ProcessCluster } from '../support/process-cluster.ts';
import { BuiltRelease } from './programs.ts';
import { startAs, startRelease, type ServerProgram } from './release-servers.ts';
import { OLD_RELEASES } from './release-source.ts';

/** The last release whose new clusters have feature level 7. */
export const RELEASE_OF_LEVEL_7 = OLD_RELEASES.find(({ name }) => name === '0.13')!;

/** Starts three servers of `program` on the directories of a cluster that is held at level 7. */
export async function startAtLevel7(
  cleanup: Cleanup,
  program: ServerProgram,
  flags?: readonly string[],
): Promise<ProcessCluster> {
  const built = await BuiltRelease.build(RELEASE_OF_LEVEL_7);
  cleanup.add(() => built.remove());
  const cluster = await startRelease(cleanup, built.server, flags);
  await using client = cluster.client(...cluster.ids);
  await client.cluster.planLevel('hold');
  await cluster.stop(cluster.ids);
  await Promise.all(cluster.ids.map((id) => startAs(cluster, id, program)));
  return cluster;
}
