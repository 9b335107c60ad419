import { readFile } from 'node:fs/promises';
import { describe, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { expectAccessible, expectNoOverflow, hasChromium, screenshot, useChromium } from './harness.ts';
import {
  append,
  button,
  confirm,
  dialog,
  editor,
  expectText,
  goTo,
  setHidden,
  startConsole,
  treeRow,
  upload,
} from './tree-support.ts';
import { createAll, createChildren } from './znodes.ts';

const config = (timeoutMs: number, ...currencies: string[]): string =>
  `${JSON.stringify({ provider: 'primary', currencies, timeoutMs, retries: { attempts: 3, jitter: true } }, null, 2)}\n`;

describe.skipIf(!hasChromium)("the console's value page", () => {
  const open = useChromium();

  it('the value page reverts a value with five clicks, and restores a deleted znode', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    const path = '/config/payments.json';
    await createAll(client, { [path]: config(6_000, 'EUR'), '/config/banner': 'Free shipping', '/flags/a': 'on' });
    await client.set(path, config(25, 'EUR', 'GBP'));
    const page = await open(baseUrl, '#/tree');
    await treeRow(page, 'config').click();
    await page.getByRole('list', { name: 'Children' }).getByText('Free shipping').waitFor();
    await screenshot(page, 'value-children');
    await treeRow(page, 'payments.json').click();
    await expectText(editor(page), '"timeoutMs": 25');
    await button(page, /^Version 0/).click();
    await expectText(page.getByRole('textbox', { name: 'Diff' }), '6000');
    await expectText(page.getByRole('region', { name: 'History' }), 'The history is complete.');
    await expectAccessible(page);
    await screenshot(page, 'value-history');
    await expectNoOverflow(page, 'value-history');
    await button(page, 'Revert to version 0').click();
    await expectText(dialog(page), `Revert ${path} to version 0`);
    await expectText(dialog(page), `zkl set ${path} --from-zxid 0x`);
    await expectAccessible(page);
    await screenshot(page, 'value-review');
    await expectNoOverflow(page, 'value-review');
    await confirm(page, 'Revert');
    expect((await client.get(path)).text()).toBe(config(6_000, 'EUR'));

    await button(page, 'Delete').click();
    await confirm(page, 'Delete');
    await page.getByText('This znode does not exist').waitFor();
    await page.getByRole('region', { name: 'History' }).getByText('Deleted').waitFor();
    await screenshot(page, 'value-deleted');
    await button(page, /^Version 1/).click();
    await button(page, 'Restore version 1').click();
    await confirm(page, 'Restore');
    expect((await client.get(path)).text()).toBe(config(25, 'EUR', 'GBP'));
  });

  it("the value page says how far back the server's change history goes", async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup, { limits: { historyChangesMax: 100 } });
    await client.create('/a', 'first', { ttlMs: 7_200_000 });
    await createChildren(client, '/other', 200);
    await client.set('/a', 'second');
    const page = await open(baseUrl, '#/tree/a');
    await page.getByText(/keeps the changes since .*\d\d:\d\d:\d\d/).waitFor();
    await page.getByRole('definition').filter({ hasText: '2 h' }).waitFor();
    await button(page, /^Version 0/).click();
    await button(page, 'Revert to version 0').click();
    await confirm(page, 'Revert');
    expect((await client.get('/a')).text()).toBe('first');
  });

  it('the editor changes only the bytes that are typed', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    // Each value gets "X" and a line end at the end of its first line.
    const values = {
      '/crlf': ['a\r\nb\r\n', 'aX\r\n\r\nb\r\n'],
      '/mixed': ['a\r\nb\nc\r\n', 'aX\r\n\r\nb\nc\r\n'],
      '/bom': ['\ufeffa\nb', '\ufeffaX\n\nb'],
      '/controls': ['a\rb\0\u202e\u00a0\u2028e\u0301😀 \t\nc\r', 'a\rb\0\u202e\u00a0\u2028e\u0301😀 \tX\n\nc\r'],
    } as const;
    const page = await open(baseUrl, '#/tree');
    for (const [path, [before, after]] of Object.entries(values)) {
      await client.create(path, before);
      await goTo(page, path);
      await button(page, 'Text').click();
      await editor(page).press('Control+Home');
      await page.keyboard.press('End');
      await page.keyboard.type('X\n');
      await page.keyboard.press('Control+s');
      await confirm(page, 'Save');
      expect(Buffer.from((await client.get(path)).data!)).toEqual(Buffer.from(after));
    }
    await screenshot(page, 'value-controls');

    await client.create('/numbers', '{"id":12345678901234567890,"price":1.10}');
    await goTo(page, '/numbers');
    await button(page, 'Indent').click();
    await button(page, 'Review and save').click();
    await confirm(page, 'Save');
    expect((await client.get('/numbers')).text()).toBe('{\n  "id": 12345678901234567890,\n  "price": 1.10\n}');

    await page.getByText('No unsaved changes').waitFor();
    const layout = async () => [
      (await editor(page).boundingBox())!.y,
      await button(page, 'Review and save').boundingBox(),
    ];
    const before = await layout();
    await append(page, ',');
    await page.getByText('Unsaved draft', { exact: true }).waitFor();
    expect(await layout()).toEqual(before);
    await button(page, 'Review and save').click();
    await confirm(page, 'Save anyway');
  });

  it('the value page uploads and downloads binary data', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    const before = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
    const after = Buffer.from(before).fill(0xff, 40, 44);
    await client.create('/table.bin', before);
    const page = await open(baseUrl, '#/tree/table.bin');
    await expectText(page.getByRole('textbox', { name: 'Bytes' }), '000010  10 11 12');
    expect(await button(page, 'Text').count()).toBe(0);
    const [download] = await Promise.all([page.waitForEvent('download'), button(page, 'Download').click()]);
    expect([download.suggestedFilename(), await readFile(await download.path())]).toEqual(['table.bin', before]);

    await upload(page, after);
    await expectText(dialog(page).getByRole('textbox', { name: 'Diff' }), '27 ff ff ff ff 2c');
    await screenshot(page, 'value-bytes');
    await confirm(page, 'Save');
    expect(Buffer.from((await client.get('/table.bin')).data!)).toEqual(after);
  });

  it('saving overwrites only the value that the diff has shown', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await client.create('/a', 'first');
    const page = await open(baseUrl, '#/tree/a');
    await append(page, ' mine');
    await client.set('/a', 'second');
    await page.getByText('This znode was changed after you started editing').waitFor();
    await screenshot(page, 'value-conflict');
    await button(page, 'Review and save').click();
    await expectText(dialog(page).getByRole('textbox', { name: 'Diff' }), 'second');

    // A hidden page does not poll, so only the server can notice the new mzxid.
    await setHidden(page, true);
    await client.transaction().delete('/a').create('/a').set('/a', 'second').commit();
    await button(dialog(page), 'Overwrite').click();
    await expectText(dialog(page), 'This attempt wrote nothing');
    expect((await client.get('/a')).text()).toBe('second');

    await client.set('/a', 'third');
    await setHidden(page, false);
    await button(dialog(page), 'Update the diff').waitFor();
    expect(await button(dialog(page), 'Overwrite').isDisabled()).toBe(true);
    await expectAccessible(page);
    await screenshot(page, 'value-outdated');
    await button(dialog(page), 'Update the diff').click();
    await expectText(dialog(page).getByRole('textbox', { name: 'Diff' }), 'third');
    await confirm(page, 'Overwrite');
    expect((await client.get('/a')).text()).toBe('first mine');
  });

  it('the value page creates TTL, container and sequential znodes, and sets a quota', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup, { timing: { emptyContainerMs: 100 } });
    await client.create('/app');
    const page = await open(baseUrl, '#/tree/app');
    const startChild = async (name: string): Promise<void> => {
      await goTo(page, '/app');
      await button(page, 'New child').click();
      await page.keyboard.type(`${name}\n`);
    };
    await startChild('..');
    await expectText(dialog(page), 'has the segment ..');
    await button(dialog(page), 'Cancel').click();

    await startChild('job-');
    await page.getByRole('heading', { name: '/app/job-' }).waitFor();
    await append(page, 'payload');
    await button(page, 'Review and save').click();
    await dialog(page).getByLabel('TTL').check();
    await dialog(page).getByLabel('Append a sequence number').check();
    await dialog(page).getByLabel('Time to live').fill('5');
    await expectText(dialog(page), 'Enter a number with a unit');
    await dialog(page).getByLabel('Time to live').fill('1s');
    await expectText(dialog(page), 'zkl create /app/job- payload --sequential --ttl 1s');
    await expectAccessible(page);
    await screenshot(page, 'value-create');
    await confirm(page, 'Create');
    await page.getByRole('heading', { name: '/app/job-0000000000' }).waitFor();
    await expect.poll(() => client.exists('/app/job-0000000000')).toBeUndefined();
    expect((await client.history('/app/job-0000000000')).versions[1]!.text()).toBe('payload');

    await client.put('/worker', 'alive', { ttlMs: 90_000 });
    await goTo(page, '/worker');
    await expectText(page.locator('.facts'), '1 min 30 s');

    await startChild('box');
    await page.getByRole('heading', { name: '/app/box' }).waitFor();
    await button(page, 'Review and save').click();
    await dialog(page).getByLabel('Container').check();
    await confirm(page, 'Create');
    await page.getByRole('definition').filter({ hasText: 'Container' }).waitFor();
    expect((await client.get('/app/box')).data).toBeNull();
    await client.transaction().create('/app/box/a').delete('/app/box/a').commit();
    await expect.poll(() => client.exists('/app/box')).toBeUndefined();
    expect(await page.getByText('unsaved draft').count()).toBe(0);

    await goTo(page, '/app');
    await button(page, 'Quota').click();
    await dialog(page).getByLabel('Znodes, hard limit').fill('1,000');
    await expectText(dialog(page), 'Enter whole numbers');
    await dialog(page).getByLabel('Znodes, hard limit').fill('1000');
    await expectAccessible(page);
    await screenshot(page, 'value-quota');
    await confirm(page, 'Save');
    await page.getByText('1 of 1,000').waitFor();
    expect((await client.quota('/app')).quota).toEqual({ countHard: 1_000 });
  });

  it("the console refuses to delete a lock holder's znode, and deletes its subtree only once it is gone", async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await createAll(client, { '/locks/orders': null });
    const session = await client.session();
    const holder = await session.create('/locks/orders/lock-', null, { mode: 'ephemeralSequential' });
    const page = await open(baseUrl, `#/tree${holder.path}`);
    await button(page, 'Delete').click();
    await expectText(dialog(page), 'The lock /locks/orders is held');
    expect(await button(dialog(page), 'Delete').isDisabled()).toBe(true);
    await expectAccessible(page);
    await screenshot(page, 'value-delete-holder');
    await page.keyboard.press('Escape');

    await goTo(page, '/locks');
    await button(page, 'Delete').click();
    await expectText(dialog(page), 'The lock /locks/orders is held');
    await expectText(dialog(page), '2 at the moment');
    await screenshot(page, 'value-delete-subtree');
    await session.close();
    await dialog(page).getByText('is held').waitFor({ state: 'detached' });
    expect(await button(dialog(page), 'Delete').isDisabled()).toBe(true);
    await dialog(page).getByRole('textbox').fill('locks');
    await confirm(page, 'Delete');
    expect(await client.exists('/locks')).toBeUndefined();
  });

  it('the value page shows markup, control characters and long names as text', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    const name = `<img src=x onerror=alert(1)>'$(id)\u202egpj.${'long'.repeat(41)}`;
    const path = `/${'p'.repeat(200)}/${name}`;
    await createAll(client, { [path]: '<script>alert(1)</script>\u202a\u202e\u001b[31m' });
    const page = await open(baseUrl, `#/tree${path.split('/').map(encodeURIComponent).join('/')}`);
    await expectText(editor(page), '<script>alert(1)</script>\\u{202a}\\u{202e}\\u{1b}[31m');
    await treeRow(page, name.replace('\u202e', '\\u{202e}')).waitFor();
    await screenshot(page, 'value-long-names');
    await expectNoOverflow(page, 'value-long-names');
    await editor(page).fill('plain');
    await button(page, 'Review and save').click();
    await expectText(dialog(page).getByRole('textbox', { name: 'Diff' }), '</script>\\u{202a}\\u{202e}');
    await expectText(dialog(page), `'\\''$(id)'"$(printf '\\342\\200\\256')"'gpj.`);
    await expectNoOverflow(page, 'value-long-review');
    expect(await page.locator('main img, main script').count()).toBe(0);
    expect(await page.locator('body').textContent()).not.toContain('\u202e');
  });
});
