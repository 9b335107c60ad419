import { createClient } from '@zkl/client-sdk';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { NAMES_MAX } from '../../packages/console/src/page/tree/child-name-range.ts';
import { POLICY, startGuarded, tokenOf } from '../auth/support.ts';
import { Cleanup } from '../support/cleanup.ts';
import { expectAccessible, expectNoOverflow, hasChromium, screenshot, signIn, useChromium } from './harness.ts';
import { button, dialog, editor, expectText, goTo, setHidden, startConsole, treeRow } from './tree-support.ts';
import { childName, createAll, createChildren } from './znodes.ts';

const search = (page: Page) => page.getByLabel('Go to a path, or filter names');
const focused = (page: Page) => page.locator(':focus').last();

/** Presses Tab until the focused element has this text or label. */
async function tabTo(page: Page, name: string): Promise<void> {
  for (let presses = 0; presses < 40; presses++) {
    await page.keyboard.press('Tab');
    // The value editor is inside a shadow root, so look for the focused element there too.
    const element = `(document.activeElement.shadowRoot?.activeElement ?? document.activeElement)`;
    const label = await page.evaluate<string>(`${element}.ariaLabel ?? ${element}.textContent`);
    if (label.trim().startsWith(name)) return;
  }
  throw new Error(`Tab does not reach ${name}`);
}

describe.skipIf(!hasChromium)("the console's tree", () => {
  const open = useChromium();

  it('the tree page starts empty, follows changes, and filters names', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    for await (const { path } of client.children('/')) await client.deleteRecursive(path);
    const page = await open(baseUrl, '#/tree');
    await page.getByText('The tree is empty.').waitFor();
    await expectAccessible(page);
    await screenshot(page, 'tree-empty');

    await createAll(client, { '/app/config': 'abc', '/app/workers/one': null, '/other': null });
    await treeRow(page, 'app').click();
    await treeRow(page, 'workers').click();
    await (await client.session()).create('/app/workers/two', 'x', { mode: 'ephemeral' });
    await expect
      .poll(() => page.getByRole('tree').ariaSnapshot())
      .toBe(
        [
          '- tree "Znodes":',
          '  - treeitem "app 2 children" [expanded] [level=1]',
          '  - treeitem "config 3 B" [level=2]',
          '  - treeitem "workers 2 children" [expanded] [level=2] [selected]',
          '  - treeitem "one 0 B" [level=3]',
          '  - treeitem "two 1 B ephemeral" [level=3]',
          '  - treeitem "other 0 B" [level=1]',
        ].join('\n'),
      );
    await expectAccessible(page);
    await search(page).fill('TW');
    await expect
      .poll(() => page.locator('.tree [role=treeitem] .name').allTextContents())
      .toEqual(['app', 'workers', 'two']);
    await search(page).press('Escape');
    await client.deleteRecursive('/app/workers');
    await page.getByText('Live · 3 rows').waitFor();
  });

  it('znodes can be browsed, edited and reverted with the keyboard alone', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await createAll(client, { '/a/x': 'one', '/a/y': 'two' });
    const page = await open(baseUrl, '#/tree');
    const press = async (...keys: string[]): Promise<void> => {
      for (const key of keys) await page.keyboard.press(key);
    };
    await treeRow(page, 'a').waitFor();
    await tabTo(page, 'Znodes');
    await press('ArrowDown', 'ArrowRight');
    await treeRow(page, 'y').waitFor();
    await press('ArrowRight', 'ArrowDown');
    await expectText(editor(page), 'two');
    const active = await page.getByRole('tree').getAttribute('aria-activedescendant');
    expect(await treeRow(page, 'y').getAttribute('id')).toBe(active);
    await screenshot(page, 'tree-keyboard');

    await tabTo(page, 'Value');
    await expect.poll(() => focused(page).getAttribute('aria-label')).toBe('Value');
    await press('End', '!', 'Control+s');
    await dialog(page).waitFor();
    await tabTo(page, 'Save');
    await press('Enter');
    await button(page, /^Version 1/).waitFor();
    expect((await client.get('/a/y')).text()).toBe('two!');

    await tabTo(page, 'Version 0');
    await press('Enter');
    await tabTo(page, 'Revert to version 0');
    await press('Enter');
    await dialog(page).waitFor();
    await tabTo(page, 'Revert');
    await press('Enter');
    await expect.poll(async () => (await client.get('/a/y')).text()).toBe('two');
    await expect.poll(() => page.evaluate('document.activeElement.tagName')).toBe('H1');
  });

  it('the tree page shows part of a very long list of children, and continues from a typed name', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await createChildren(client, '/big', NAMES_MAX + 1_000);
    const page = await open(baseUrl, `#/tree/big/${childName(100)}`);
    await treeRow(page, childName(100)).waitFor();
    await page.getByText('Live · 250,00').waitFor();

    // Rows that appear above must not move the selected row.
    const topOf = async (): Promise<number> => (await treeRow(page, childName(100)).boundingBox())!.y;
    const top = await topOf();
    await createAll(client, { '/big/a': null, '/big/b': null });
    await expect.poll(() => treeRow(page, childName(100)).getAttribute('aria-posinset')).toBe('103');
    expect(await topOf()).toBe(top);
    await expectAccessible(page);

    await page.getByRole('tree').press('End');
    await screenshot(page, 'tree-long');
    await page.keyboard.press('Enter');
    await treeRow(page, childName(NAMES_MAX)).waitFor();
    await page.getByRole('treeitem', { name: 'Back to the first children' }).click();
    await treeRow(page, childName(0)).waitFor();
    await search(page).fill(`/big/${childName(NAMES_MAX + 500)}`);
    await treeRow(page, childName(NAMES_MAX + 500)).waitFor();
    await search(page).press('Enter');
    await page.getByRole('heading', { name: `/big/${childName(NAMES_MAX + 500)}` }).waitFor();
    await screenshot(page, 'tree-continued');
    await expectNoOverflow(page, 'tree-continued');
  });

  it('the tree page has no watch while it is hidden, and polls while it lacks the focus', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    const watches = async (): Promise<number> =>
      Number(/^zkl_watches(?:\{.*\})? (\d+)/m.exec(await (await fetch(`${baseUrl}/metrics`)).text())![1]);
    const page = await open(baseUrl, '#/tree');
    await expect.poll(watches).toBe(1);
    await setHidden(page, true);
    await expect.poll(watches).toBe(0);
    await client.create('/while-hidden');
    await setHidden(page, false);
    await treeRow(page, 'while-hidden').waitFor();

    await expect.poll(watches).toBe(1);
    await page.evaluate(`document.hasFocus = () => false; dispatchEvent(new Event('blur'))`);
    await expect.poll(watches).toBe(0);
    await client.create('/without-focus');
    await treeRow(page, 'without-focus').waitFor();
    await expect.poll(watches).toBe(0);
  });

  it('the tree page shows a caller only its granted subtrees, and offers a reader no writes', async () => {
    await using cleanup = new Cleanup();
    const policy = `${POLICY}  - { to: app, path: /shared/docs, allow: [read] }\n`;
    const { baseUrl, log } = await startGuarded(cleanup, { console: 'on' }, policy);
    const ops = cleanup.use(createClient({ endpoints: [baseUrl], credentials: { token: tokenOf('ops') } }));
    const page = await open(baseUrl, '#/tree');
    await signIn(page, tokenOf('app'));
    await treeRow(page, 'a').waitFor();
    await createAll(ops, { '/shared/docs/readme': 'one', '/shared/secret': 'x' });
    await ops.set('/shared/docs/readme', 'two');
    await treeRow(page, 'readme').click();
    expect(await page.locator('.tree [role=treeitem] .name').allTextContents()).toEqual([
      '/shared/docs',
      'readme',
      '/top/app',
      'a',
    ]);
    await page.getByText('Read-only').waitFor();
    await editor(page).press('x');
    expect(await editor(page).textContent()).toBe('two');
    await expectAccessible(page);
    await screenshot(page, 'tree-grants');
    await button(page, /^Version 0/).click();
    await button(page, 'Close').waitFor();
    expect(await button(page, /Revert|Delete|New child|Quota|Upload/).count()).toBe(0);
    await goTo(page, '/shared/secret');
    await page.getByText('You may not read this path').waitFor();

    await goTo(page, '/', 'changes');
    await page.getByText('at and below /shared/docs, /top/app').waitFor();
    await expect
      .poll(
        async () => (await ops.set('/top/apple', 'x'), await ops.set('/top/app', 'x'), page.getByRole('row').count()),
      )
      .toBeGreaterThan(1);
    expect(await page.getByRole('table').textContent()).not.toContain('apple');
    expect(log.filter((line) => JSON.stringify(line).includes('denied'))).toEqual([]);
  });
});
