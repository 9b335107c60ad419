import type { PGlite } from '@electric-sql/pglite';
import * as sdk from '@zkl/client-sdk';
import type { Simulation } from '@zkl/testing/simulation';
import type { FakeNetwork } from './fake-network.ts';

const entry = new URL('../src/main.ts', import.meta.url);

/** Runs the unchanged src/main.ts as three simulated processes. */
export function startInstances(
  sim: Simulation,
  db: PGlite,
  network: FakeNetwork,
): void {
  async function query(sql: string, values?: unknown[]): Promise<object> {
    const { rows } = await db.query(sql, values);
    return { rows };
  }

  for (const name of ['a', 'b', 'c']) {
    sim.process(
      name,
      (p) => {
        const pool = { query: p.remote(query), on() {}, end() {} };
        const modules = {
          './config.ts': { config: { FEE_CRON: '*/10 * * * * *' } },
          './database.ts': { pool },
          fastify: { fastify: () => network.fastify(`http://${name}`) },
          // Only needed in zkl's repository, where the package is not built.
          '@zkl/client-sdk': sdk,
        };
        return p.run(entry, { modules });
      },
      // An instance exits if it cannot reach the database while it starts.
      { restartOnCrash: true },
    );
  }
}
