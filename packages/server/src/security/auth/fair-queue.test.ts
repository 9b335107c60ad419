import { expect, it } from 'vitest';
import { FairQueue } from './fair-queue.ts';

it('serves a quiet address after one job of each flood, and bounds the floods', async () => {
  const queue = new FairQueue();
  let turn = 0;
  const job = () => Promise.resolve(++turn);
  const floods = [...'abcde'].flatMap((address) =>
    Array.from({ length: 3_000 }, () => queue.add(address, job) ?? []).flat(),
  );
  expect(floods).toHaveLength(2_049);
  expect(await queue.add('quiet', job)).toBe(6);
  await Promise.all(floods);
  await expect(queue.add('a', () => Promise.reject(new Error('broken')))).rejects.toThrow('broken');
  expect(await queue.add('a', job)).toBe(2_051);
});

it('bounds the jobs of many quiet addresses', async () => {
  const queue = new FairQueue();
  const jobs = Array.from({ length: 4_100 }, (_, at) => queue.add(`${at}`, () => Promise.resolve()) ?? []).flat();
  expect(await Promise.all(jobs)).toHaveLength(4_096);
});
