import * as currentSdk from '@zkl/client-sdk';
import { sample } from '@zkl/dev-tools/sample';
import { simulate } from '@zkl/testing/simulation';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { isInHistory, PREVIOUS_RELEASE, ReleaseSource } from '../../upgrade/release-source.ts';
import { keepsGuarantee } from './guarantee.ts';
import type { TenantSdk } from './tenant-service.ts';
import { keepsTenantsJobs } from './tenants.ts';

const seeds = sample(100);

describe.skipIf(!isInHistory(PREVIOUS_RELEASE.commit))('the previous release', { timeout: 10_000 * seeds }, () => {
  let source: ReleaseSource;
  let oldSdk: TenantSdk;
  beforeAll(async () => {
    source = await ReleaseSource.of(PREVIOUS_RELEASE.commit);
    oldSdk = (await import(await source.module('client-sdk', ['@zkl/client-sdk']))) as TenantSdk;
  });
  afterAll(() => source.remove());

  test('shares a job with this release', async () => {
    await simulate(keepsGuarantee(undefined, oldSdk), { seeds, ioTimeoutMs: 240_000 });
  });

  test('shares a list with this release', async () => {
    await simulate(keepsTenantsJobs(undefined, [oldSdk, currentSdk]), { seeds, ioTimeoutMs: 240_000 });
  });
});
