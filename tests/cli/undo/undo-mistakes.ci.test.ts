/**
 * After any mistake, `undo` lowers no token or counter, and repeats no acknowledged work. What it
 * does not name is back. With `--by`, what other clients have written stays.
 */
import { createClient } from '@zkl/client-sdk';
import { sample } from '@zkl/dev-tools/sample';
import { seedRange } from '@zkl/dev-tools/seeds';
import { afterAll, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { PATIENCE_MS } from '../../support/until.ts';
import { startSite } from '../transfer/transfer-site.ts';
import { HISTORY_CHANGES, runSeed } from './run-seed.ts';

const SEEDS = sample(21, 21, 500);

const cleanup = new Cleanup();
const site = await startSite(cleanup, { limits: { historyChangesMax: HISTORY_CHANGES } });
const session = cleanup.use(await site.client.session());
const newClient = () => cleanup.use(createClient({ endpoints: [site.endpoint], timeoutMs: PATIENCE_MS }));
const clients = { session, culprit: newClient(), service: newClient() };
afterAll(() => cleanup[Symbol.asyncDispose]());

test.for(seedRange(SEEDS))('undo restores everything, or names it: seed %i', (seed) => runSeed(site, clients, seed));
