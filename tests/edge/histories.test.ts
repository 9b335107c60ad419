import { cp, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { createClient } from '@zkl/client-sdk';
import type { LogStore } from '@zkl/consensus';
import { openDataFolder } from '@zkl/log-store';
import type { CreateServerOptions, LogFields, Logger, ZklServer } from '@zkl/server';
import { createServerIn, type ServerDependencies } from '@zkl/server/testing';
import { describe, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.js';
import { membersOf } from '../support/ports.js';
import { until } from '../support/until.js';

/** Servers of one cluster, whose data folders can be copied and put back while they are stopped. */
class Cluster {
  readonly #running = new Map<number, ZklServer>();
  readonly told: string[] = [];
  readonly #folder: string;
  readonly members: Record<string, string>;

  private constructor(folder: string, members: Record<string, string>) {
    this.#folder = folder;
    this.members = members;
  }

  static async of(cleanup: Cleanup, size: number): Promise<Cluster> {
    const cluster = new Cluster(await temporaryDirectory(cleanup), await membersOf(size));
    cleanup.add(() => cluster.stop(...cluster.#running.keys()));
    return cluster;
  }

  async start(
    id: number,
    options: Partial<CreateServerOptions> = {},
    around: ServerDependencies = {},
  ): Promise<ZklServer> {
    const dataFolder = this.#pathOf(String(id));
    const logger = this.#loggerOf(id);
    const server = await createServerIn(around, {
      ...{ serverId: id, members: this.members, dataFolder, logger },
      ...options,
    });
    this.#running.set(id, server);
    return server;
  }

  /** As `start`; its data are read once `mayRead` resolves, as if they were very many. */
  startSlowly(id: number, mayRead: Promise<void>): Promise<ZklServer> {
    const openStore = async (): Promise<LogStore> => {
      const store = await openDataFolder(this.#pathOf(String(id)), { serverId: id, clusterId: 'zkl' });
      const open = store.open.bind(store);
      store.open = () => mayRead.then(open);
      return store;
    };
    return this.start(id, {}, { openStore });
  }

  async serve(...ids: number[]): Promise<void> {
    const servers = await Promise.all(ids.map((id) => this.start(id)));
    await Promise.all(servers.map((server) => server.ready));
  }

  async stop(...ids: number[]): Promise<void> {
    const servers = ids.map((id) => this.#running.get(id));
    for (const id of ids) this.#running.delete(id);
    await Promise.all(servers.map(async (server) => server?.stop()));
  }

  /** Why a server does not start, or ends by itself. */
  async endOf(id: number, options: Partial<CreateServerOptions> = {}): Promise<unknown> {
    const server = await this.start(id, options).catch((error: unknown) => error);
    return server instanceof Error ? server : (server as ZklServer).failed;
  }

  /** Keeps a copy of a data folder. Its server is stopped. */
  async copy(id: number, name: string): Promise<void> {
    await cp(this.#pathOf(String(id)), this.#pathOf(name), { recursive: true });
  }

  async putBack(name: string, id: number): Promise<void> {
    await this.empty(id);
    await cp(this.#pathOf(name), this.#pathOf(String(id)), { recursive: true });
  }

  async empty(id: number): Promise<void> {
    await rm(this.#pathOf(String(id)), { recursive: true, force: true });
  }

  async write(path: string): Promise<void> {
    await using client = createClient({ endpoints: Object.values(this.members) });
    await client.create(path, path);
  }

  /** Whether something listens at its address. */
  isReached(id: number): Promise<boolean> {
    const [host = '', port] = this.members[id]!.split(':');
    return new Promise((resolve) => {
      const socket = connect(Number(port), host);
      socket.on('error', () => resolve(false));
      socket.on('connect', () => {
        socket.destroy();
        resolve(true);
      });
    });
  }

  /** All of them hold the same state. */
  whenEqual(...ids: number[]): Promise<unknown> {
    return until('equal states', () => {
      const states = ids.map((id) => this.#running.get(id)!.status());
      const isSame = new Set(states.map(({ digest }) => digest)).size === 1;
      return isSame && states.every(({ caughtUp, standing }) => caughtUp && standing === 'voter');
    });
  }

  #pathOf(name: string): string {
    return join(this.#folder, name);
  }

  #loggerOf(id: number): Logger {
    const note = ({ event }: LogFields): void => void this.told.push(`${id} ${String(event)}`);
    const logger: Logger = { debug: note, info: note, warn: note, error: note, fatal: note, child: () => logger };
    return logger;
  }
}

describe('one cluster has one history', () => {
  it('a folder that was left over when the cluster began anew does not join', async () => {
    await using cleanup = new Cleanup();
    const cluster = await Cluster.of(cleanup, 3);
    await cluster.serve(1, 2, 3);
    await cluster.write('/old');
    await cluster.whenEqual(1, 2, 3);
    await cluster.stop(1, 2, 3);
    await Promise.all([cluster.empty(1), cluster.empty(2)]);
    await cluster.serve(1, 2);
    await cluster.write('/new');
    const end = await cluster.endOf(3);
    expect(end).toMatchObject({ code: 'CONFIGURATION' });
    expect(String(end)).toMatch(/history [0-9a-f]{8} up to .*Start the one that does not belong here with an empty/);
    await cluster.empty(3);
    await cluster.serve(3);
    await cluster.whenEqual(1, 2, 3);
  });

  it('a server on an older copy of its folder counts for nothing until it is repaired', async () => {
    await using cleanup = new Cleanup();
    const cluster = await Cluster.of(cleanup, 3);
    await cluster.serve(1, 2, 3);
    await cluster.write('/a');
    await cluster.whenEqual(1, 2, 3);
    await cluster.stop(3);
    await cluster.copy(3, 'copy');
    await cluster.serve(3);
    await cluster.write('/b');
    await cluster.whenEqual(1, 2, 3);
    await cluster.stop(3);
    await cluster.putBack('copy', 3);
    await cluster.serve(3);
    expect(cluster.told).toContain('3 older_copy');
    await cluster.whenEqual(1, 2, 3);
    expect(cluster.told).toContain('3 log_repaired');
  });

  it('new disks do not begin a history beside a server that still reads its data', async () => {
    await using cleanup = new Cleanup();
    const cluster = await Cluster.of(cleanup, 3);
    await cluster.serve(1, 2, 3);
    await cluster.write('/a');
    await cluster.whenEqual(1, 2, 3);
    await cluster.stop(1, 2, 3);
    await cluster.copy(3, 'copy');
    await Promise.all([cluster.empty(2), cluster.empty(3)]);
    let read = (): void => undefined;
    const slow = cluster.startSlowly(1, new Promise((resolve) => (read = resolve)));
    await until('its port', () => cluster.isReached(1));
    const others = [2, 3].map((id) => cluster.start(id));
    await until('both wait', () => [2, 3].every((id) => cluster.told.includes(`${id} waits_for_data`)));
    read();
    await Promise.all([slow, ...others]);
    // One server with data and two without are no quorum. The disk of server 3 is found again.
    await cluster.stop(3);
    await cluster.putBack('copy', 3);
    await cluster.serve(3);
    await cluster.whenEqual(1, 2, 3);
    await using client = createClient({ endpoints: Object.values(cluster.members) });
    expect(await client.exists('/a')).toBeTruthy();
  });

  it('an epoch that began twice is proof of two histories, and they never mix', async () => {
    await using cleanup = new Cleanup();
    const cluster = await Cluster.of(cleanup, 3);
    await cluster.serve(1, 2, 3);
    await cluster.write('/a');
    await cluster.whenEqual(1, 2, 3);
    await cluster.stop(1, 2, 3);
    await cluster.copy(1, 'copy');
    await cluster.serve(1, 2);
    await cluster.write('/one');
    await cluster.stop(1, 2);
    // Nobody runs who remembers.
    await cluster.putBack('copy', 1);
    await cluster.serve(1, 3);
    await cluster.write('/other');
    const end = await cluster.endOf(2);
    expect(end).toMatchObject({ code: 'CONFIGURATION' });
    expect(String(end)).toMatch(/epoch \d+ began twice: .*Keep both folders/);
  });
});

describe('new servers', () => {
  it('with different lists of members begin no cluster, whoever ends, until the lists are the same', async () => {
    await using cleanup = new Cleanup();
    const cluster = await Cluster.of(cleanup, 5);
    const members = Object.fromEntries([1, 2, 3].map((id) => [id, cluster.members[id]!]));
    await Promise.all([1, 2].map((id) => cluster.start(id, { members })));
    await cluster.stop(2);
    await cluster.start(3);
    await until('server 1 has seen the other list', () => cluster.told.includes('1 begins_nothing'));
    await cluster.stop(3);
    await cluster.start(2, { members });
    await until('server 2 is refused', () => cluster.told.includes('1 peer_refused'));
    await cluster.stop(1);
    // Another run of the same folder knows it, too.
    cluster.told.length = 0;
    await cluster.start(1, { members });
    await until('server 2 is refused again', () => cluster.told.includes('1 peer_refused'));
    expect(cluster.told.filter((line) => line.endsWith(' serving'))).toEqual([]);
    await cluster.start(3, { members });
    await until('all serve', () => [1, 2, 3].every((id) => cluster.told.includes(`${id} serving`)));
  });

  it('without members serve nobody beside the cluster that counts on them, and end', async () => {
    await using cleanup = new Cleanup();
    const cluster = await Cluster.of(cleanup, 3);
    await cluster.serve(1, 2);
    const alone = await cluster.start(3, { members: { 3: cluster.members[3]! } });
    await until('it is claimed', () => cluster.told.includes('3 claimed'));
    await using client = createClient({ endpoints: [cluster.members[3]!], timeoutMs: 1_000, discover: false });
    await expect(client.create('/lock', '')).rejects.toThrow(/a cluster with the members 1, 2, 3 counts on it/);
    expect(alone.status().serving).toBe(false);
    expect(await alone.failed).toMatchObject({ code: 'CONFIGURATION' });
    await cluster.write('/a');
  });

  it('do not begin without the data that they have seen when the last server with data is stopped', async () => {
    await using cleanup = new Cleanup();
    const cluster = await Cluster.of(cleanup, 3);
    await cluster.serve(1, 2, 3);
    await cluster.write('/a');
    await cluster.whenEqual(1, 2, 3);
    await cluster.stop(1, 2, 3);
    await Promise.all([cluster.empty(1), cluster.empty(2)]);
    cluster.told.length = 0;
    await Promise.all([1, 2, 3].map((id) => cluster.start(id)));
    await until('they have seen the data', () => [1, 2].every((id) => cluster.told.includes(`${id} begins_nothing`)));
    await cluster.stop(1, 2, 3);
    await Promise.all([1, 2].map((id) => cluster.start(id)));
    await until('they refuse each other', () => cluster.told.some((line) => /^[12] peer_refused/.test(line)));
    expect(cluster.told.filter((line) => line.endsWith(' serving'))).toEqual([]);
    // As the docs say: the data are lost to two of three, and the third one has them.
    await cluster.stop(1, 2);
    await cluster.empty(1);
    await Promise.all([cluster.start(3), cluster.start(1, { initialClusterState: 'always' })]);
    await until('a majority serves', () => [1, 3].every((id) => cluster.told.includes(`${id} serving`)));
    await cluster.start(2);
    await cluster.whenEqual(1, 2, 3);
  });
});

describe('servers without data that start ahead of the one that has them', () => {
  it('begin nothing of their own', async () => {
    await using cleanup = new Cleanup();
    const cluster = await Cluster.of(cleanup, 3);
    await cluster.serve(1, 2, 3);
    await cluster.write('/a');
    await cluster.whenEqual(1, 2, 3);
    await cluster.stop(1, 2, 3);
    await Promise.all([cluster.empty(1), cluster.empty(2)]);
    cluster.told.length = 0;
    // They wait for a silent one six times as long, however busy this machine is.
    const timing = { electionTimeoutMs: 2_000 };
    await Promise.all([1, 2].map((id) => cluster.start(id, { timing })));
    await cluster.start(3, { timing });
    await until('they have seen the data', () => [1, 2].every((id) => cluster.told.includes(`${id} begins_nothing`)));
    expect(cluster.told.filter((line) => line.endsWith(' serving'))).toEqual([]);
  });
});

describe('servers that are set up differently', () => {
  it('another cluster that has the address of one server by mistake does not end it', async () => {
    await using cleanup = new Cleanup();
    const [cluster, other] = [await Cluster.of(cleanup, 3), await Cluster.of(cleanup, 3)];
    await cluster.serve(1, 2, 3);
    const members = { ...other.members, 3: cluster.members[3]! };
    const others = await Promise.all([1, 2].map((id) => other.start(id, { members })));
    await Promise.all(others.map((server) => server.ready));
    await until('it was refused', () => cluster.told.includes('3 peer_refused'));
    for (let round = 0; round < 5; round += 1) {
      await cluster.stop(3);
      await cluster.serve(3);
    }
    await cluster.whenEqual(1, 2, 3);
  });

  it('a server with another limit ends, and names both values; those that serve go on', async () => {
    await using cleanup = new Cleanup();
    const cluster = await Cluster.of(cleanup, 3);
    await cluster.serve(1, 2);
    const end = await cluster.endOf(3, { limits: { valueBytesMax: 2_048 } });
    expect(end).toMatchObject({ code: 'CONFIGURATION' });
    expect(String(end)).toMatch(/limits\.valueBytesMax is 2048 on server 3 and 1048576 on server [12]/);
    await cluster.write('/a');
  });

  it('a server that has lost its list of members does not serve alone', async () => {
    await using cleanup = new Cleanup();
    const cluster = await Cluster.of(cleanup, 3);
    await cluster.serve(1, 2, 3);
    await cluster.stop(3);
    const end = await cluster.endOf(3, { members: { 3: cluster.members[3]! } });
    expect(end).toMatchObject({ code: 'CONFIGURATION' });
    expect(String(end)).toMatch(/members 1, 2, 3, and the option members has 3/);
  });

  it.each([
    { first: [3, 4, 5], list: [1, 2, 3, 4, 5], late: 1, other: [1, 2, 3] },
    { first: [1, 2], list: [1, 2, 3], late: 3, other: [1, 2, 3, 4, 5] },
  ])('where $first serve with the list $list, none joins with $other', async ({ first, list, late, other }) => {
    await using cleanup = new Cleanup();
    const cluster = await Cluster.of(cleanup, 5);
    const members = (ids: number[]) => Object.fromEntries(ids.map((id) => [id, cluster.members[id]!]));
    const servers = await Promise.all(first.map((id) => cluster.start(id, { members: members(list) })));
    await Promise.all(servers.map((server) => server.ready));
    const end = await cluster.endOf(late, { members: members(other) });
    expect(end).toMatchObject({ code: 'CONFIGURATION' });
    expect(String(end)).toContain(`server ${late} has the members ${other.join(', ')}`);
    expect(servers.every((server) => server.status().serving)).toBe(true);
  });
});
