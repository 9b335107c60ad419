import { sample } from '@zkl/dev-tools/sample';
import { afterAll, describe, it } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { Fixture, hasStreams, TRANSPORTS } from './fixture.ts';
import { checkHandover, CONNECTIONS, SCENES } from './handover-rules.ts';
import { HANDOVER_TABLE } from './handover-table.ts';

const cluster = await Cluster.start(1);
afterAll(() => cluster[Symbol.asyncDispose]());

const handovers = Object.entries(HANDOVER_TABLE).flatMap(([name, cell]) =>
  typeof cell === 'string' ? [] : Object.entries(cell).map(([way, handover]) => [name, way, handover] as const),
);

/** One recipe for each way in which a release travels: session, lease and plain write. */
const releases = handovers.filter(
  ([name, way]) => way === 'release' && ['with-lock', 'lease', 'redlock using'].includes(name),
);
const isNightly = sample(0, 0, 1) > 0;

/** With fetch, a client has no connection for data or for sessions that a scene could delay. */
const transports = isNightly ? TRANSPORTS.filter((each) => each !== 'fetch') : (['direct', 'requests'] as const);

describe.each(transports)('%s', (transport) => {
  const rows = isNightly || transport === 'direct' ? handovers : releases;
  for (const [name, way, handover] of rows)
    // Without streams, a receiver does not wait for its watches.
    for (const scene of (handover.scenes ?? SCENES).filter((each) => hasStreams(transport) || each === 'giver'))
      it.concurrent.each(CONNECTIONS)(
        `${name}, ${way}: the ${scene}'s connection for %s is delayed`,
        async (connection) => {
          await using fixture = await Fixture.create(cluster.endpoints, transport);
          await checkHandover(fixture, handover, scene, connection);
        },
      );
});
