import { restoreServer } from '@zkl/server';
import { describe, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { expectAccessible, expectNoOverflow, hasChromium, screenshot, useChromium } from './harness.ts';
import { button, expectText, row, setHidden, startConsole, treeRow, untilWatching } from './tree-support.ts';
import { createAll, createChildren } from './znodes.ts';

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

  it('the changes page lists what happened while its tab was hidden, each change once', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await client.create('/a');
    const page = await open(baseUrl, '#/changes');
    await untilWatching(page, client, '/a');
    await client.create('/n0');
    await row(page, '/n0').waitFor();
    await setHidden(page, true);
    for (const path of ['/n1', '/n2', '/n3', '/n4', '/n5']) await client.create(path);
    await setHidden(page, false);
    await row(page, '/n5').waitFor();
    expect(await row(page, '/n').getByRole('link').allTextContents()).toEqual([
      '/n5',
      '/n4',
      '/n3',
      '/n2',
      '/n1',
      '/n0',
    ]);
    expect(await row(page, 'missing').count()).toBe(0);
  });

  it('the changes page keeps its rows when values are shown, and on the way back from another view', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await client.create('/a');
    const page = await open(baseUrl, '#/changes');
    await untilWatching(page, client, '/a');
    await client.create('/first', 'one');
    await row(page, '/first').waitFor();
    await page.getByLabel('Show values').check();
    await page.getByRole('columnheader', { name: 'Value' }).waitFor();
    await client.create('/second', 'two');
    await expectText(row(page, '/second'), 'two');
    await expectText(row(page, '/first'), 'not loaded');

    await row(page, '/first').getByRole('link').click();
    await page.getByRole('heading', { name: '/first', exact: true }).waitFor();
    await client.create('/third', 'three');
    await page.goBack();
    await expectText(row(page, '/third'), 'three');
    await page.getByLabel('Path to watch').fill('/a');
    await page.keyboard.press('Enter');
    await page.getByText('No changes yet').waitFor();
    await page.goBack();
    await row(page, '/third').waitFor();
    expect(await row(page, /first|second|third/).count()).toBe(3);
    await screenshot(page, 'changes-kept');
    await expectNoOverflow(page, 'changes-kept');
  });

  it('the changes page reports a restore that happened while it was not shown, and follows it', async () => {
    await using cleanup = new Cleanup();
    const dataFolder = await temporaryDirectory(cleanup);
    const { baseUrl, client, server } = await startConsole(cleanup, { dataFolder });
    await client.create('/a');
    const page = await open(baseUrl, '#/changes');
    await untilWatching(page, client, '/a');
    await page.getByRole('link', { name: 'Tree' }).click();
    await treeRow(page, 'a').waitFor();
    const { port } = server.address;
    await server.stop();
    await restoreServer({ from: dataFolder, dataFolder, port, wait: false });
    const next = await startConsole(cleanup, { dataFolder, port });
    await next.client.create('/new');
    await treeRow(page, 'new').waitFor();
    await page.goBack();
    await row(page, 'data was replaced').waitFor();
    await untilWatching(page, next.client, '/new');
  });

  it('the page reports a cluster that has started empty, and shows it after a reload', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client, server } = await startConsole(cleanup);
    await client.create('/a');
    for (let count = 0; count < 200; count++) await client.set('/a', 'old');
    const page = await open(baseUrl, '#/changes');
    await untilWatching(page, client, '/a');
    await page.getByRole('link', { name: 'Tree' }).click();
    await treeRow(page, 'a').waitFor();
    const { port } = server.address;
    await server.stop({ graceful: false });
    const next = await startConsole(cleanup, { port });
    await next.client.create('/new');
    await page.getByText('has started without its data').first().waitFor();
    await page.reload();
    await treeRow(page, 'new').waitFor();
    await page.goBack();
    await untilWatching(page, next.client, '/new');
  });

  it('the changes page shows where changes were missed, and reports an invalid path', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup, { limits: { historyChangesMax: 100 } });
    await client.create('/a');
    const page = await open(baseUrl, '#/changes');
    await untilWatching(page, client, '/a');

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
