import { createClient } from '@zkl/client-sdk';
import type { Page, Route } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { hashOf, POLICY, startGuarded, tokenOf } from '../auth/support.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';
import { expectAccessible, hasChromium, screenshot, signIn, useChromium } from './harness.ts';
import { append, button, confirm, dialog, editor, expectText, goTo, startConsole } from './tree-support.ts';

async function startTyping(page: Page, text: string): Promise<void> {
  await append(page, text);
}

describe.skipIf(!hasChromium)('a draft in the console', () => {
  const open = useChromium();

  it('an unsaved draft survives navigation, a reload and Discard', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await client.create('/a', 'one\r\n');
    const page = await open(baseUrl, '#/tree/a');
    const prompts: string[] = [];
    page.on('dialog', (prompt) => void (prompts.push(prompt.type()), prompt.accept()));
    await startTyping(page, 'two\n');
    await page.getByRole('link', { name: 'Changes' }).click();
    await page.reload();
    expect(prompts).toEqual(['beforeunload']);
    await page.getByRole('link', { name: 'Tree' }).click();
    await page.getByRole('link', { name: '1 unsaved draft' }).click();
    await page.getByText('Unsaved draft', { exact: true }).waitFor();
    await button(page, 'Discard').click();
    await button(page, 'Undo discard').click();
    await startTyping(page, 'three');
    await button(page, 'Review and save').click();
    await confirm(page, 'Save');
    expect((await client.get('/a')).text()).toBe('one\r\ntwo\r\nthree');
    await page.getByRole('link', { name: '1 unsaved draft' }).waitFor({ state: 'detached' });
  });

  it("an unsaved draft survives the loss of the leader, the quorum and the page's server", async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { console: 'on' });
    const client = cluster.client();
    await client.create('/a', '');
    const leader = await cluster.untilLeader();
    const [own, other] = cluster.ids.filter((id) => id !== leader) as [number, number];
    const page = await open(cluster.url(own), '#/tree/a');
    await startTyping(page, 'a');
    await Promise.all([page.keyboard.type('bcd'), cluster.kill([leader])]);
    await button(page, 'Review and save').click();
    await cluster.untilLeader();
    await confirm(page, 'Save');
    expect((await client.get('/a')).text()).toBe('abcd');

    await cluster.kill([other]);
    await page.getByText('No leader: may be stale').waitFor();
    await append(page, 'e');
    await screenshot(page, 'value-no-quorum');
    await Promise.all([page.keyboard.type('fgh'), cluster.kill([own])]);
    await page.getByText('Disconnected: may be stale').waitFor();
    await page.keyboard.type('i');
    await expectAccessible(page);
    await screenshot(page, 'value-disconnected');
    await button(page, 'Review and save').click();
    await button(dialog(page), 'Save').click();
    await dialog(page)
      .getByText(/Nothing was changed|The outcome is unknown/)
      .waitFor();
    expect(await dialog(page).innerText()).not.toContain('endpoints');
    await page.getByText('this server is unreachable').waitFor();

    await cluster.serve([own, other]);
    await confirm(page, 'Save');
    expect(await client.get('/a').then((node) => [node.text(), node.stat.version])).toEqual(['abcdefghi', 2]);
    await page.getByText('Live ·').waitFor();
  });

  it('a draft is kept while the outcome of its write is unknown, and dropped once the write is seen', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await client.create('/a', 'old');
    const page = await open(baseUrl, '#/tree/a');
    await startTyping(page, ' and new');
    await button(page, 'Review and save').click();
    // The server receives the write. Its response and all later requests are lost.
    let isCut = false;
    await page.route('**/zkl.v1.*/*', async (route: Route) => {
      if (isCut) return route.abort();
      if (!route.request().postDataBuffer()?.includes('old and new')) return route.continue();
      isCut = true;
      void route.fetch().catch(() => undefined);
      await expect.poll(async () => (await client.get('/a')).text()).toBe('old and new');
      return route.abort();
    });
    await button(dialog(page), 'Save').click();
    await expectText(dialog(page), 'The outcome is unknown');
    await screenshot(page, 'value-unknown');
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await dialog(page).waitFor({ state: 'detached' });
    await page.getByRole('link', { name: '1 unsaved draft' }).waitFor({ state: 'detached' });
    expect((await client.get('/a')).stat.version).toBe(1);
  });

  it('an unsaved draft survives a token that stops being valid', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, setPolicy } = await startGuarded(cleanup, { console: 'on' });
    const ops = cleanup.use(createClient({ endpoints: [baseUrl], credentials: { token: tokenOf('ops') } }));
    const page = await open(baseUrl, '#/tree');
    await signIn(page, tokenOf('app'));
    await page.getByRole('heading', { name: '/top/app', exact: true }).waitFor();
    await goTo(page, '/top/app/a');
    await startTyping(page, 'typed');
    await setPolicy(POLICY.replace(hashOf(tokenOf('app')), hashOf('renewed')));
    await signIn(page, 'renewed');
    await dialog(page).waitFor({ state: 'detached' });
    await expectText(editor(page), 'typed');
    await button(page, 'Review and save').click();
    await confirm(page, 'Save');
    expect((await ops.get('/top/app/a')).text()).toBe('typed');
  });
});
