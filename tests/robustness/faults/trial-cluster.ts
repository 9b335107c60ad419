import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { compareDigests, type MemberStatus, type ProcessCluster } from '@zkl/cli/cluster';
import { formatZxidNumber } from '@zkl/simulator/history';
import { buildFile, buildProgram } from '../../build/build-program.ts';
import { throwIfAssertionFailed } from '../../support/failed-assertion.ts';
import { startLocalCluster } from '../../support/local-cluster.ts';
import { Network } from '../network/network.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

/** The options of a trial's cluster. */
export interface TrialClusterOptions {
  readonly size: number;
  /** The server of another release. Default: this one's. */
  readonly serverProgram?: string | undefined;
  /** Additional command-line flags for every server. */
  readonly serverArgs?: readonly string[] | undefined;
  /** Routes all traffic through proxies that can inject faults. Default: direct connections. */
  readonly network?: { readonly seed: number } | undefined;
  /** Preloads the module that injects disk and clock faults into the servers. Default false. */
  readonly injected?: boolean | undefined;
}

/** A cluster of server processes in a temporary directory. */
export interface TrialCluster {
  readonly cluster: ProcessCluster;
  readonly network: Network | undefined;
  /** The names of the robustness trials that have run on this cluster. */
  readonly trials: Set<string>;
  /** Stops the servers. With `keep`, their data and logs are kept for inspection. */
  end(options: { readonly keep: boolean }): Promise<void>;
}

/** Starts the servers and waits until they are up. */
export async function startTrialCluster(options: TrialClusterOptions): Promise<TrialCluster> {
  const folder = await mkdtemp(join(tmpdir(), 'zkl-trial-'));
  // Under vitest, the global setup has built the server already.
  const built = options.serverProgram ?? process.env['ZKL_SERVER_PROGRAM'];
  const server =
    built === undefined ? await buildProgram('@zkl/server', 'zkl-server') : { program: built, remove: async () => {} };
  const network = options.network === undefined ? undefined : await Network.open(options.size, options.network.seed);
  try {
    const environment = options.injected === true ? { NODE_OPTIONS: await injectionIn(folder) } : undefined;
    const cluster = await startLocalCluster({
      size: options.size,
      folder,
      serverProgram: server.program,
      environment,
      serverArgs: (member) => [...(network?.serverArgs(member) ?? []), ...(options.serverArgs ?? [])],
    });
    return {
      cluster,
      network,
      trials: new Set(),
      end: async ({ keep }) => {
        await cluster.stop({ force: true });
        await cluster.close();
        await network?.[Symbol.asyncDispose]();
        await server.remove();
        await checkServerLogs(cluster);
        if (!keep) await rm(folder, { recursive: true, force: true });
      },
    };
  } catch (error) {
    await network?.[Symbol.asyncDispose]();
    await server.remove();
    throw error;
  }
}

/** @throws Error if an assertion has ever stopped a server, although a fault then restarted it. */
export async function checkServerLogs({ members, folder }: ProcessCluster): Promise<void> {
  // A large log is renamed when its server starts.
  const files = members.flatMap(({ logFile }) => [`${logFile}.1`, logFile]).filter(existsSync);
  const logs = await Promise.all(files.map((file) => readFile(file, 'utf8')));
  throwIfAssertionFailed(logs, `A server in ${folder}`);
}

/** Builds the fault injection module, and returns the Node.js option that preloads it. */
async function injectionIn(folder: string): Promise<string> {
  await buildFile(join(import.meta.dirname, '..', 'injection', 'preload.ts'), join(folder, 'injection'));
  return `--import=${pathToFileURL(join(folder, 'injection', 'preload.js')).href}`;
}

/**
 * Waits until all servers serve and have digests at the same zxid, and returns those digests.
 *
 * @param atLeast - The zxid that the servers must have applied.
 * @throws Error if the digests differ, or after `timeoutMs`.
 */
export async function equalDigests(
  cluster: ProcessCluster,
  atLeast: number,
  timeoutMs = PATIENCE_MS,
): Promise<{ readonly zxid: number; readonly digests: ReadonlyMap<number, string> }> {
  const comparison = await until(
    `equal digests at or behind ${formatZxidNumber(atLeast)}`,
    async () => {
      const statuses = (await cluster.status()).flatMap(({ status }) => (status?.serving === true ? [status] : []));
      if (statuses.length < cluster.members.length) return undefined;
      const compared = compareDigests(statuses);
      return compared !== undefined && Number(compared.zxid) >= atLeast ? compared : undefined;
    },
    timeoutMs,
  );
  const zxid = Number(comparison.zxid);
  if (!comparison.equal) {
    const digests = [...comparison.digests].map(([id, digest]) => `server ${id} ${digest}`).join(', ');
    throw new Error(`the servers differ at ${formatZxidNumber(zxid)}: ${digests}`);
  }
  return { zxid, digests: comparison.digests };
}

/** Waits until a server's status satisfies the condition, and returns that status. */
export async function statusOf(
  cluster: ProcessCluster,
  id: number,
  condition: (status: NonNullable<MemberStatus['status']>) => boolean,
  what: string,
  timeoutMs = PATIENCE_MS,
): Promise<NonNullable<MemberStatus['status']>> {
  return until(
    `server ${id} ${what}`,
    async () => {
      const status = (await cluster.status()).find((member) => member.id === id)?.status;
      return status !== undefined && condition(status) ? status : undefined;
    },
    timeoutMs,
  );
}
