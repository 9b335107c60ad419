import { once } from 'node:events';
import { createClient } from '@zkl/client-sdk';
import type { Locator, Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { hashOf, POLICY, startGuarded, tokenOf } from '../auth/support.ts';
import { Cleanup } from '../support/cleanup.ts';
import { openSession } from './clients.ts';
import { expectAccessible, expectNoOverflow, hasChromium, screenshot, signIn, useChromium } from './harness.ts';
import {
  append,
  button,
  confirm,
  dialog,
  editor,
  expectText,
  goTo,
  row,
  setHidden,
  startConsole,
  treeRow,
  untilWatching,
  upload,
} from './tree-support.ts';
import { createAll, createChildren } from './znodes.ts';

const DESKTOP = { width: 1280, height: 800 };
const PHONE = { width: 390, height: 800 };

/** Whether the first occurrence of `text` is on the screen, and is neither clipped nor covered. */
async function isInView(within: Locator, text: string): Promise<boolean> {
  await using check = await within.page().evaluateHandle<(element: unknown) => boolean>(`(element) => {
    const sought = ${JSON.stringify(text)};
    const walker = document.createTreeWalker(element, NodeFilter.SHOW_TEXT);
    for (let node; (node = walker.nextNode()); ) {
      const start = node.data.indexOf(sought);
      if (start < 0) continue;
      const range = new Range();
      range.setStart(node, start);
      range.setEnd(node, start + sought.length);
      const { left, right, top, bottom } = range.getBoundingClientRect();
      const isHit = (x) => element.getRootNode().elementFromPoint(x, (top + bottom) / 2) === node.parentElement;
      return isHit(left + 1) && isHit(right - 1);
    }
    return false;
  }`);
  return await within.evaluate((element: unknown, run: (element: unknown) => boolean) => run(element), check);
}

const expectInView = (within: Locator, text: string): Promise<void> =>
  expect.poll(() => isInView(within, text), { message: `${text} is in view` }).toBe(true);

async function atBothWidths(page: Page, name: string, check?: () => Promise<void>): Promise<void> {
  for (const size of [PHONE, DESKTOP]) {
    await page.setViewportSize(size);
    await check?.();
    await screenshot(page, `${name}-${size.width}`);
  }
}

/** With `fill`, Chromium would keep the syntax colors in inline styles, which the page forbids. */
async function retype(page: Page, text: string): Promise<void> {
  for (const key of ['Control+a', 'Delete']) await editor(page).press(key);
  await page.keyboard.insertText(text);
}

/** A JSON object of 36 lines, with these values by line number. */
function config(values: Record<number, string> = {}): string {
  const entries = Array.from({ length: 34 }, (_, index) => [`line${index + 2}`, values[index + 2] ?? 'same']);
  return JSON.stringify(Object.fromEntries(entries), null, 2);
}

describe.skipIf(!hasChromium)('what the console says has changed', () => {
  const open = useChromium();

  async function start(cleanup: Cleanup, znodes: Record<string, string | null>, fragment: string) {
    const { baseUrl, client } = await startConsole(cleanup);
    await createAll(client, znodes);
    return { client, page: await open(baseUrl, fragment, { viewport: DESKTOP }) };
  }

  it('a diff opens at its first change, counts the changes, and goes to each', async () => {
    await using cleanup = new Cleanup();
    const { client, page } = await start(cleanup, { '/app': config() }, '#/tree/app');
    const diff = page.getByRole('textbox', { name: 'Diff' });
    await retype(page, config({ 35: 'last' }));
    await button(page, 'Review and save').click();
    await expectInView(diff, 'last');
    await dialog(page).getByText('1 change', { exact: true }).waitFor();
    await confirm(page, 'Cancel');

    await retype(page, config({ 2: 'first' }));
    await client.set('/app', config({ 27: 'your' }));
    await page.getByText('after you started editing').waitFor();
    await button(page, 'Review and save').click();
    await expectInView(diff, 'your');
    await atBothWidths(page, 'diff-overwrite', () => expectInView(diff, 'first'));
    await expectAccessible(page);
    await confirm(page, 'Overwrite');

    // Too few lines lie between these changes to be hidden.
    await client.set('/app', config({ 2: 'first', 8: 'b', 14: 'c', 20: 'd', 26: 'f', 35: 'last' }));
    await expectText(editor(page), '"b"');
    await button(page, /^Version 2/).click();
    await page.getByText('Change 1 of 5').waitFor();
    await atBothWidths(page, 'diff-history');
    expect(await isInView(diff, 'last')).toBe(false);
    for (let clicks = 0; clicks < 4; clicks++) await button(page, 'Next change').click();
    await page.getByText('Change 5 of 5').waitFor();
    await expectInView(diff, 'last');
  });

  it('a row of Changes shows where two values differ', async () => {
    await using cleanup = new Cleanup();
    const cases = [
      ['/jobs/json', '{"name":"shop","timeout":#,"retries":3,"region":"eu-west-1"}', '3000', '5000'],
      ['/jobs/url', 'postgres://db.example:#/shop', '5432', '5433'],
      [`/jobs/${'long-'.repeat(20)}yaml`, 'db:\n  host: a\n#port: 1\n', '', '  '],
    ] as const;
    const { client, page } = await start(cleanup, { '/jobs': null }, '#/changes/jobs');
    await untilWatching(page, client, '/jobs');
    for (const [path, template, ...values] of cases)
      for (const value of values) await client.put(path, template.replace('#', value));
    await atBothWidths(page, 'changes-difference', async () => {
      for (const [path, , before, after] of cases) {
        await expectInView(row(page, path).first().locator('del'), before || 'port');
        await expectInView(row(page, path).first().locator('ins'), after.replaceAll(' ', '·'));
      }
    });
    await expectNoOverflow(page);

    await goTo(page, '/jobs ', 'changes');
    await page.getByText('There is no znode "/jobs "').waitFor();
    await atBothWidths(page, 'changes-no-znode');
  });

  it('broken JSON gets a warning in Upload and Create', async () => {
    await using cleanup = new Cleanup();
    const { page } = await start(cleanup, { '/app': '{"a": 1}' }, '#/tree/app');
    for (const [text, line] of [
      ['{\n  "a": 1\n  "b": 2\n}', 3],
      ['"a": 1}', 1],
    ] as const) {
      await upload(page, Buffer.from(text));
      await expectText(dialog(page), `not valid JSON, in line ${line}`);
      await button(dialog(page), 'Save anyway').waitFor();
      await confirm(page, 'Cancel');
    }
    await goTo(page, '/new');
    await button(page, 'Create').click();
    await editor(page).fill('{"port": 8080,}');
    await button(page, 'Review and save').click();
    await expectText(dialog(page), 'not valid JSON, in line 1');
    await atBothWidths(page, 'create-broken-json');
    await confirm(page, 'Create anyway');
  });

  it("a user's own slow save is no conflict for what they type meanwhile", async () => {
    await using cleanup = new Cleanup();
    const { client, page } = await start(cleanup, { '/a': 'one' }, '#/tree/a');
    await append(page, ' two');
    await button(page, 'Review and save').click();
    const release = new AbortController();
    const released = once(release.signal, 'abort');
    // Only the response is held back, and a hidden page does not poll, so it cannot see the write.
    await page.route(/\/(Transact|Exchange)$/, async (route) => {
      if (!route.request().postDataBuffer()?.includes('one two')) return route.continue();
      const response = await route.fetch();
      await released;
      return route.fulfill({ response });
    });
    await setHidden(page, true);
    await button(dialog(page), 'Save').click();
    await page.keyboard.press('Escape');
    await append(page, ' three');
    release.abort();
    await setHidden(page, false);
    await button(page, /^Version 1 current/).waitFor();
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await button(page, 'Review and save').click();
    await expectText(dialog(page), 'Replaces version 1');
    expect(await page.getByText(/you started editing/).count()).toBe(0);
    await confirm(page, 'Save');
    expect((await client.get('/a')).text()).toBe('one two three');
  });

  it('the history shows a znode that has existed only between two polls', async () => {
    await using cleanup = new Cleanup();
    const { client, page } = await start(cleanup, {}, '#/tree/brief');
    const history = page.getByRole('region', { name: 'History' });
    await history.getByText('The history is complete.').waitFor();
    // The page's periodic refresh of the history is then never due.
    await page.evaluate('performance.now = () => 0');
    await setHidden(page, true);
    const session = await client.session();
    await session.create('/brief', 'value', { mode: 'ephemeral' });
    await session.close();
    await setHidden(page, false);
    await history.getByText('Deleted').waitFor();
    await button(history, /^Version 0/).click();
    await button(page, 'Restore version 0').click();
    await expectText(dialog(page), 'This znode was ephemeral');
    await atBothWidths(page, 'restore-ephemeral');
  });

  it('a deleted subtree lists what it had, also if it was large or was deleted in steps', async () => {
    await using cleanup = new Cleanup();
    const znodes = { '/shop/gone': '', '/shop/name': 'Shop', '/shop/stock/sku-1': '52', '/steps/a': '' };
    const { client, page } = await start(cleanup, znodes, '#/tree/shop');
    await client.delete('/shop/gone');
    await client.deleteRecursive('/shop');
    const names = page.getByRole('list', { name: 'Deleted with it' }).locator('b');
    const earlier = page.getByRole('list', { name: 'Deleted before it' }).locator('b');
    await expect.poll(() => names.allTextContents()).toEqual(['name', 'stock', 'stock/sku-1']);
    expect(await earlier.allTextContents()).toEqual(['gone']);
    await page.getByText(/Deleted\s+\d\d:\d\d:\d\d/).waitFor();
    await atBothWidths(page, 'deleted-subtree');
    await expectAccessible(page);
    await names.last().click();
    await button(page, /^Version 0/).click();
    await button(page, 'Restore version 0').click();
    await confirm(page, 'Restore');
    expect((await client.get('/shop/stock/sku-1')).text()).toBe('52');

    for (const path of ['/steps/a', '/steps']) await client.delete(path);
    await goTo(page, '/steps');
    await expect.poll(() => earlier.allTextContents()).toEqual(['a']);

    await createChildren(client, '/large', 10_500);
    await client.deleteRecursive('/large');
    await goTo(page, '/large');
    await page.getByText(/at least 10,000 znodes.*Only 200 are listed/).waitFor();
    await page.getByText('deleted before it may be missing').waitFor();
  });

  it('a list of deleted znodes gives no exact number if the server has forgotten some', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup, { limits: { historyChangesMax: 100 } });
    const paths = Array.from({ length: 150 }, (_, index) => `/steps/${index}`);
    for (const path of ['/steps', ...paths]) await client.create(path, 'x');
    for (const path of [...paths, '/steps']) await client.delete(path);
    const page = await open(baseUrl, '#/tree/steps');
    await page.getByText(/Deleted before it: at least \d+ znodes/).waitFor();
  });

  it("a session's state and End session are in view on a phone", async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startConsole(cleanup);
    await openSession(cleanup, { endpoints: [baseUrl], name: 'billing-worker-7f9c6d#120' });
    const page = await open(baseUrl, '#/sessions', { viewport: PHONE });
    await atBothWidths(page, 'sessions', () => expectInView(row(page, 'billing'), 'End session'));
  });

  it('the filter says that nothing matches beside an expanded znode, and Enter opens a match', async () => {
    await using cleanup = new Cleanup();
    const { page } = await start(cleanup, { '/orders/order-1': '', '/orders/order-2': '' }, '#/tree/orders/order-1');
    await treeRow(page, 'order-2').waitFor();
    const filter = page.getByLabel('Go to a path, or filter names');
    await filter.fill('nosuchname');
    await page.getByText('No listed name contains this text.').waitFor();
    await atBothWidths(page, 'tree-no-match');
    await filter.fill('order-2 ');
    await filter.press('Enter');
    await page.getByRole('heading', { name: '/orders/order-2', exact: true }).waitFor();
  });

  it('a visitor keeps a draft when signing in, and can continue without a revoked token', async () => {
    await using cleanup = new Cleanup();
    const policy = `${POLICY}  - { to: anyone, path: /top, allow: [read, write] }\n`;
    const { baseUrl, setPolicy } = await startGuarded(cleanup, { console: 'on' }, policy);
    const ops = cleanup.use(createClient({ endpoints: [baseUrl], credentials: { token: tokenOf('ops') } }));
    await ops.create('/top/x', 'stored');
    const page = await open(baseUrl, '#/tree/top/x');
    const questions: string[] = [];
    page.on('dialog', (prompt) => {
      if (prompt.type() === 'confirm') questions.push(prompt.message());
      void prompt.accept();
    });
    const signInAsApp = async (): Promise<void> => {
      await button(page, 'Sign in').click();
      await page.getByLabel('Remember').check();
      await signIn(page, tokenOf('app'));
      await button(page, 'Sign out app').waitFor();
    };
    await append(page, ' draft');
    await signInAsApp();
    await expectText(editor(page), 'stored draft');
    expect(questions).toEqual([]);

    await setPolicy(policy.replace(hashOf(tokenOf('app')), hashOf('renewed')));
    await page.reload();
    await button(page, 'Continue without a token').waitFor();
    await atBothWidths(page, 'sign-in-revoked');
    await button(page, 'Continue without a token').click();
    await page.getByText('No unsaved changes').waitFor();

    await append(page, ' again');
    await setPolicy(policy);
    await signInAsApp();
    await expectText(editor(page), 'stored again');
    expect(questions).toEqual([expect.stringContaining('an earlier draft of /top/x')]);
  });
});
