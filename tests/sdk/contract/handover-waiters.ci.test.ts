/** The scenes of `handover.ci.test.ts` for the recipes whose waiters do not rely on a lock. */
import { afterAll, it } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { Fixture } from './fixture.ts';
import { checkHandover, type Handover } from './handover-rules.ts';
import { HANDOVER_TABLE } from './handover-table.ts';

const cluster = await Cluster.start(1);
afterAll(() => cluster[Symbol.asyncDispose]());

it.each([
  ['barrier', 'of sessions'],
  ['double-barrier', 'enter'],
  ['double-barrier', 'leave'],
  ['queue', 'put'],
] as const)('%s, %s: the waiter continues only when its watches have caught up', async (name, way) => {
  await using fixture = await Fixture.create(cluster.endpoints);
  const ways = HANDOVER_TABLE[name] as Readonly<Record<string, Handover>>;
  await checkHandover(fixture, ways[way]!, 'waiting receiver', 'data');
});
