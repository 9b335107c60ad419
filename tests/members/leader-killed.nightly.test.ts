/**
 * Kills the leader between the two steps of a change of voters: after it has sent the joint member
 * list to some or all followers, and before it sends the final one.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { compareDigests } from '@zkl/cli/cluster';
import { createClient } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { sample } from '@zkl/dev-tools/sample';
import { expect, test } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { membersOf } from '../support/ports.ts';
import { NODE_ARGS, ServerProcess } from '../support/server-process.ts';
import { eventually, PATIENCE_MS, until } from '../support/until.ts';
import { Clients } from '../upgrade/clients.ts';
import { leadersList, untilMembers } from './member-list.ts';

const KILLS = sample(4);
const SIZE = 5;
const HOOK = new URL('kill-before-list.mjs', import.meta.url).href;

test(
  `the survivors finish a change whose leader is killed after its first step, ${KILLS} times`,
  async () => {
    await using cleanup = new Cleanup();
    const folder = await temporaryDirectory(cleanup);
    const order = join(folder, 'order.json');
    const members = await membersOf(SIZE);
    const endpoints = Object.values(members);
    const servers = new Map<number, ServerProcess>();
    const start = (id: number, state: string): void => {
      const flags = [
        ...[
          '--server-id',
          `${id}`,
          '--members',
          Object.entries(members)
            .map((member) => member.join('='))
            .join(),
        ],
        ...['--data-folder', join(folder, `${id}`), '--initial-cluster-state', state],
        ...['--peer-secret', 'the secret of this test'],
      ];
      const command = [process.execPath, '--import', HOOK, ...NODE_ARGS, ...flags];
      servers.set(id, new ServerProcess(cleanup, command, { KILL_BEFORE_LIST: order }));
    };
    for (let id = 1; id <= SIZE; id++) start(id, 'always');
    const open = () => createClient({ endpoints, timeoutMs: PATIENCE_MS });
    const client = cleanup.use(open());
    await until('feature level 3', async () => (await client.cluster.level()).level >= 3);
    const clients = await Clients.start({ createClient: open, Lock }, endpoints, { count: 2, rate: 100 });
    cleanup.add(() => clients.close());

    let finished = 0;
    let round = 0;
    for (; finished < KILLS; round++) {
      expect(round, `only ${finished} kills came between the two steps`).toBeLessThan(2 * KILLS + 4);
      const { leaderId, epoch } = await untilMembers(client, SIZE);
      const leader = servers.get(leaderId)!;
      const removed = round % 3 === 2 ? (leaderId % SIZE) + 1 : leaderId;
      // Writes 1 to 4 take the joint list to the followers. Write 5 would carry the final list.
      const write = SIZE - (round % 4);
      await writeFile(order, JSON.stringify({ address: members[(removed % SIZE) + 1], write }));
      leader.child.kill('SIGUSR2');
      await leader.event('armed');
      // Only the leader gets the request, so that the client cannot retry it elsewhere.
      const operator = createClient({ endpoints: [members[leaderId]!], discover: false, timeoutMs: PATIENCE_MS });
      const removal = operator.cluster.removeMembers([removed]).catch(() => undefined);
      await eventually('the leader to be killed', leader.ended);
      expect(leader.child.signalCode).toBe('SIGKILL');
      await operator.close();
      await removal;

      const list = await until('a new leader, and no change in progress', async () => {
        const found = await leadersList(client);
        return found !== undefined && found.epoch > epoch && !found.changing && found;
      });
      // A final list from a later epoch shows that the survivors had the joint list, and not the
      // final one. They may also elect a server that lacks the joint list, which undoes the change.
      const isRemoved = !list.members.some(({ serverId }) => serverId === removed);
      if (isRemoved && list.membersZxid >> 32n > epoch) finished++;
      expect(list.members.filter(({ role }) => role === 'voter')).toHaveLength(isRemoved ? SIZE - 1 : SIZE);

      start(leaderId, 'existing');
      if (isRemoved && removed !== leaderId) {
        servers.get(removed)!.child.kill('SIGKILL');
        await servers.get(removed)!.ended;
        start(removed, 'existing');
      }
    }

    await untilMembers(client, SIZE);
    const { faults, resets, writes } = await clients.finish();
    expect({ faults, resets }).toEqual({ faults: [], resets: 0 });
    const digests = await until('digests of one zxid', async () =>
      compareDigests(await Promise.all(endpoints.map((endpoint) => client.cluster.status({ endpoint })))),
    );
    expect(digests.equal).toBe(true);
    process.stdout.write(
      `${round} kills, ${finished} of them proven to be between the steps; ${writes} writes, none lost\n`,
    );
  },
  120_000 + KILLS * 60_000,
);
