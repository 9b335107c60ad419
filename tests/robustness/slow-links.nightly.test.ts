import { createClient } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { firstSeed } from '@zkl/dev-tools/seeds';
import { expect, onTestFinished, test } from 'vitest';
import { abandonHandles } from '../support/cleanup.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { countEvents } from './faults/server-events.ts';
import { equalDigests, startTrialCluster } from './faults/trial-cluster.ts';

const MIB = 1024 * 1024;
const VALUE = new Uint8Array(MIB);
const SHORT_LOG = [
  ...['--limits-snapshot-every-bytes', String(MIB)],
  ...['--limits-log-segment-bytes', String(MIB)],
  ...['--limits-log-retained-bytes', '0'],
];

test.for([
  { roundTripMs: 30, from: 'the log' },
  { roundTripMs: 80, from: 'the log' },
  { roundTripMs: 150, from: 'the log' },
  { roundTripMs: 150, from: 'a snapshot' },
])(
  'at 5 Mbit/s and $roundTripMs ms, writes of 1 MiB and a catch-up from $from keep the leader and all locks',
  { timeout: 3 * PATIENCE_MS },
  async ({ roundTripMs, from }) => {
    const isSnapshot = from === 'a snapshot';
    const servers = await startTrialCluster({
      size: 3,
      network: { seed: firstSeed() },
      serverArgs: isSnapshot ? SHORT_LOG : [],
    });
    const { cluster } = servers;
    const network = servers.network!;
    const clients = network.endpoints.map((endpoint) =>
      createClient({ endpoints: [endpoint], discover: false, timeoutMs: PATIENCE_MS }),
    );
    onTestFinished(async ({ task }) => {
      for (const client of clients) abandonHandles(client);
      await Promise.all(clients.map((client) => client.close()));
      await servers.end({ keep: task.result?.state === 'fail' });
    });
    const leader = cluster.member((await cluster.leader()).id);
    const away = cluster.member((leader.id % 3) + 1);
    const staying = clients.filter((_, index) => index + 1 !== away.id);
    const locks = await Promise.all(
      staying.map(async (client, index) => new Lock(await client.session(), `/lock-${index}`).acquire()),
    );
    const elections = await countEvents(leader.logFile, 'looking');
    network.everywhere({ delayMs: roundTripMs / 2, mbitPerSecond: 5 }, network.networkNodes);

    await Promise.all(clients.flatMap((client) => [client.put('/large', VALUE), client.put('/large', VALUE)]));
    await cluster.kill(away.id);
    await Promise.all(
      staying.flatMap((client, index) => [1, 2, 3].map((key) => client.put(`/large-${index}-${key}`, VALUE))),
    );
    const [{ zxid }] = await Promise.all([staying[0]!.put('/large', VALUE), cluster.restart(away.id)]);
    await equalDigests(cluster, Number(zxid));

    expect(await countEvents(leader.logFile, 'looking')).toBe(elections);
    expect(locks.map(({ signal }) => signal.aborted)).toEqual([false, false]);
    expect(await countEvents(away.logFile, 'snapshot_receiving')).toBe(isSnapshot ? 1 : 0);
  },
);
