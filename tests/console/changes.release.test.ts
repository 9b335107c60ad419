import type { Client } from '@zkl/client-sdk';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { expectAccessible, expectNoOverflow, hasChromium, screenshot, useChromium } from './harness.js';
import { button, expectText, setHidden, startConsole } from './tree-support.js';
import { createAll, createChildren } from './znodes.js';

const row = (page: Page, text: string) => page.getByRole('row').filter({ hasText: text });

/** Writes until the page shows a change, because its watch starts some time after it has loaded. */
async function untilWatching(page: Page, client: Client, path: string): Promise<void> {
  await expect.poll(async () => (await client.set(path, 'ready'), row(page, path).count())).toBeGreaterThan(0);
}

describe.skipIf(!hasChromium)("the console's changes page", () => {
  const open = useChromium();

  it('the changes page lists changes with their values, and can be paused', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    const long = `/shop/${'long'.repeat(50)}`;
    await createAll(client, { '/shop/stock/sku-1': '52', '/elsewhere': null, [long]: null });
    const page = await open(baseUrl, '#/changes/shop');
    await page.getByText('No changes yet').waitFor();
    await expectAccessible(page);
    await screenshot(page, 'changes-empty');
    await untilWatching(page, client, '/shop');
    await client.set('/elsewhere', 'x');
    await client.set('/shop/stock/sku-1', '31');
    await client.create(`${long}/child`, 'y'.repeat(500));
    await client.create('/shop/stock/<b>\u202e', '<i>\u001b');
    await client.delete('/shop/stock/sku-1');
    await row(page, 'deleted').waitFor();
    const cells = (index: number) => page.getByRole('row').nth(index).getByRole('cell').allTextContents();
    expect((await cells(2)).slice(2)).toEqual(['created', '/shop/stock/<b>\\u{202e}', ' <i>\\u{1b}']);
    expect((await cells(4)).slice(2)).toEqual(['set', '/shop/stock/sku-1', '52 31']);
    expect(await row(page, 'elsewhere').count()).toBe(0);

    await button(page, 'Pause').click();
    await client.create('/shop/while-paused');
    await expectAccessible(page);
    await screenshot(page, 'changes');
    await expectNoOverflow(page, 'changes');
    expect(await row(page, 'while-paused').count()).toBe(0);
    await button(page, 'Resume').click();
    await row(page, 'while-paused').waitFor();

    await expect
      .poll(
        async () => (
          await client.set('/shop/stock', 'x'),
          page.getByRole('region', { name: 'Busiest parents' }).textContent()
        ),
      )
      .toContain('/shop');
    // Each new change moves the rows, so wait for the last one before choosing a link.
    await client.create('/shop/last');
    await row(page, '/shop/last').getByRole('link').focus();
    await page.getByRole('heading', { name: 'Paused.' }).waitFor();
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: '/shop/last', exact: true }).waitFor();
  });

  it('the changes page shows where changes were missed, and reports an invalid path', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup, { limits: { historyChangesMax: 100 } });
    await client.create('/a');
    const page = await open(baseUrl, '#/changes');
    await untilWatching(page, client, '/a');
    await setHidden(page, true);
    await setHidden(page, false);
    await row(page, 'this page was hidden').waitFor();
    await client.create('/b');
    await untilWatching(page, client, '/b');

    // While the page is offline, more changes happen than the change history holds.
    await page.context().setOffline(true);
    await page.evaluate('stop()');
    await createChildren(client, '/burst', 500);
    await page.context().setOffline(false);
    await row(page, 'this page fell behind').waitFor();
    await untilWatching(page, client, '/burst');
    await page.emulateMedia({ colorScheme: 'dark' });
    await screenshot(page, 'changes-gaps');

    await page.getByLabel('Path to watch').fill('/a/..');
    await page.keyboard.press('Enter');
    await expectText(page.getByRole('main'), 'has the segment ..');
  });
});
