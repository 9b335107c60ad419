import { simulate } from '@zkl/testing/simulation';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { isInHistory, RELEASE_0_7, ReleaseSource } from '../../upgrade/release-source.js';
import { keepsGuarantee } from './guarantee.js';
import type { TenantSdk } from './tenant-service.js';
import { keepsTenantsJobs } from './tenants.js';

const seeds = Number(process.env['SCHEDULE_SEEDS'] ?? 100);

test("tenants' jobs survive edits, deploys, outages and a wrong clock", { timeout: 10_000 * seeds }, async () => {
  await simulate(keepsTenantsJobs(), { seeds, ioTimeoutMs: 240_000 });
});

describe.skipIf(!isInHistory(RELEASE_0_7.commit))('release 0.7', () => {
  let source: ReleaseSource;
  let oldSdk: TenantSdk;
  beforeAll(async () => {
    source = await ReleaseSource.of(RELEASE_0_7.commit);
    oldSdk = (await import(await source.module('client-sdk', ['@zkl/client-sdk']))) as TenantSdk;
  });
  afterAll(() => source.remove());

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
    for (let seed = 1; seed < 40 && !failures.join().match(message); seed += 2)
      failures.push(await simulate(keepsTenantsJobs([episode], oldSdk), { seed, minimise: false }).catch(String));
    expect(failures.join()).toMatch(message);
  });
});
