import { Lock } from '@zkl/client-sdk/recipes/lock';
import { describe, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { openSession } from './clients.ts';
import { hasChromium, screenshot, useChromium } from './harness.ts';

describe.skipIf(!hasChromium)('the console', () => {
  const open = useChromium();

  it('the console shows the cluster, and links from a lock to its holder and its znode', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    const session = await openSession(cleanup, { endpoints: [baseUrl], name: 'billing-1' });
    await new Lock(session, '/locks/invoices').acquire();
    const page = await open(baseUrl);
    await page.getByRole('heading', { name: 'The only server is up.' }).waitFor();
    await screenshot(page, 'one-server');
    await page.getByRole('link', { name: 'Locks' }).click();
    await page.getByRole('link', { name: 'billing-1' }).click();
    await page.getByRole('heading', { name: 'billing-1' }).waitFor();
    await page.getByRole('link', { name: '/locks/invoices/' }).first().click();
    await expect.poll(() => page.title()).toBe('Tree · zkl');
    await page.getByRole('heading', { level: 1 }).waitFor();
  });
});
