import * as currentSdk from '@zkl/client-sdk';
import { sample } from '@zkl/dev-tools/sample';
import { Random } from '@zkl/testing/virtual-time';
import { simulate, type Scenario } from '@zkl/testing/simulation';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { isInHistory, RELEASE_0_12, RELEASE_0_7, RELEASE_0_8, ReleaseSource } from '../../upgrade/release-source.js';
import { keepsGuarantee } from './guarantee.js';
import type { TenantSdk } from './tenant-service.js';
import { EPISODES_0_8, keepsTenantsJobs } from './tenants.js';

const seeds = sample(100);
const sources: ReleaseSource[] = [];
afterAll(() => Promise.all(sources.map((source) => source.remove())));

async function sdkOf(commit: string): Promise<TenantSdk> {
  const source = await ReleaseSource.of(commit);
  sources.push(source);
  return (await import(await source.module('client-sdk', ['@zkl/client-sdk']))) as TenantSdk;
}

describe.skipIf(!isInHistory(RELEASE_0_12.commit))('release 0.12', () => {
  test('shares a job whose runs are cancelled with this release', { timeout: 10_000 * seeds }, async () => {
    await simulate(keepsGuarantee(undefined, await sdkOf(RELEASE_0_12.commit)), { seeds, ioTimeoutMs: 240_000 });
  });
});

describe.skipIf(!isInHistory(RELEASE_0_8.commit))('release 0.8', () => {
  let oldSdk: TenantSdk;
  beforeAll(async () => {
    oldSdk = await sdkOf(RELEASE_0_8.commit);
  });

  test('shares a list with this release', { timeout: 10_000 * seeds }, async () => {
    const scenario: Scenario = (sim) =>
      keepsTenantsJobs([new Random(sim.seed, 11).pick(EPISODES_0_8)], [oldSdk, currentSdk])(sim);
    await simulate(scenario, { seeds, ioTimeoutMs: 240_000 });
  });

  test.for([
    ['shortList', 'a short list has cancelled a run'],
    ['invalidEdit', 'a deploy has stopped a job'],
  ] as const)('fails the episode %s', async ([episode, message]) => {
    const options = { seeds: 20, minimise: false, ioTimeoutMs: 240_000 };
    await expect(simulate(keepsTenantsJobs([episode], [oldSdk]), options)).rejects.toThrow(message);
  });
});

describe.skipIf(!isInHistory(RELEASE_0_7.commit))('release 0.7', () => {
  let oldSdk: TenantSdk;
  beforeAll(async () => {
    oldSdk = await sdkOf(RELEASE_0_7.commit);
  });

  test('shares a job with this release', { timeout: 10_000 * seeds }, async () => {
    await simulate(keepsGuarantee(undefined, oldSdk), { seeds, ioTimeoutMs: 240_000 });
  });

  test.for([
    ['deploy', 'a deploy has restarted a run twice'],
    ['outage', 'a finished run has not succeeded'],
    ['edit', 'an edit has interrupted a run'],
    ['switchOff', 'the records differ from the list'],
    ['clockBehind', /lastSuccessAt has moved back|a time before the job has run/],
  ] as const)('fails the episode %s', async ([episode, message]) => {
    // 0.7 fails every seed in the end, because it deletes no record. Odd ones deploy without edits.
    const failures: unknown[] = [];
    // Fixed seeds, because the search must succeed.
    for (let seed = 1; seed < 40 && !failures.join().match(message); seed += 2)
      failures.push(await simulate(keepsTenantsJobs([episode], [oldSdk]), { seed, minimise: false }).catch(String));
    expect(failures.join()).toMatch(message);
  });
});
