// What a page states must still hold after its source has changed.
import { once } from 'node:events';
import { createClient, schedule, Schedules } from '@zkl/client-sdk';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { ChangingCluster } from '../members/changing-cluster.ts';
import { Cleanup } from '../support/cleanup.ts';
import { planCluster, startCluster, type TestServerOptions } from '../support/cluster.ts';
import { RARELY } from '../support/stored-job.ts';
import { until } from '../support/until.ts';
import { openSession } from './clients.ts';
import { expectAccessible, expectNoOverflow, hasChromium, screenshot, useChromium } from './harness.ts';
import { button, confirm, dialog, startConsole, treeRow } from './tree-support.ts';
import { childName, createChildren } from './znodes.ts';

/** A busy machine must not cause an election of its own. */
const CALM = { console: 'on', timing: { heartbeatMs: 500, electionTimeoutMs: 5_000 } } as const;
const LAPTOP = { viewport: { width: 1280, height: 800 } };

const event = (page: Page, text: string | RegExp) => page.locator('.events li').filter({ hasText: text });

async function look(page: Page, name: string): Promise<void> {
  await screenshot(page, name);
  await page.setViewportSize({ width: 390, height: 800 });
  await screenshot(page, `${name}-phone`);
  await expectNoOverflow(page);
  await page.setViewportSize(LAPTOP.viewport);
}

describe.skipIf(!hasChromium)('the console', () => {
  const open = useChromium();

  it('names a transfer as the reason of an election, and keeps the entry when that leader stops', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, CALM);
    const first = await cluster.untilLeader();
    const next = (first % 3) + 1;
    const page = await open(cluster.url(first), '', LAPTOP);
    await button(page, `Make leader: server ${next}`).click();
    await confirm(page, 'Transfer leadership');
    const transfer = event(page, /Epoch 2,/);
    const text = await transfer.textContent();
    expect(text).toMatch(new RegExp(`^Server ${next} became the leader.* after a leadership transfer$`));

    await cluster.untilUp();
    await cluster.stop([next]);
    await event(page, /Epoch 3, after the leader shut down/).waitFor();
    expect(await transfer.textContent()).toBe(text);
    await page.reload();
    await transfer.getByText('after a leadership transfer').scrollIntoViewIfNeeded();
    await look(page, 'events');
  });

  it('lists the removal of the leader on each server', async () => {
    await using cleanup = new Cleanup();
    const changing = await ChangingCluster.start(cleanup, 3, CALM);
    const { cluster } = changing;
    const removed = await cluster.untilLeader();
    const others = cluster.ids.filter((id) => id !== removed);
    const own = await open(cluster.url(removed), '', LAPTOP);
    await button(own, `Remove server ${removed}`).click();
    await confirm(own, 'Remove server');
    await changing.untilMembers(others);
    for (const id of others) {
      const page = await open(cluster.url(id), '', LAPTOP);
      await event(page, `Server ${removed} was removed`).waitFor();
      await event(page, 'after a leadership transfer').waitFor();
      await page.close();
    }
    await event(own, `Server ${removed} was removed`).waitFor();
    await screenshot(own, 'removed-own');
  });

  it('says that replicas differ', async () => {
    await using cleanup = new Cleanup();
    const cluster = await planCluster(cleanup, 3, CALM);
    const faulty: TestServerOptions['dependencies'] = {
      aroundState: (machine) => ({
        snapshot: () => machine.snapshot(),
        restore: (chunks) => machine.restore(chunks),
        apply: (block, resultsWanted) => {
          const payload = Buffer.from(block.payload);
          if (payload.includes('right')) payload.write('wrong', payload.indexOf('right'));
          return machine.apply({ ...block, payload }, resultsWanted);
        },
      }),
    };
    await cluster.start(2, { dependencies: faulty });
    await cluster.serve([1, 3]);
    await cluster.untilUp();
    const page = await open(cluster.url(1), '', LAPTOP);
    await page.getByText('3 replicas agree at zxid').waitFor();
    // With a majority against it, the faulty server would discard its state.
    await cluster.stop([3]);
    await cluster.client({ endpoints: [cluster.url(1)] }).put('/a', 'right');
    await page.getByText('2 replicas differ at zxid').waitFor();
    await page.getByRole('list', { name: 'Warnings' }).getByText('the replicas differ').waitFor();
    await look(page, 'differ');
  });

  it('shows the failure of an action whose dialog was closed, on any page', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, CALM);
    const leader = await cluster.untilLeader();
    const next = (leader % 3) + 1;
    const page = await open(cluster.url(leader), '', LAPTOP);
    const release = new AbortController();
    const released = once(release.signal, 'abort');
    await page.route('**/TransferLeadership', (route) => released.then(() => route.continue()));
    await button(page, `Make leader: server ${next}`).click();
    await button(dialog(page), 'Transfer leadership').click();
    await button(dialog(page), 'Close').click();
    await page.getByRole('link', { name: 'Tree' }).click();
    await cluster.kill([next]);
    release.abort();
    const notice = page.getByRole('alert').filter({ hasText: `Make server ${next} the leader` });
    await notice.waitFor();
    await expectAccessible(page);
    await look(page, 'failure');
    await page.setViewportSize({ width: 390, height: 500 });
    await page.evaluate('scrollTo(0, 600)');
    expect((await notice.boundingBox())!.y).toBe(0);
    await button(notice, 'Dismiss').click();
    await notice.waitFor({ state: 'detached' });
  });

  it('finds the sessions that were opened after the search', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startConsole(cleanup);
    const named = (name: string) => openSession(cleanup, { endpoints: [baseUrl], name });
    const [old] = await Promise.all([named('web#1'), named('other')]);
    const page = await open(baseUrl, '#/sessions', LAPTOP);
    const names = () => page.locator('.session-client').allTextContents();
    await page.getByRole('searchbox').fill('web');
    await expect.poll(names, { timeout: 10_000 }).toEqual(['web#1']);
    await old.close();
    await Promise.all([named('web#2'), named('web#3')]);
    await expect.poll(async () => (await names()).sort(), { timeout: 10_000 }).toEqual(['web#2', 'web#3']);
    await look(page, 'sessions');
  });

  it('says that a session has ended while its dialog is open', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startConsole(cleanup);
    const session = await openSession(cleanup, { endpoints: [baseUrl], name: 'web' });
    await openSession(cleanup, { endpoints: [baseUrl], name: 'other' });
    await session.create('/owned', null, { mode: 'ephemeral' });
    const page = await open(baseUrl, '#/sessions', LAPTOP);
    await button(page, 'End session of web').click();
    await dialog(page).getByText('This deletes 1 ephemeral znode').waitFor();
    await session.close();
    await dialog(page).getByText('This session has ended').waitFor();
    expect(await dialog(page).textContent()).not.toContain('This deletes');
    expect(await button(dialog(page), 'End session').isDisabled()).toBe(true);
    await look(page, 'session-gone');
  });

  it('filters the children of the open znode', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    await createChildren(client, '/big', 200);
    await client.create('/leaf');
    const page = await open(baseUrl, '#/tree', LAPTOP);
    const filter = page.getByLabel('Go to a path, or filter names');
    await page.getByRole('list', { name: 'Children' }).getByRole('link', { name: 'big' }).click();
    await filter.fill(childName(123));
    await treeRow(page, childName(123)).waitFor();
    await look(page, 'filter');

    const ofLeaf = await open(baseUrl, '#/tree/leaf');
    await ofLeaf.getByLabel('Go to a path, or filter names').fill('nothing');
    await ofLeaf.getByText('No listed name contains this text').waitFor();
  });

  it('asks before it cancels a run, and says if the run has succeeded nevertheless', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, client } = await startConsole(cleanup);
    const jobs = new Schedules(client);
    const finish = new AbortController();
    const finished = once(finish.signal, 'abort');
    cleanup.add(() => finish.abort());
    await schedule(client, 'job', { cron: RARELY }, () => finished).ready;
    await jobs.runNow('job');
    const page = await open(baseUrl, '#/schedules/schedules/job', LAPTOP);
    await page.getByRole('row', { name: /running/ }).waitFor();
    await button(page, 'Cancel run').click();
    expect.soft(await dialog(page).textContent()).toContain('Cancel this run?');
    await button(dialog(page), 'Cancel run').click();
    await until(async () => (await jobs.get('job')).runs[0]!.isCancelled);
    finish.abort();
    await dialog(page).getByText('The run succeeded before it could be stopped.').waitFor();
    await look(page, 'cancel');
  });

  it('shows the title, the error and the name of a job as they are', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startConsole(cleanup);
    const client = cleanup.use(createClient({ endpoints: [baseUrl], name: 'x2x9k', logger: false }));
    const fail = () => Promise.reject(new Error('No space left\r\n\tat clean\u202e'));
    for (const path of ['/billing', '/shop'])
      await schedule(client, 'cleanup', { cron: RARELY, attempts: 1, path }, fail).ready;
    await new Schedules(client, '/shop').runNow('cleanup');
    const page = await open(baseUrl, '#/schedules', LAPTOP);
    const lines = 'No space left\n\tat clean\\u{202e}';
    expect.soft(await page.locator('.job-error').innerText()).toContain(lines);
    await look(page, 'jobs');
    await page.getByRole('link', { name: '/shop/cleanup' }).click();
    await page.getByRole('row', { name: /failed \(manual\) 1 x2x9k/ }).waitFor();
    expect.soft(await page.getByRole('heading', { level: 1 }).textContent()).toBe('/shop/cleanup');
    expect.soft(await page.locator('.job-error').innerText()).toBe(lines);
    await look(page, 'job');

    // The font's contextual alternates would draw an x between digits as a multiplication sign.
    const instance = page.locator('.job-instance');
    const drawn = await instance.screenshot();
    await page.evaluate(`document.querySelector('.job-instance').style.fontFeatureSettings = '"calt" 0'`);
    expect.soft(drawn.equals(await instance.screenshot()), 'the same picture').toBe(true);
    await button(page, 'Pause').click();
    expect(await dialog(page).getByRole('heading').textContent()).toBe('Pause: /shop/cleanup');
  });
});
