import { simulate } from '@zkl/testing/simulation';
import { test } from 'vitest';
import { simulateFor, simulateNewSeeds } from '../new-seeds.ts';
import { EPISODES, keepsTenantsJobs } from './tenants.ts';

test("tenants' jobs survive edits, deploys, outages and a wrong clock", async () => {
  await simulateFor(2, keepsTenantsJobs(), { seeds: 10, ioTimeoutMs: 240_000 });
});

test("tenants' jobs survive every kind of episode", async () => {
  await simulateNewSeeds(keepsTenantsJobs(EPISODES), { seeds: 1, ioTimeoutMs: 240_000 });
});

test('a short list cancels no run if its instance is the first to return from an outage', async () => {
  await simulate(keepsTenantsJobs(), { seed: 474, ioTimeoutMs: 240_000 });
});

test('a short list cancels no run if only its session survives an outage', async () => {
  await simulate(keepsTenantsJobs(), { seed: 1_008_658_579, ioTimeoutMs: 240_000 });
});
