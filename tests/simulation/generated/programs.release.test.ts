import { isDeepStrictEqual } from 'node:util';
import { sample } from '@zkl/dev-tools/sample';
import { simulate } from '@zkl/testing/simulation';
import { expect, test } from 'vitest';
import { endingOf, findBroken, THIS_SDK } from './scenario.js';
import { RELEASE_0_5, RELEASE_0_6, ReleaseSource, type Release } from '../../upgrade/release-source.js';
import { SDK_ENTRIES, SDK_NAMES, type Sdk } from './recipes.js';

const seeds = sample(500);
const timeout = 2_000 * seeds;

/** The seeds that end otherwise than on 0.6. The second test still checks every rule for them. */
const DIFFERENCES: Readonly<Record<number, string>> = {
  323: 'a grant leaves the server just before its kill, so the outage meets a holder instead of a waiter',
  325: 'close() waits for a pending write of a holder, which 0.6 rejects',
  349: 'the jitter of the reconnects saves a session that expires on 0.6',
};

async function withRelease<T>({ commit }: Release, use: (sdk: Sdk) => Promise<T>): Promise<T> {
  const source = await ReleaseSource.of(commit);
  try {
    return await use((await import(await source.module('client-sdk', SDK_ENTRIES, SDK_NAMES))) as Sdk);
  } finally {
    await source.remove();
  }
}

test('generated programs end as on release 0.6', { timeout }, () =>
  withRelease(RELEASE_0_6, async (sdk) => {
    const incomparable = [];
    // Fixed seeds, because each difference needs an explanation.
    for (let seed = 1; seed <= seeds; seed += 1) {
      const [now, before] = [await endingOf(THIS_SDK, seed), await endingOf(sdk, seed)];
      const difference = DIFFERENCES[seed];
      if (difference !== undefined) expect.soft(now.atEnd, `seed ${seed}: ${difference}`).not.toEqual(before.atEnd);
      if (difference !== undefined || isDeepStrictEqual(now.atEnd, before.atEnd)) continue;
      // The releases need different round trips, so a fault can find the program in another state.
      if (!isDeepStrictEqual(now.atFaults, before.atFaults)) incomparable.push(seed);
      else expect.soft(now.atEnd, `seed ${seed}`).toEqual(before.atEnd);
    }
    expect(incomparable.length, `seeds ${incomparable.join(', ')}`).toBeLessThanOrEqual(seeds / 50);
  }),
);

test('generated programs keep every rule, and so each one that release 0.5 kept', { timeout }, async () => {
  const [before, now] = [
    await withRelease(RELEASE_0_5, (sdk) => findBroken(sdk, seeds, simulate)),
    await findBroken(THIS_SDK, seeds, simulate),
  ];
  const regressions = now.filter(({ seed, rule }) => !before.some((old) => old.seed === seed && old.rule === rule));
  expect(regressions, 'rules that release 0.5 kept').toEqual([]);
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
