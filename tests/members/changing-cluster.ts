// A cluster of embedded servers that others can join.
import { createClient } from '@connectrpc/connect';
import { ClusterService, MemberRole } from '@zkl/protocol';
import type { ZklServer } from '@zkl/server';
import { connectTo } from '../server/clients.ts';
import type { Cleanup } from '../support/cleanup.ts';
import { planCluster, type Cluster, type TestServerOptions } from '../support/cluster.ts';
import { freePort } from '../support/ports.ts';
import { until } from '../support/until.ts';

export const PEER_SECRET = 'the secret of all servers';

/** Short ping intervals, because a promotion waits for a digest comparison, which pings trigger. */
const QUICK_PEERS = { bounds: { peers: { pingIntervalMs: 100, redialMaxMs: 200 } } };

/** Adds joining servers to a `Cluster`, whose `members` then has the address of every server. */
export class ChangingCluster {
  readonly cluster: Cluster;
  readonly #cleanup: Cleanup;
  readonly #initial: Readonly<Record<string, string>>;

  private constructor(cleanup: Cleanup, cluster: Cluster) {
    this.cluster = cluster;
    this.#cleanup = cleanup;
    this.#initial = { ...cluster.members };
  }

  static async start(cleanup: Cleanup, size: number, options: TestServerOptions = {}): Promise<ChangingCluster> {
    const dependencies = { ...QUICK_PEERS, ...options.dependencies };
    const cluster = await planCluster(cleanup, size, { peerSecret: PEER_SECRET, ...options, dependencies });
    const changing = new ChangingCluster(cleanup, cluster);
    for (const id of cluster.ids) await changing.run(id);
    await cluster.untilUp();
    return changing;
  }

  /**
   * Starts or restarts a server: an initial member with the initial `members`, any other without an
   * id and with `join`. New servers get their ids in order, so `id` must be the next one.
   */
  async run(id: number, options: TestServerOptions = {}): Promise<ZklServer> {
    const { cluster } = this;
    if (id in this.#initial) return cluster.start(id, this.#initialOptions(id, options));
    const advertise = (cluster.members[id] ??= `127.0.0.1:${await freePort()}`);
    const join = [...cluster.servers.keys()].filter((other) => other !== id).map((other) => cluster.members[other]!);
    return cluster.start(id, {
      serverId: undefined,
      members: undefined,
      join: join.length > 0 ? join : [cluster.members[1]!],
      advertise,
      ...options,
    });
  }

  /** Lets others join a single server without a restart, as a local cluster and the chart do. */
  #initialOptions(id: number, options: TestServerOptions): TestServerOptions {
    const members = this.#initial;
    if (Object.keys(members).length > 1) return { members, ...options };
    const dependencies = {
      restartsAsExisting: true,
      ...(options.dependencies ?? this.cluster.optionsOf(id).dependencies),
    };
    return {
      members,
      initialClusterState: this.cluster.ids.length > 1 ? 'existing' : 'auto',
      ...options,
      dependencies,
    };
  }

  /** Returns a ClusterService client for one server. */
  rpc(id: number) {
    return createClient(ClusterService, connectTo(this.#cleanup, this.cluster.url(id)));
  }

  /**
   * Waits until all of these members that are running serve, and report exactly these voters and
   * observers.
   */
  async untilMembers(voters: readonly number[], observers: readonly number[] = []): Promise<void> {
    const wanted = JSON.stringify([voters, observers]);
    for (const id of [...voters, ...observers].filter((member) => this.cluster.servers.has(member))) {
      const rpc = this.rpc(id);
      await until(`server ${id} to report the voters and observers ${wanted}`, async () => {
        if (!this.cluster.server(id).status().serving) return false;
        const { members, changing } = await rpc.listMembers({});
        const having = (role: MemberRole): number[] => members.filter((m) => m.role === role).map((m) => m.serverId);
        return !changing && JSON.stringify([having(MemberRole.VOTER), having(MemberRole.OBSERVER)]) === wanted;
      });
    }
  }
}
