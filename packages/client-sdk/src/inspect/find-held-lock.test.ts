import { expect, test } from 'vitest';
import type { Client } from '../client/api/client.ts';
import { findRedlockParents } from './find-held-lock.ts';

test('the search lists each level at once, and 32 znodes at most', async () => {
  const levels: string[][] = [];
  let level: string[] | undefined;
  const listChildren = async (path: string) => {
    if (level === undefined) levels.push((level = []));
    level.push(path);
    await Promise.resolve();
    level = undefined;
    return { children: Array.from({ length: 10 }, (_, i) => ({ path: `${path}/${i}`, stat: { numChildren: 10 } })) };
  };
  await findRedlockParents({ listChildren } as unknown as Client, ['/r'], undefined);
  expect(levels.map((paths) => [paths.length, paths.at(-1)])).toEqual([
    [1, '/r'],
    [10, '/r/9'],
    [21, '/r/2/0'],
  ]);
});
