// The cluster harness of the integration tests: real servers inside the test's process, with real
// sockets, data directories and elections. `process-cluster.ts` runs them as separate processes.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createClient, type Client, type NodeClientOptions } from '@zkl/client-sdk';
import type { CreateServerOptions, ZklServer } from '@zkl/server';
import { createServerIn, type ServerDependencies } from '@zkl/server/testing';
import { Cleanup, temporaryDirectory } from './cleanup.ts';
import { membersOf } from './ports.ts';
import { ServerLog } from './server-log.ts';
import { NEVER_MS, until } from './until.ts';
import { untilUp, type MemberState } from './up.ts';

/** The options of a server, and the internals that a test replaces in it. */
export interface TestServerOptions extends CreateServerOptions {
  readonly dependencies?: ServerDependencies;
}

/**
 * For tests in which a server must exit because it disagrees with its peers. In production it waits
 * 30 s first, and its peers redial once a second.
 */
export function quickExit(exitAfterMs = 500) {
  const identity = { exitAfterMs, reportExpiresMs: 10_000, newServerMs: NEVER_MS };
  return { dependencies: { bounds: { identity, peers: { redialMaxMs: 200 } } } } satisfies TestServerOptions;
}

/** `status()` does not report the feature level, so the harness reads it from the state machine. */
const featureLevels = new WeakMap<ZklServer, () => number>();

async function launch({ dependencies, telemetry, ...options }: TestServerOptions): Promise<ZklServer> {
  let featureLevel = (): number => 0;
  const aroundState: ServerDependencies['aroundState'] = (machine, state) => {
    featureLevel = () => state.rules.level;
    return dependencies?.aroundState?.(machine, state) ?? machine;
  };
  // The default change history has 64 MiB, and allocating that triggers a full garbage collection.
  const limits = { historyBytesMax: 8 << 20, logSegmentBytes: 256 << 10, ...options.limits };
  const server = await createServerIn({ telemetry, ...dependencies, aroundState }, { ...options, limits });
  server.ready.catch(() => undefined);
  featureLevels.set(server, () => featureLevel());
  return server;
}

function stateOf(server: ZklServer): MemberState {
  const { serverId: id, serving, standing, policy, peers } = server.status();
  return {
    id,
    servesAndVotes: serving && standing === 'voter',
    featureLevel: featureLevels.get(server)!(),
    enforcesPolicy: policy.enforced,
    peers: peers.map((peer) => ({ id: peer.id, connected: peer.connected })),
  };
}

/**
 * Starts a single server without a member list, and waits until it is up.
 *
 * @param featureLevel - 0 for the data directory of an earlier release, whose level does not rise.
 */
export async function startServer(
  cleanup: Cleanup,
  options: TestServerOptions = {},
  featureLevel?: number,
): Promise<{ server: ZklServer; baseUrl: string }> {
  const dataFolder = options.dataFolder ?? (await temporaryDirectory(cleanup));
  const server = await launch({ port: 0, ...options, dataFolder });
  cleanup.add(() => server.stop());
  await server.ready;
  await untilUp(() => [stateOf(server)], featureLevel);
  return { server, baseUrl: `http://127.0.0.1:${server.address.port}` };
}

/** Starts a cluster that `cleanup` stops, and waits until it is up. */
export async function startCluster(cleanup: Cleanup, size: number, options?: TestServerOptions): Promise<Cluster> {
  const cluster = await planCluster(cleanup, size, options);
  await cluster.serve(cluster.ids);
  return cluster;
}

/** Reserves the ports and the directory of a cluster, and starts no server. */
export async function planCluster(cleanup: Cleanup, size: number, options: TestServerOptions = {}): Promise<Cluster> {
  return new Cluster(cleanup, await temporaryDirectory(cleanup), await membersOf(size), options);
}

/** The servers of one cluster, with the ids 1 to n. Disposing of it runs its `cleanup`. */
export class Cluster implements AsyncDisposable {
  readonly members: Record<string, string>;
  /** The servers that were started, and not stopped or killed through this cluster since. */
  readonly servers = new Map<number, ZklServer>();
  readonly log = new ServerLog();
  readonly #cleanup: Cleanup;
  readonly #directory: string;
  readonly #options: TestServerOptions;

  constructor(cleanup: Cleanup, directory: string, members: Record<string, string>, options: TestServerOptions) {
    this.#cleanup = cleanup;
    this.#directory = directory;
    this.#options = options;
    this.members = members;
    cleanup.add(() => this.kill());
  }

  /** Starts a cluster as `startCluster` does, for a test that disposes of it with `await using`. */
  static async start(size: number, options?: TestServerOptions): Promise<Cluster> {
    const cleanup = new Cleanup();
    try {
      return await startCluster(cleanup, size, options);
    } catch (error) {
      await cleanup[Symbol.asyncDispose]();
      throw error;
    }
  }

  get ids(): number[] {
    return Object.keys(this.members).map(Number);
  }

  get endpoints(): string[] {
    return Object.values(this.members);
  }

  get running(): ZklServer[] {
    return [...this.servers.values()];
  }

  /** 0 while no server leads. Of two servers that claim to lead, the later epoch wins. */
  get leaderId(): number {
    const leading = this.running.map((server) => server.status()).filter((s) => s.role === 'leading' && s.serving);
    return leading.sort((a, b) => b.epoch - a.epoch)[0]?.serverId ?? 0;
  }

  server(id: number): ZklServer {
    const server = this.servers.get(id);
    if (server === undefined) throw new Error(`Server ${id} is not running`);
    return server;
  }

  url(id: number): string {
    return `http://${this.members[id]}`;
  }

  /** The data directory of a server or, given another name, a path for a file of the test. */
  path(name: number | string): string {
    return join(this.#directory, String(name));
  }

  optionsOf(serverId: number): TestServerOptions {
    return { ...this.#options, serverId, members: this.members, dataFolder: this.path(serverId) };
  }

  /** A client of all servers that is closed with the cluster. */
  client(options: Partial<NodeClientOptions> = {}): Client {
    return this.#cleanup.use(createClient({ endpoints: this.endpoints, ...options }));
  }

  /** Starts a server, after stopping it if it runs. Resolves when it listens. */
  async start(id: number, options: TestServerOptions = {}): Promise<ZklServer> {
    await this.stop([id]);
    const all = { logger: this.log, ...this.optionsOf(id), ...options };
    const server = await launch(all);
    this.servers.set(id, server);
    return server;
  }

  /** Starts these servers, and waits until they are up. */
  async serve(ids: readonly number[], options?: TestServerOptions): Promise<void> {
    // One at a time: an empty server that finds a peer still starting waits two election timeouts.
    for (const id of ids) await this.start(id, options);
    await this.untilUp(ids);
  }

  /** Stops these servers gracefully: a leader hands over first. Default: all. */
  stop(ids?: readonly number[]): Promise<void> {
    return this.#stop(ids, true);
  }

  /** Stops these servers as SIGKILL would: without a hand-over or any response. Default: all. */
  kill(ids?: readonly number[]): Promise<void> {
    return this.#stop(ids, false);
  }

  /** Kills these servers and deletes their data directories. */
  async wipe(ids: readonly number[]): Promise<void> {
    await this.kill(ids);
    for (const id of ids) await rm(this.path(id), { recursive: true, force: true });
  }

  /** Makes all running servers reread their certificates, secrets and policy. */
  async reload(): Promise<void> {
    await Promise.all(this.running.map((server) => server.reload()));
  }

  /** Waits for a leader, and resolves with its id. */
  untilLeader(): Promise<number> {
    return until('a leader', () => this.leaderId || undefined);
  }

  async leader(): Promise<ZklServer> {
    return this.server(await this.untilLeader());
  }

  /** Waits until these servers are up, as `up.ts` defines it. Default: all that run. */
  untilUp(ids: readonly number[] = [...this.servers.keys()], featureLevel?: number): Promise<void> {
    return untilUp(() => ids.map((id) => stateOf(this.server(id))), featureLevel);
  }

  /** Waits until these servers are up and have the same state at the same zxid. */
  async untilConverged(ids: readonly number[] = [...this.servers.keys()]): Promise<void> {
    await this.untilUp(ids);
    await until(`servers ${ids.join(', ')} to have the same state`, () => {
      const statuses = ids.map((id) => this.server(id).status());
      return new Set(statuses.map(({ applied, digest }) => `${applied.epoch}:${applied.counter} ${digest}`)).size === 1;
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup[Symbol.asyncDispose]();
  }

  async #stop(ids: readonly number[] = [...this.servers.keys()], graceful: boolean): Promise<void> {
    const servers = ids.flatMap((id) => this.servers.get(id) ?? []);
    for (const id of ids) this.servers.delete(id);
    await Promise.all(servers.map((server) => server.stop({ graceful })));
  }
}
