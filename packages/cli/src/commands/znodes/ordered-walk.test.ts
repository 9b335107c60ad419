import { setImmediate as nextTurn } from 'node:timers/promises';
import type { ChildrenOptions, Client } from '@zkl/client-sdk';
import { expect, test } from 'vitest';
import { OrderedWalk } from './ordered-walk.ts';

/** A tree at `/r` with this many children on each level. It answers once a turn. */
function treeOf(widths: readonly number[], failsOnce = new Set<string>()) {
  const counts = { requests: 0, roundTrips: 0, inFlightMax: 0 };
  let inFlight = 0;
  let answered: Promise<void> | undefined;
  const widthOf = (path: string): number => widths[path.split('/').length - 2] ?? 0;
  const childrenOf = (path: string) =>
    Array.from({ length: widthOf(path) }, (_, i) => ({
      name: `${i}`,
      path: `${path}/${i}`,
      stat: { numChildren: widthOf(`${path}/${i}`) },
    }));
  const listChildren = async (path: string, { startAfter = '-1', pageSize = 1_000 }: ChildrenOptions) => {
    counts.requests += 1;
    counts.inFlightMax = Math.max(counts.inFlightMax, (inFlight += 1));
    await (answered ??= nextTurn().then(() => {
      [answered, inFlight] = [undefined, 0];
      counts.roundTrips += 1;
    }));
    if (failsOnce.delete(path)) throw new Error('timed out');
    const rest = childrenOf(path).slice(Number(startAfter) + 1);
    return { children: rest.slice(0, pageSize), more: rest.length > pageSize, zxid: 1n };
  };
  const below = (path: string): string[] => childrenOf(path).flatMap((child) => [child.path, ...below(child.path)]);
  return { client: { listChildren } as unknown as Client, counts, paths: below('/r') };
}

async function descend(walk: OrderedWalk, path: string): Promise<string[]> {
  const paths = [];
  for await (const { children } of walk.pages(path))
    for (const child of children)
      paths.push(child.path, ...(child.stat!.numChildren > 0 ? await descend(walk, child.path) : []));
  return paths;
}

test('100 parents take a few round trips, and each is listed once', async () => {
  const { client, counts, paths } = treeOf([100, 10]);
  expect(await descend(new OrderedWalk(client, () => ({})), '/r')).toEqual(paths);
  expect(counts).toEqual({ requests: 101, roundTrips: 5, inFlightMax: 32 });
});

test('the order holds across pages, and a request that failed ahead of its turn is repeated', async () => {
  const { client, paths } = treeOf([5, 5, 5], new Set(['/r/1', '/r/3/4']));
  expect(await descend(new OrderedWalk(client, () => ({ pageSize: 2 })), '/r')).toEqual(paths);
});

test('a deep tree has a limited number of pages ahead, and a last level has none', async () => {
  const requests: string[] = [];
  const listChildren = (path: string) => {
    requests.push(path);
    const children = Array.from({ length: 50 }, (_, i) => ({ path: `${path}/${i}`, stat: { numChildren: 50 } }));
    return Promise.resolve({ children });
  };
  const walk = new OrderedWalk({ listChildren } as unknown as Client, () => ({}));
  await walk.pages('/last', false).next();
  expect(requests.splice(0)).toEqual(['/last']);
  for (let depth = 0; depth < 10; depth++) await walk.pages(`/r${'/0'.repeat(depth)}`).next();
  expect(requests).toHaveLength(10 + 128);
});
