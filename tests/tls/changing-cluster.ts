import { join } from 'node:path';
import { createServer, type CreateServerOptions, type ZklServer } from '@zkl/server';
import { membersOf, temporaryFolder, until, type Cleanup } from '../edge/support.js';
import { Log, WAIT_MS } from './support.js';

/** Servers in this process, on real ports, of which each has options of its own at each start. */
export class ChangingCluster {
  readonly members: Record<string, string>;
  readonly servers = new Map<number, ZklServer>();
  readonly log = new Log();
  readonly #folder: string;

  private constructor(members: Record<string, string>, folder: string) {
    this.members = members;
    this.#folder = folder;
  }

  /** No server runs yet. */
  static async plan(cleanup: Cleanup, size: number): Promise<ChangingCluster> {
    const cluster = new ChangingCluster(await membersOf(size), await temporaryFolder(cleanup));
    cleanup.add(() => Promise.all(cluster.running.map((server) => server.stop({ graceful: false }))));
    return cluster;
  }

  get running(): ZklServer[] {
    return [...this.servers.values()];
  }

  /** Whether each server has its links with all others, and serves. */
  get isWhole(): boolean {
    return this.running
      .map((server) => server.status())
      .every(
        ({ serving, standing, peers }) => serving && standing === 'voter' && peers.every(({ connected }) => connected),
      );
  }

  /** One that runs is stopped first. */
  async start(serverId: number, options: CreateServerOptions): Promise<ZklServer> {
    await this.servers.get(serverId)?.stop();
    const own = { serverId, members: this.members, dataFolder: join(this.#folder, String(serverId)), logger: this.log };
    const server = await createServer({
      limits: { historyChangesMax: 1_000, historyBytesMax: 4 << 20 },
      ...own,
      ...options,
    });
    server.ready.catch(() => undefined);
    this.servers.set(serverId, server);
    return server;
  }

  async whenWhole(): Promise<void> {
    await until('all servers to be linked', () => this.isWhole, WAIT_MS);
  }

  async reload(): Promise<void> {
    await Promise.all(this.running.map((server) => server.reload()));
  }
}
