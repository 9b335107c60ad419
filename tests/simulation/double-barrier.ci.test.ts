import { setTimeout as sleep } from 'node:timers/promises';
import { DoubleBarrier } from '@zkl/client-sdk';
import { simulate } from '@zkl/testing/simulation';
import { expect, test } from 'vitest';
import { repeat, survive } from './support.ts';

const NAMES = ['a', 'b', 'c', 'd'];

test('a double barrier keeps its rounds through crashes, expired sessions and failovers', async () => {
  await simulate(
    async (sim) => {
      const problems: string[] = [];
      const nameOf = new Map<bigint, string>();

      const entries = new Map<string, { readonly name: string; readonly czxid: bigint }>();
      /** The processes that have had an entry since the previous round ended. */
      let arrived = new Set<string>();
      let [rounds, left] = [0, 0];

      const watch = sim.cluster.client().watch('/round', { scope: 'subtree', stat: true });
      await watch.ready();
      void watch.forEach((event) => {
        if (event.type === 'reset') return void problems.push('changes were missed');
        const { type, path, stat } = event;
        if (path.startsWith('/round/members/') && type !== 'set') {
          const name = nameOf.get(stat!.ephemeralOwner)!;
          if (type === 'deleted') return void entries.delete(path);
          entries.set(path, { name, czxid: stat!.czxid });
          arrived.add(name);
        } else if (path === '/round/open' && type === 'created') {
          if (arrived.size < NAMES.length) problems.push(`it opened for ${[...arrived].join()}`);
          rounds += 1;
        } else if (path === '/round/open' && type === 'deleted') {
          if (entries.values().some(({ czxid }) => czxid < stat!.mzxid)) problems.push('it ended during the work');
          arrived = new Set(entries.values().map(({ name }) => name));
        }
      });

      for (const name of NAMES)
        sim.process(name, (p) => {
          const client = p.client({ logger: false });
          const participate = async (): Promise<void> => {
            await using session = await client.session();
            nameOf.set(session.id, name);
            const barrier = new DoubleBarrier(session, '/round', NAMES.length);
            while (!p.signal.aborted) {
              await barrier.enter();
              await sleep(Math.random() * 2_000);
              await barrier.leave();
              left += 1;
              // The others wait at the barrier meanwhile, where faults leave dead entries.
              await sleep(Math.random() < 0.2 ? 6_000 : 0);
            }
          };
          return repeat(p, participate, 100);
        });
      await survive(sim, () => Math.min(rounds, left), 20_000);
      expect(problems).toEqual([]);
    },
    { seeds: 6, ioTimeoutMs: 240_000 },
  );
});
