/**
 * A real zkl cluster for application tests, without ports, files or child processes. The servers
 * run the production code in the test's own process, on an in-memory network (`memory-network.ts`)
 * and in-memory disks, so a test can kill servers, partition the network and break disks with one
 * call.
 */

import type { Client, NodeClientOptions, TlsOptions } from '@zkl/client-sdk';
import type { ServerId } from '@zkl/consensus';
import type { CreateServerOptions } from '@zkl/server';
import { TestClusterError } from './errors.ts';
import { warnOfFakeTimers } from './fake-timers-warning.ts';
import { LoopbackRelays } from './loopback-relays.ts';
import { CLIENTS, MemoryNetwork } from './memory-network.ts';
import { makeTestCertificates, type TestCertificates } from './test-certificates.ts';
import { TestClient } from './fault-injecting-client.ts';
import { TestServer } from './test-server.ts';
import { waitUntil } from './wait-until.ts';
import { checkSetupArguments } from './setup-arguments.ts';

/** Options of {@link startTestCluster}. */
export interface TestClusterOptions {
  /** The number of servers, 1 to 9. Default: 3. */
  readonly servers?: number | undefined;
  /** The timeout of the cluster's methods that wait, in milliseconds. Default: 10,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * Use TLS between all servers and clients, with certificates in a temporary directory. Clients
   * present a certificate with the name `zkl:ops`. Default: false.
   */
  readonly tls?: boolean | undefined;
  /**
   * Also serve ZooKeeper clients. They need real sockets, so each server gets a free port on
   * loopback: see {@link TestCluster.zookeeperConnectString}. Default: false.
   */
  readonly zookeeper?: boolean | undefined;
  /**
   * Options for all servers, except those that the cluster sets itself (ids, members, data
   * directories, ports). The default timeouts are shorter than a standalone server's.
   */
  readonly server?:
    | Omit<CreateServerOptions, 'serverId' | 'members' | 'dataDir' | 'dataFolder' | 'host' | 'port'>
    | undefined;
  /**
   * Overrides of a server's dependencies other than disk, network and clock.
   *
   * The result is a `ServerDependencies` from @zkl/server/testing. It is declared as `unknown`
   * because that type needs the DOM type definitions.
   *
   * @internal
   */
  readonly surroundings?: ((id: ServerId) => unknown) | undefined;
}

/** Short timeouts for failure detection and elections, which suffice within one process. */
const TIMING = { tickMs: 5, heartbeatMs: 20, electionTimeoutMs: 250 };
/**
 * A smaller change history than the default, whose allocation would take longer than the rest of a
 * server's start.
 */
const LIMITS = { historyChangesMax: 10_000, historyBytesMax: 4 * 1024 * 1024 };
const SERVERS_MAX = 9;
/** The limit on all servers, including those that are added later. */
const SERVER_IDS_MAX = 31;

const hostOf = (id: ServerId): string => `server-${id}.test`;
const endpointOf = (id: ServerId): string => `${hostOf(id)}:${7_000 + id}`;

/**
 * Starts a cluster of real servers in this process. They run the same code as `zkl-server`, on an
 * in-memory network and in-memory disks. The cluster needs no ports and no files, so tests that use
 * it can run in parallel. Disposing of the cluster stops its servers and closes its clients.
 *
 * ```ts
 * await using cluster = await startTestCluster({ servers: 3 });
 * const client = cluster.client();
 * await client.create('/a', 'x');
 * await cluster.killLeader();
 * await client.set('/a', 'y');
 * ```
 *
 * @throws {@link TestClusterError} `BAD_ARGUMENTS`, or `DEADLINE_EXCEEDED` if the cluster is not
 *   serving in time.
 */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  checkSetupArguments('startTestCluster(options)', options, arguments[1]);
  const { servers = 3 } = options;
  if (!Number.isInteger(servers) || servers < 1 || servers > SERVERS_MAX) {
    throw new TestClusterError('BAD_ARGUMENTS', `servers = ${servers}: must be an integer from 1 to ${SERVERS_MAX}`);
  }
  const hosts = Array.from({ length: SERVER_IDS_MAX }, (_, index) => hostOf(index + 1));
  const certificates = options.tls === true ? await makeTestCertificates(hosts) : undefined;
  const cluster = new TestCluster(servers, options, certificates);
  try {
    await cluster.start();
    return cluster;
  } catch (error) {
    await cluster[Symbol.asyncDispose]();
    throw error;
  }
}

/** An in-process cluster. Create it with {@link startTestCluster}. */
export class TestCluster implements AsyncDisposable {
  readonly #servers: TestServer[];
  readonly #options: TestClusterOptions;
  /** The initial members. */
  readonly #members: Readonly<Record<string, string>>;
  readonly #network = new MemoryNetwork();
  readonly #relays = new LoopbackRelays(this.#network);
  readonly #clients = new Map<Client, TestClient>();
  readonly #stopWarning = warnOfFakeTimers();
  readonly #timeoutMs: number;
  readonly #certificates: TestCertificates | undefined;

  /** Use {@link startTestCluster} instead of calling the constructor. */
  constructor(size: number, options: TestClusterOptions, certificates?: TestCertificates) {
    this.#certificates = certificates;
    this.#timeoutMs = options.timeoutMs ?? 10_000;
    const ids = Array.from({ length: size }, (_, index) => index + 1);
    this.#options = options;
    this.#members = Object.fromEntries(ids.map((id) => [id, endpointOf(id)]));
    this.#servers = ids.map((id) => this.#newServer(id));
  }

  /** The servers, ordered by id: 1, 2, 3, ... Removed members stay in this array. */
  get servers(): readonly TestServer[] {
    return this.#servers;
  }

  /** @internal */
  get network(): MemoryNetwork {
    return this.#network;
  }

  /** The endpoints of the servers, for clients of this cluster. */
  get endpoints(): string[] {
    return this.servers.map(({ endpoint }) => endpoint);
  }

  /**
   * The TLS files of the cluster's clients; undefined without the option `tls`. The CA's key is
   * `ca.key`, in the same directory as `caFile`.
   */
  get tls(): TlsOptions | undefined {
    return this.#certificates?.client;
  }

  /**
   * The connection string for ZooKeeper clients: the servers' loopback addresses, ordered by id and
   * separated by commas.
   *
   * @throws {@link TestClusterError} `WRONG_STATE` without the option `zookeeper`.
   */
  get zookeeperConnectString(): string {
    if (this.#options.zookeeper === true) return this.#relays.addresses.join(',');
    throw new TestClusterError('WRONG_STATE', 'the cluster serves no ZooKeeper clients: start it with zookeeper: true');
  }

  /** Starts every server that is down. Resolves when all running servers are serving. */
  async start(): Promise<void> {
    await this.#openRelays();
    const down = this.servers.filter(({ state }) => state === 'down');
    await Promise.all(down.map((server) => server.start()));
    await this.whenServing();
  }

  /**
   * Creates a client whose endpoints are all servers, or those listed in `of`. It is closed
   * together with the cluster.
   */
  client(
    options: Omit<NodeClientOptions, 'endpoints' | 'connect'> & { readonly of?: readonly ServerId[] } = {},
  ): Client {
    checkSetupArguments('client(options)', options, arguments[1]);
    const { of, ...rest } = options;
    const endpoints = of === undefined ? this.endpoints : of.map((id) => this.server(id).endpoint);
    const own = new TestClient(this.#network, { tls: this.tls, ...rest, endpoints });
    this.#clients.set(own.client, own);
    return own.client;
  }

  /**
   * Returns the server with this id.
   *
   * @throws {@link TestClusterError} `BAD_ARGUMENTS` if there is no such server.
   */
  server(id: ServerId): TestServer {
    const server = this.servers[id - 1];
    if (server === undefined) throw new TestClusterError('BAD_ARGUMENTS', `there is no server ${id}`);
    return server;
  }

  /** Waits for a leader other than the server `except`, and resolves with it. */
  leader(except?: ServerId): Promise<TestServer> {
    return this.#waitUntil('a leader', () =>
      // If two servers both believe that they are the leader, the one with the higher epoch is.
      this.servers
        .filter(({ isLeader, id }) => isLeader && id !== except)
        .sort((a, b) => (b.status?.epoch ?? 0) - (a.status?.epoch ?? 0))
        .at(0),
    );
  }

  /**
   * Resolves when every running server is serving and is a voter. A server that started with an
   * empty disk becomes a voter shortly after it starts serving.
   */
  async whenServing(): Promise<void> {
    await this.#waitUntil('all servers to serve', () => {
      const running = this.servers.filter(({ state }) => state === 'running');
      return running.every(({ isServing, status }) => isServing && status?.standing === 'voter') || undefined;
    });
  }

  /**
   * Starts a new server with the next id, and resolves with it when it has joined and is serving.
   * It becomes a voter later, if that makes the number of voters odd. To remove a server, call
   * `client.cluster.removeMembers`, and then stop it.
   *
   * @throws {@link TestClusterError} `WRONG_STATE` if the cluster has had 31 servers.
   */
  async addServer(): Promise<TestServer> {
    const id = this.#servers.length + 1;
    if (id > SERVER_IDS_MAX)
      throw new TestClusterError('WRONG_STATE', `a test cluster can have at most ${SERVER_IDS_MAX} servers`);
    const joining = { join: this.endpoints, advertise: endpointOf(id), initialClusterState: 'existing' } as const;
    this.#servers.push(this.#newServer(id, joining));
    await this.#openRelays();
    return this.restart(id);
  }

  /** Kills the leader. Resolves with the killed server once a new leader has been elected. */
  async killLeader(): Promise<TestServer> {
    const killed = await this.leader();
    await killed.kill();
    await this.leader(killed.id);
    return killed;
  }

  /** Starts a server that is down, from the data on its disk. Resolves when it is serving. */
  async restart(id: ServerId): Promise<TestServer> {
    const server = this.server(id);
    await server.start();
    await this.#waitUntil(`server ${id} to serve`, () => server.isServing || undefined);
    return server;
  }

  /**
   * Partitions the servers into groups that cannot reach each other. A server that is in no group
   * is isolated. As with packet loss, connections stay open and traffic is held back. Clients can
   * reach all servers, or only those in `options.clients`.
   */
  partition(groups: readonly (readonly ServerId[])[], options: { readonly clients?: readonly ServerId[] } = {}): void {
    checkSetupArguments('partition(groups, options)', options, arguments[2]);
    const groupOf = new Map(groups.flatMap((ids, group) => ids.map((id) => [this.server(id).id, group] as const)));
    const reached = options.clients && new Set(options.clients);
    this.#network.cut((from, to) => {
      if (from <= CLIENTS || to <= CLIENTS) return reached !== undefined && !reached.has(Math.max(from, to));
      const group = groupOf.get(from);
      return group === undefined || group !== groupOf.get(to);
    });
  }

  /**
   * Partitions one server from the others; clients can still reach it. Or cuts one client off from
   * all servers, so that it loses its locks when its sessions time out.
   */
  isolate(target: ServerId | Client): void {
    if (typeof target === 'object') return this.#own(target).isolate();
    this.partition([[target], this.servers.map(({ id }) => id).filter((other) => other !== target)]);
  }

  /**
   * Acts as if the client's process were killed and its sessions had timed out: the servers get no
   * further request, and free its locks. The code that uses the client sees it closed.
   */
  async crash(client: Client): Promise<void> {
    await Promise.all((await this.#own(client).crash()).map((id) => this.expireSession({ id })));
  }

  /** Removes all partitions, and delivers the traffic that was held back. */
  heal(): void {
    this.#network.cut(() => false);
    for (const client of this.#clients.values()) client.heal();
  }

  /**
   * Sets the latency from one server to another, in milliseconds. The id 0 stands for all clients.
   */
  delay(from: ServerId, to: ServerId, delayMs: number): void {
    this.#network.delay(from, to, delayMs);
  }

  /**
   * Expires a session as if it had timed out. Its ephemeral znodes are deleted, and its client is
   * notified.
   */
  async expireSession(session: { readonly id: bigint }): Promise<void> {
    const leader = await this.leader();
    if (!(await leader.server.expireSession(session.id))) {
      throw new TestClusterError('WRONG_STATE', `server ${leader.id} is no longer the leader`);
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Closes the cluster's clients and stops its servers. `await using` calls this.
   *
   * @throws {@link TestClusterError} `SERVER_FAILED` if an assertion of the consensus protocol has
   *   stopped a server, which is a bug in zkl. The methods that wait for servers throw it too.
   */
  async close(): Promise<void> {
    this.#stopWarning();
    this.heal();
    for (const server of this.servers) if (server.state === 'paused') server.resume();
    await Promise.all([...this.#clients.values()].map((client) => client.close()));
    await Promise.all(this.servers.filter(({ state }) => state !== 'down').map((server) => server.kill()));
    this.#relays.close();
    this.#network.close();
    await this.#certificates?.remove();
    this.#throwIfBug();
  }

  /** The other servers keep serving, so a test could otherwise pass without noticing. */
  #throwIfBug(): void {
    for (const { bug } of this.servers) if (bug !== undefined) throw bug;
  }

  #waitUntil<T>(what: string, condition: () => T | undefined): Promise<T> {
    return waitUntil(what, this.#timeoutMs, () => {
      this.#throwIfBug();
      return condition();
    });
  }

  #own(client: Client): TestClient {
    const own = this.#clients.get(client);
    if (own === undefined) throw new TestClusterError('BAD_ARGUMENTS', 'pass a client from cluster.client()');
    return own;
  }

  async #openRelays(): Promise<void> {
    if (this.#options.zookeeper === true) for (const endpoint of this.endpoints) await this.#relays.open(endpoint);
  }

  #newServer(id: ServerId, own: CreateServerOptions = {}): TestServer {
    const { server: given, surroundings } = this.#options;
    const certificates = this.#certificates;
    const options: CreateServerOptions = {
      logger: false,
      initialClusterState: 'always',
      insecurePeers: true,
      requirePolicy: false,
      // No server can join without a secret.
      ...(given?.peerSecretFile === undefined && { peerSecret: 'the secret of a test cluster' }),
      // A server that listens beyond loopback rejects ACLs unless it has a policy.
      ...(this.#options.zookeeper === true && { zookeeper: { enabled: true }, host: '127.0.0.1' }),
      ...given,
      ...(certificates && { tls: { mode: 'required', peers: 'required', ...certificates.server, ...given?.tls } }),
      timing: { ...TIMING, ...given?.timing },
      limits: { ...LIMITS, ...given?.limits },
      serverId: id,
      members: this.#members,
      ...own,
    };
    // The only initial member does not start beside later members unless it cannot bootstrap.
    const atStart = (): CreateServerOptions =>
      Object.keys(this.#members).length === 1 && this.#servers.length > 1
        ? { ...options, initialClusterState: 'existing' }
        : options;
    return new TestServer(id, endpointOf(id), atStart, this.#network, surroundings?.(id));
  }
}
