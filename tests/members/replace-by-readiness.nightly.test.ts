import { createClient, withLock } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { sample } from '@zkl/dev-tools/sample';
import { expect, test } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { freePort, membersOf } from '../support/ports.ts';
import { zklServer, type ServerProcess } from '../support/server-process.ts';
import { until } from '../support/until.ts';
import { Clients } from '../upgrade/clients.ts';
import { PEER_SECRET } from './changing-cluster.ts';
import { leadersList } from './member-list.ts';

const WRITES_PER_SECOND = 100;

interface Machine {
  readonly address: string;
  readonly readyUrl: string;
  readonly server: ServerProcess;
}

async function startMachine(cleanup: Cleanup, address: string, ...flags: string[]): Promise<Machine> {
  const admin = `127.0.0.1:${await freePort()}`;
  const own = ['--advertise', address, '--admin-address', admin, '--data-folder', await temporaryDirectory(cleanup)];
  const server = zklServer(cleanup, ...own, '--peer-secret', PEER_SECRET, ...flags);
  return { address, readyUrl: `http://${admin}/readyz`, server };
}

async function untilReady({ address, readyUrl, server }: Machine): Promise<void> {
  const isReady = async (): Promise<boolean> =>
    (await fetch(readyUrl, { method: 'HEAD' }).catch(() => undefined))?.ok === true;
  await until(`${address} to be ready`, isReady).catch((cause: unknown) => {
    throw new Error(`The server wrote:\n${server.stdout}${server.stderr}`, { cause });
  });
}

test.each([3, 5])(
  'clients notice nothing when all %i servers are replaced by start, /readyz and SIGTERM alone',
  async (size) => {
    await using cleanup = new Cleanup();
    const initial = await membersOf(size);
    const endpoints = Object.values(initial);
    const members = Object.entries(initial).map((member) => member.join('='));
    const machines = await Promise.all(
      endpoints.map((at, index) =>
        startMachine(cleanup, at, '--server-id', `${index + 1}`, '--members', members.join()),
      ),
    );
    for (const machine of machines) await untilReady(machine);

    // One idle client has a stream, and the other works as in a browser.
    const idle = [true, false].map((stream) => cleanup.use(createClient({ endpoints, stream })));
    const locks = await Promise.all(
      idle.map(async (client, at) => new Lock(await client.session(), `/idle-${at}`).acquire()),
    );
    // A third spends the whole replacement in the grace period of its shutdown.
    const [draining, replaced] = [cleanup.use(createClient({ endpoints })), Promise.withResolvers<void>()];
    cleanup.add(() => replaced.resolve());
    const task = withLock(draining, '/task', async ({ signal }) => {
      void draining.close({ graceMs: 3_600_000 });
      await replaced.promise;
      await draining.create('/result', null, { signal });
    });
    await until(() => draining.state === 'closed');
    const clients = await Clients.start({ createClient, Lock }, endpoints, { count: 3, rate: WRITES_PER_SECOND });
    cleanup.add(() => clients.close());

    for (let done = 0; done < sample(size); done++) {
      const join = machines.map(({ address }) => address).join();
      const added = await startMachine(cleanup, `127.0.0.1:${await freePort()}`, '--join', join);
      await untilReady(added);
      const { server } = machines.shift()!;
      machines.push(added);
      server.child.kill('SIGTERM');
      expect(await server.ended).toBe(0);
    }

    replaced.resolve();
    await task;
    const report = await clients.finish();
    expect(report).toMatchObject({ faults: [], resets: 0 });
    expect(report.writes).toBeGreaterThan(WRITES_PER_SECOND);
    expect(locks.map(({ signal }) => signal.aborted)).toEqual([false, false]);
    for (const [at, client] of idle.entries())
      expect((await client.listChildren(`/idle-${at}`)).children).toHaveLength(1);
    const list = await until('all voters to count', async () => {
      const found = await leadersList(idle[0]!);
      return found?.failuresTolerated === (size - 1) / 2 && found;
    });
    expect(list.members.length).toBeLessThanOrEqual(size + 2);
  },
);
