/** What is left of each recipe's znodes, and of a user's values among them, an hour later. */
import { posix } from 'node:path';
import type { Client } from '@zkl/client-sdk';
import { startTestCluster, type TestCluster } from '@zkl/testing';
// The import installs the virtual clock.
import '@zkl/testing/simulation';
import { beforeAll, describe, expect, it } from 'vitest';
import { ancestorsOf } from '../../../packages/client-sdk/src/recipes/internal/ownership/own-znode.ts';
import { withVirtualClock } from './virtual-time.ts';
import { PATH, VALUES_TABLE } from './values-table.ts';

/** The claims of node-cron last an hour, and their ancestors are then deleted one by one. */
const IDLE_MS = 75 * 60_000;
/** Few ticks, because they are all the work of the idle hour. */
const TIMING = { tickMs: 1_000, heartbeatMs: 2_000, electionTimeoutMs: 6_000, emptyContainerMs: 120_000 };

const CASES = Object.entries(VALUES_TABLE)
  .flatMap(([name, row]) => {
    if (typeof row === 'string') return [];
    const { path = PATH } = row;
    const places = { 'no value': undefined, at: path, above: posix.dirname(path), below: `${path}/note` };
    return Object.entries(places).map(([place, valuePath]) => ({ ...row, name, place, valuePath }));
  })
  .filter(({ valuePath }) => valuePath !== '/')
  .map((each, index) => ({ ...each, chroot: `/${index}` }));

async function readTree(client: Client, path: string, tree: Map<string, string>): Promise<void> {
  tree.set(path, (await client.get(path)).text());
  for await (const { name } of client.children(path)) await readTree(client, posix.join(path, name), tree);
}

async function electAndRestart(cluster: TestCluster): Promise<void> {
  const { id } = await cluster.killLeader();
  await cluster.leader(id);
  for (const server of cluster.servers) if (server.id !== id) await server.kill();
  await Promise.all(cluster.servers.map((server) => server.start()));
  await cluster.whenServing();
}

describe('an hour later, with an election and a restart before and after the write', () => {
  const tree = new Map<string, string>();

  beforeAll(async () => {
    await withVirtualClock(async (sleep) => {
      const cluster = await startTestCluster({ servers: 3, server: { metrics: false, timing: TIMING } });
      const user = cluster.client({ timeoutMs: 60_000, logger: false });
      await Promise.all(
        CASES.map(async ({ use, chroot }) => {
          await user.create(chroot);
          await using client = cluster.client({ chroot, sessionTimeoutMs: 60_000 });
          await use(client);
        }),
      );
      await electAndRestart(cluster);
      for (const { chroot, path = PATH, valuePath } of CASES) {
        // A put that had to create the path would prove nothing.
        await user.get(chroot + path);
        if (valuePath !== undefined) await user.put(chroot + valuePath, 'mine');
      }
      await electAndRestart(cluster);
      await sleep(IDLE_MS);
      await readTree(user, '/', tree);
    });
  });

  it.each(CASES)('$name, $place', ({ chroot, valuePath, remains = [] }) => {
    const left = [...tree.keys()].filter((path) => path.startsWith(`${chroot}/`));
    const kept = valuePath === undefined ? [] : [...ancestorsOf(valuePath), valuePath];
    expect(new Set(left.map((path) => path.slice(chroot.length)))).toEqual(new Set([...remains, ...kept]));
    if (valuePath !== undefined) expect(tree.get(chroot + valuePath)).toBe('mine');
  });
});
