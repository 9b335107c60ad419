import { afterAll, describe, it } from 'vitest';
import { Cluster } from '../../support/cluster.js';
import { Fixture } from './fixture.js';
import { checkHandover, CONNECTIONS, SCENES } from './handover-rules.js';
import { HANDOVER_TABLE } from './handover-table.js';

const cluster = await Cluster.start(1);
afterAll(() => cluster[Symbol.asyncDispose]());

const handovers = Object.entries(HANDOVER_TABLE).flatMap(([name, cell]) =>
  typeof cell === 'string' ? [] : Object.entries(cell).map(([way, handover]) => [name, way, handover] as const),
);

/** Without streams, one recipe for each transport of a release: session, lease and plain write. */
const unary = handovers.filter(
  ([name, way]) => way === 'release' && ['with-lock', 'lease', 'redlock using'].includes(name),
);

describe.each([
  ...handovers.map(([name, way, handover]) => [name, way, handover, {}] as const),
  ...unary.map(
    ([name, way, handover]) =>
      [name, `${way} without streams`, { ...handover, scenes: ['giver'] }, { stream: false }] as const,
  ),
])('%s, %s', (_name, _way, handover, options) => {
  for (const scene of handover.scenes ?? SCENES)
    it.concurrent.each(CONNECTIONS)(`the ${scene}'s connection for %s is delayed`, async (connection) => {
      await using fixture = await Fixture.create(cluster.endpoints);
      await checkHandover(fixture, handover, scene, connection, options);
    });
});
