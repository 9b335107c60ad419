import { expect, test } from 'vitest';
import { findBroken, THIS_SDK } from './scenario.js';
import { RELEASE_0_5, ReleaseSource, type Release } from '../../upgrade/release-source.js';
import { SDK_ENTRIES, type Sdk } from './recipes.js';

const seeds = Number(process.env['PROGRAM_SEEDS'] ?? 500);
const timeout = 2_000 * seeds;

async function findBrokenIn({ commit }: Release, count: number) {
  const source = await ReleaseSource.of(commit);
  try {
    return await findBroken((await import(await source.module('client-sdk', SDK_ENTRIES))) as Sdk, count);
  } finally {
    await source.remove();
  }
}

test('generated programs keep every rule, and so each one that the previous release kept', { timeout }, async () => {
  const [before, now] = [await findBrokenIn(RELEASE_0_5, seeds), await findBroken(THIS_SDK, seeds)];
  const regressions = now.filter(({ seed, rule }) => !before.some((old) => old.seed === seed && old.rule === rule));
  expect(regressions, 'rules that the previous release kept').toEqual([]);
  expect(now).toEqual([]);
  // The known faults of that release show that the programs reach them.
  expect(before.map(({ rule }) => rule)).toEqual(
    expect.arrayContaining([
      'finished work fails',
      'a running function is refused',
      'unfinished work succeeds',
      'a healthy instance is not listed',
    ]),
  );
});
