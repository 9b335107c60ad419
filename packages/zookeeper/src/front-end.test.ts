import { describe, expect, it } from 'vitest';
import { WORDS } from './four-letter-words.ts';
import type { HostStatus } from './host-interface.ts';
import { MemoryHost, requests as r } from './testing/index.ts';

const STATUS: HostStatus = {
  ...{ version: '0.3.0', serverId: 2, clientPort: 2181, mode: 'leader', followers: 2, syncedFollowers: 1 },
  uptimeMs: 1_500.4,
  ...{ znodes: 7, ephemerals: 3, dataBytes: 900, sessionTimeoutMsMin: 500, sessionTimeoutMsMax: 120_000 },
};

function word(host: MemoryHost, text: string): string {
  const socket = host.openSocket({ isRaw: true });
  socket.receive(Buffer.from(`${text}\n`));
  expect(socket.isDestroyed).toBe(true);
  return Buffer.concat(socket.writes).toString();
}

/** One connection with a watch, a write that took 40 ms, and a write that is outstanding. */
async function busyHost(): Promise<MemoryHost> {
  const host = new MemoryHost();
  host.currentStatus = STATUS;
  const { client } = await host.connect();
  await client.call(r.addWatch('/x'));
  host.commitsAtOnce = false;
  for (const path of ['/a', '/b']) void client.send(r.create(path));
  await host.passTime(40);
  host.commit(1);
  await host.settle();
  return host;
}

describe('four-letter words', () => {
  it('srvr and stat have the lines of ZooKeeper', async () => {
    const host = await busyHost();
    const version = 'Zookeeper version: 3.8.0-zkl-0.3.0, built on 2022-02-25 08:49 UTC\n';
    const rest = 'Latency min/avg/max: 0/20.0000/40\nReceived: 4\nSent: 3\nConnections: 1\nOutstanding: 1\n';
    const end = 'Zxid: 0x100000003\nMode: leader\nNode count: 7\n';
    expect(word(host, 'srvr')).toBe(version + rest + end);
    expect(word(host, 'stat')).toBe(`${version}Clients:\n\n${rest}${end}`);
  });

  it('mntr, conf and envi report the figures of the server', async () => {
    const host = await busyHost();
    expect(word(host, 'mntr').replaceAll('zk_', '').trim().split('\n').slice(1)).toEqual([
      ...['server_state\tleader', 'uptime\t1500', 'avg_latency\t20.0000', 'max_latency\t40', 'min_latency\t0'],
      ...['packets_received\t4', 'packets_sent\t3', 'num_alive_connections\t1', 'outstanding_requests\t1'],
      ...['znode_count\t7', 'watch_count\t1', 'ephemerals_count\t3', 'approximate_data_size\t900'],
      ...['followers\t2', 'synced_followers\t1'],
    ]);
    const timeouts = 'tickTime=250\nminSessionTimeout=500\nmaxSessionTimeout=120000';
    expect(word(host, 'conf')).toBe(`clientPort=2181\n${timeouts}\nserverId=2\n`);
    expect(word(host, 'envi')).toContain('zookeeper.version=3.8.0-zkl-0.3.0');
    host.currentStatus = { ...STATUS, mode: 'follower' };
    expect(word(host, 'mntr')).not.toContain('followers');
  });

  it('need the right observe, except for ruok and isro', () => {
    const host = new MemoryHost();
    expect(WORDS.map((text) => word(host, text))).toEqual([
      ...['imok', 'rw'],
      ...['srvr', 'stat', 'mntr', 'conf', 'envi'].map(
        (text) => `${text} is not executed because it is not in the whitelist.\n`,
      ),
    ]);
  });

  it('do not keep the socket of a client that never closes it', async () => {
    const host = new MemoryHost();
    const socket = host.openSocket({ isRaw: true });
    socket.stopReading();
    socket.receive(Buffer.from('ruok'));
    expect(socket.isDestroyed).toBe(false);
    await host.passTime(1_000, 500);
    expect(socket.isDestroyed).toBe(true);
  });
});

describe('the front end', () => {
  it('counts requests by operation, connections and watches', async () => {
    const host = await busyHost();
    const requests = new Map(Object.entries({ addWatch: 1, create: 2 }));
    expect(host.frontEnd.stats).toEqual({
      requests,
      connections: 1,
      watches: 1,
      oversizedResponses: 0,
      refusedConnects: 0,
    });
  });

  it('closes all connections when the server has no quorum', async () => {
    const host = await busyHost();
    host.isServing = false;
    await host.passTime(50);
    expect(host.frontEnd.stats).toMatchObject({ connections: 0, watches: 0 });
    expect([word(host, 'ruok'), word(host, 'isro')]).toEqual(['imok', 'null']);
    expect(word(host, 'srvr')).toBe('This ZooKeeper instance is not currently serving requests\n');
  });

  it('closes all connections when it stops, and leaves their sessions open', async () => {
    const host = new MemoryHost();
    const { client, connected, link } = await host.connect();
    host.frontEnd.stop();
    expect([client.isClosed, link.isClosed]).toEqual([true, true]);
    expect(host.state.session(connected!.session)).toBeDefined();
    expect((await host.connect()).connected).toBeUndefined();
  });
});
