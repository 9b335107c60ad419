import { prepareDeploy, scatteredName } from '../fleet/fleet-events.ts';
import { untilDelivered, type Watcher } from '../fleet/fleet.ts';
import { watchInJson, watchInZooKeeper } from './foreign-watchers.ts';
import { fill, type Run, type Scene } from './scene.ts';

const CONCURRENT_SETS = 100;

/** Writes whose events must be delivered. */
export const WATCH_SCENES: Readonly<Record<string, Scene>> = {
  deploy: {
    title: 'instances register at once, each with a mirror of all',
    size: 1_000,
    async play({ client, fleet, size, measure }) {
      const deploy = await prepareDeploy(fleet, client, size);
      await measure(async () => ({ unregistered: await deploy.run(), watchers: deploy.instances }));
      fleet[Symbol.dispose]();
      await client.deleteRecursive('/service');
    },
  },
  sets: {
    title: `mirrors receive ${CONCURRENT_SETS} concurrent sets`,
    size: 3_000,
    async play({ client, fleet, size, isFirst, measure }) {
      if (isFirst) await fill(client, '/tree', 1 + CONCURRENT_SETS);
      const paths = Array.from({ length: CONCURRENT_SETS }, (_, index) => `/tree/${scatteredName(index + 1)}`);
      const watchers = await fleet.mirrors(size, '/tree');
      await measure(async () => {
        await Promise.all(paths.map((path) => client.set(path, 'changed')));
        await untilDelivered(watchers, CONCURRENT_SETS);
        return { watchers };
      });
    },
  },
  'delete-mirror': deleteUnder('one mirror', ({ fleet }) => fleet.mirrors(1, '/tree')),
  'delete-mirrors': deleteUnder('100 mirrors', ({ fleet }) => fleet.mirrors(100, '/tree')),
  'delete-json': deleteUnder('one watch in JSON', async (run) => [await watchInJson(run, '/tree')]),
  'delete-zookeeper': deleteUnder('100 recursive ZooKeeper watches', (run) =>
    Promise.all(Array.from({ length: 100 }, () => watchInZooKeeper(run, '/tree'))),
  ),
  resume: {
    title: 'znodes in a recursive delete, across which a watch resumes',
    size: 90_000,
    async play({ client, fleet, size, measure }) {
      await fill(client, '/tree', size);
      const { zxid } = await client.set('/tree', '');
      await client.deleteRecursive('/tree');
      await measure(async () => {
        const watchers = await fleet.mirrors(1, '/tree', {
          epoch: Number(zxid >> 32n),
          counter: Number(zxid % 2n ** 32n),
        });
        await untilDelivered(watchers, size);
        return { watchers };
      });
    },
  },
};

function deleteUnder(whom: string, watch: (run: Run) => Promise<readonly Watcher[]>): Scene {
  return {
    title: `znodes in one recursive delete under ${whom}`,
    size: 100_000,
    async play(run) {
      await fill(run.client, '/tree', run.size);
      const watchers = await watch(run);
      await run.measure(async () => {
        await run.client.deleteRecursive('/tree');
        await untilDelivered(watchers, run.size);
        return { watchers };
      });
    },
  };
}
