import pLimit from 'p-limit';
import { fill, type Scene } from './scene.ts';

const SUBTREE_ZNODES = 1_000;

/** Writes that nobody watches. */
export const WRITE_SCENES: Readonly<Record<string, Scene>> = {
  delete: deleteOf('znodes in one recursive delete', 32),
  'delete-large': deleteOf('znodes of 10 kB in one recursive delete', 10_000),
  deletes: {
    title: 'znodes in concurrent recursive deletes of 1,000 each',
    size: 1_000_000,
    async play({ client, size, measure }) {
      const paths = Array.from({ length: Math.ceil(size / SUBTREE_ZNODES) }, (_, index) => `/tree/${index}`);
      await pLimit(3).map(paths, (path) => fill(client, path, SUBTREE_ZNODES));
      await measure(async () => void (await Promise.all(paths.map((path) => client.deleteRecursive(path)))));
    },
  },
  rollback: {
    title: 'znodes in a recursive delete that is rolled back',
    size: 90_000,
    async play({ client, size, isFirst, measure }) {
      if (isFirst) await fill(client, '/tree', size);
      await measure(async () => {
        const result = await client.transaction().deleteRecursive('/tree').check('/missing').run();
        if (result.committed) throw new Error('the transaction was not rolled back');
      });
    },
  },
  quota: {
    title: 'znodes get a quota',
    size: 1_000_000,
    async play({ client, size, isFirst, measure }) {
      if (isFirst) await fill(client, '/tree', size);
      else await client.setQuota('/tree', null);
      await measure(async () => void (await client.setQuota('/tree', { countSoft: 2 * size })));
    },
  },
};

function deleteOf(title: string, valueBytes: number): Scene {
  return {
    title,
    size: 100_000,
    async play({ client, size, measure }) {
      await fill(client, '/tree', size, { valueBytes });
      await measure(async () => void (await client.deleteRecursive('/tree')));
    },
  };
}
