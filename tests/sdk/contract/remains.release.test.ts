/** The column of the table that takes too long for `npm test`, and measures the heap. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { it } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { Fixture } from './fixture.ts';
import { WORK_TABLE } from './work-table.ts';

setFlagsFromString('--expose-gc');
globalThis.gc = runInNewContext('gc') as typeof gc;

it.each(Object.entries(WORK_TABLE))('%s leaves nothing behind', async (_, { remains }) => {
  await using cluster = await Cluster.start(1, { timing: { emptyContainerMs: 0 } });
  await using fixture = await Fixture.create(cluster.endpoints);
  await remains(fixture);
});
