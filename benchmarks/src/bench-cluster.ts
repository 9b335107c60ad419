import { mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startProcessCluster, type ProcessCluster } from '@zkl/cli/cluster';
import { freshProgram } from '@zkl/dev-tools/fresh-program';
import { buildProgram } from '../../tests/build/build-program.ts';
import { ReleaseSource } from '../../tests/upgrade/release-source.ts';
import { cpuTimeMs } from './cpu-time.ts';
import type { Cleanup } from './cleanup.ts';
import type { Sdk } from './release-sdk.ts';

/** Server processes in a temporary folder, which is removed at the end. */
export async function withCluster<T>(
  options: {
    readonly servers: number;
    readonly tls?: boolean | undefined;
    /** The text of a policy file. Requires `tls`; the cluster's client is the caller `zkl:ops`. */
    readonly policy?: string | undefined;
    readonly serverArgs?: readonly string[] | undefined;
    /** Default: a new bundle of this tree's server. */
    readonly serverProgram?: string | undefined;
    readonly environment?: Readonly<Record<string, string>> | undefined;
  },
  body: (cluster: ProcessCluster) => Promise<T>,
): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), 'zkl-bench-'));
  const { servers: size, serverArgs = [], environment, policy, serverProgram } = options;
  if (policy !== undefined) await writeFile(join(folder, 'policy.yaml'), policy);
  const server = serverProgram === undefined ? await buildProgram('@zkl/server', 'zkl-server') : undefined;
  try {
    const cluster = await startProcessCluster({
      folder,
      size,
      tls: options.tls,
      policy: policy !== undefined,
      environment,
      serverProgram: server?.program ?? serverProgram,
      serverArgs: ['--log-level', 'warn', ...serverArgs],
    });
    try {
      return await body(cluster);
    } finally {
      await cluster.destroy();
    }
  } finally {
    await server?.remove();
  }
}

/** A running cluster, and the SDK of the same commit. */
export interface Version {
  readonly name: string;
  readonly sdk: Sdk;
  readonly cluster: ProcessCluster;
}

/** Builds the servers and the SDK of an earlier commit, and starts a cluster of them. */
export async function startVersion(
  cleanup: Cleanup,
  commit: string,
  { servers, serverArgs = [] }: { readonly servers: number; readonly serverArgs?: readonly string[] },
): Promise<Version> {
  const source = await ReleaseSource.of(commit);
  cleanup.defer(() => source.remove());
  const module = await source.module('client-sdk', ['@zkl/client-sdk', '@zkl/client-sdk/recipes/lock']);
  const cluster = await startProcessCluster({
    folder: await mkdtemp(join(tmpdir(), 'zkl-bench-')),
    size: servers,
    serverProgram: await source.program('server', 'packages/server/src/bin/zkl-server.ts'),
    serverArgs: ['--log-level', 'warn', ...serverArgs],
  });
  cleanup.defer(() => cluster.destroy());
  return { name: `zkl at ${commit}`, sdk: (await import(module)) as Sdk, cluster };
}

/** The module of the SDK, for a child process. Default: that of this tree. */
export async function sdkOf(cleanup: Cleanup, commit: string | undefined): Promise<string> {
  if (commit === undefined) return await freshProgram('packages/client-sdk/src/index.ts');
  const source = await ReleaseSource.of(commit);
  cleanup.defer(() => source.remove());
  return await source.module('client-sdk', ['@zkl/client-sdk']);
}

/** The CPU time of each server since it started, by its id. */
export async function serverCpuMs(cluster: ProcessCluster): Promise<Map<number, number>> {
  const times = await Promise.all(
    cluster.members.map(
      async ({ id, pid }) => [id, (pid === undefined ? undefined : await cpuTimeMs(pid)) ?? Number.NaN] as const,
    ),
  );
  return new Map(times);
}
