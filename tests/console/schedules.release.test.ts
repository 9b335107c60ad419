import { once } from 'node:events';
import { createClient, schedule, Schedules } from '@zkl/client-sdk';
import type { Page } from 'playwright-core';
import { describe, expect, it, vi } from 'vitest';
import { startGuarded, tokenOf, untilRisen } from '../auth/support.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { backdateAttempt, RARELY, storeJob } from '../support/stored-job.ts';
import { until } from '../support/until.ts';
import { expectAccessible, expectNoOverflow, hasChromium, screenshot, signIn, useChromium } from './harness.ts';

const DAY_MS = 86_400_000;

function pastRuns(length: number): object[] {
  return Array.from({ length }, (_, index) => {
    const scheduledAt = Date.now() - (length - index) * DAY_MS;
    return {
      scheduledAt,
      startedAt: scheduledAt,
      outcome: 'succeeded',
      attempts: 1,
      instance: 'billing-2',
      durationMs: 84_000,
    };
  });
}

async function confirm(page: Page, name: string): Promise<void> {
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await page.getByRole('button', { name }).click();
  await page.getByRole('dialog').getByRole('button', { name }).click();
}

describe.skipIf(!hasChromium)('the schedules page', () => {
  const open = useChromium();

  it('the console reports each kind of problem, and shows errors as text', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    const client = cleanup.use(
      createClient({ endpoints: [baseUrl], name: 'billing-1', logger: false, drainTimeoutMs: 100 }),
    );
    await client.create('/schedules', null);
    for (const name of ['backup', 'invoices', 'newsletter', 'old-export', 'sitemap'])
      await storeJob(client, `/schedules/${name}`, { runs: pastRuns(4), lastSuccessAt: Date.now() - DAY_MS });
    await client.set('/schedules/sitemap', '{');
    const end = new AbortController();
    cleanup.add(() => end.abort());
    const options = { cron: RARELY, timeZone: 'Europe/Berlin', attempts: 1 };
    await schedule(client, 'backup', options, () => undefined).ready;
    await schedule(client, 'invoices', options, () => Promise.reject(new Error('<h1>502 Bad Gateway</h1>\u202e')))
      .ready;
    await schedule(client, 'reindex', { ...options, timeoutMs: 1 }, () => once(end.signal, 'abort')).ready;
    const jobs = new Schedules(client);
    await Promise.all([jobs.runNow('invoices'), jobs.runNow('reindex'), jobs.pause('newsletter')]);

    const page = await open(baseUrl);
    const problems = 'invoices (failed), old-export (no instance), reindex (overdue, running), sitemap (damaged';
    await page.getByRole('list', { name: 'Warnings' }).getByText(problems).waitFor();
    await screenshot(page, 'schedules-warning');
    await page.getByRole('link', { name: 'Show the jobs' }).click();
    await page.getByRole('heading', { name: '6 jobs, 4 with problems.' }).waitFor();
    const names = await page.getByRole('table').getByRole('link').allInnerTexts();
    expect(names).toEqual(['invoices', 'old-export', 'reindex', 'sitemap', 'backup', 'newsletter']);
    const error = page.getByRole('cell', { name: '<h1>502 Bad Gateway</h1>\\u{202e}' });
    await error.waitFor();
    await screenshot(page, 'schedules');
    await expectAccessible(page);
    await expectNoOverflow(page, 'schedules');

    await page.getByRole('link', { name: 'invoices' }).click();
    await page.getByRole('row', { name: /failed \(manual\) 1 billing-1 .* m?s/ }).waitFor();
    await error.waitFor();
    await screenshot(page, 'job');
    await expectAccessible(page);
    await expectNoOverflow(page, 'job');
    await page.getByRole('button', { name: 'Retry' }).click();
    expect(await page.getByRole('dialog').innerText()).toMatch(/\d{4}-\d\d-\d\d/);
    await screenshot(page, 'job-retry');
    await page.getByRole('dialog').getByRole('button', { name: 'Retry' }).click();
    await page.getByRole('row', { name: /UTC failed \(retry\) 1 billing-1/ }).waitFor();
    await page.getByRole('link', { name: 'Locks' }).click();
    await page.getByText('No lock is held').waitFor();
  });

  it('the console shows jobs under a chroot and a hung run, and cuts off nothing with long names', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    await cleanup.use(createClient({ endpoints: [baseUrl] })).create('/shop', null);
    const client = cleanup.use(
      createClient({ endpoints: [baseUrl], chroot: '/shop', logger: false, drainTimeoutMs: 100 }),
    );
    await client.create('/schedules', null);
    const name = `monthly_invoices_${'0f3a9c1e'.repeat(8)}`;
    const error = `No response from https://example.org/${'segment'.repeat(30)}`;
    const failed = { ...pastRuns(1)[0], outcome: 'failed', error, instance: name, interruptions: 1 };
    await storeJob(client, `/schedules/${name}`, { runs: [failed], timeZone: 'America/Argentina/Buenos_Aires' });
    await storeJob(client, '/schedules/export', { runs: pastRuns(3) });
    await schedule(client, 'export', { cron: RARELY }, ({ signal }) => once(signal, 'abort')).ready;
    await new Schedules(client).runNow('export');
    await backdateAttempt(client, '/schedules/export', 900_000);

    const page = await open(baseUrl, '', { timezoneId: 'Asia/Tokyo' });
    const expectAllInView = async (view: string): Promise<void> => {
      await page.getByText('failed, interrupted once').waitFor();
      for (const width of [360, 1_030, 1_280]) {
        await page.setViewportSize({ width, height: 800 });
        await screenshot(page, `${view}-${width}`);
        const scrolls = `[...document.querySelectorAll('html, .job-table')].some((e) => e.scrollWidth > e.clientWidth)`;
        expect.soft(await page.evaluate(scrolls), `${view} at ${width} px`).toBe(false);
      }
    };
    await page.getByText('longer than usual: /shop/schedules/export').waitFor();
    await page.getByRole('link', { name: 'Show the jobs' }).click();
    await page.getByRole('row', { name: /running long.* so far, usually 1 min 24 s/ }).waitFor();
    await page.getByText('Times are in UTC.').waitFor();
    await expectAllInView('long-list');
    await page.getByRole('link', { name }).click();
    await page.getByRole('heading', { name }).waitFor();
    await expectAllInView('long-job');
  });

  it('a dialog says that Pause drops a requested run, and that it waits for a cancelled one', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    const client = cleanup.use(createClient({ endpoints: [baseUrl], logger: false, drainTimeoutMs: 100 }));
    const end = new AbortController();
    cleanup.add(() => end.abort());
    const signals: AbortSignal[] = [];
    await schedule(client, 'cleanup', { cron: RARELY, path: '/schedules/shop' }, async ({ signal }) => {
      signals.push(signal);
      await once(end.signal, 'abort');
      signal.throwIfAborted();
    }).ready;
    const page = await open(baseUrl, '#/schedules');
    const dialog = page.getByRole('dialog');
    await page.getByRole('link', { name: 'shop/cleanup' }).waitFor();
    await page.getByLabel('Parent path').fill('shop ');
    await page.keyboard.press('Enter');
    await page.getByRole('link', { name: 'cleanup', exact: true }).click();
    await confirm(page, 'Run now');
    await page.getByRole('row', { name: /running/ }).waitFor();
    await confirm(page, 'Run now');
    await page.getByText('run requested').waitFor();
    await page.getByRole('button', { name: 'Pause' }).click();
    expect.soft(await dialog.innerText()).toContain('A run is requested now, and will be dropped.');
    await screenshot(page, 'job-pause');
    await expectNoOverflow(page, 'job-pause');
    await dialog.getByRole('button', { name: 'Pause' }).click();
    await page.getByText('run requested').waitFor({ state: 'detached' });

    await confirm(page, 'Cancel run');
    await dialog.getByRole('status').getByText('Waiting for the run to end').waitFor();
    await screenshot(page, 'job-waiting');
    await until(() => signals[0]!.aborted);
    end.abort();
    await dialog.waitFor({ state: 'detached' });
  });

  it('the console offers the commands only with the grant write, and they are audited', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, events, as } = await startGuarded(cleanup, { console: 'on', audit: { level: 'changes' } });
    await untilRisen(as('ops'));
    const client = cleanup.use(createClient({ endpoints: [baseUrl], credentials: { token: tokenOf('app') } }));
    const [path, fn] = ['/top/app/schedules', vi.fn<() => void>()];
    const job = schedule(client, 'daily mail', { cron: RARELY, path }, fn);
    await job.ready;
    const page = await open(baseUrl, '#/schedules');
    await signIn(page, tokenOf('reader'));
    await page.getByRole('link', { name: `${path}/daily mail` }).waitFor();
    await page.getByLabel('Parent path').fill(path);
    await page.keyboard.press('Enter');
    await page.getByRole('link', { name: 'daily mail', exact: true }).click();
    await page.getByText('No run is on record').waitFor();
    expect(await page.getByRole('main').getByRole('button').count()).toBe(0);

    const own = await open(baseUrl, '#/schedules/top/apple');
    await signIn(own, tokenOf('app'));
    await own.getByText('The jobs could not be read: NO_AUTH').waitFor();
    await own.getByRole('link', { name: 'Schedules' }).click();
    await own.getByRole('link', { name: 'daily mail' }).click();
    for (const name of ['Pause', 'Resume']) await confirm(own, name);
    await own.getByRole('button', { name: 'Pause' }).waitFor();
    expect(await own.locator(':focus').allInnerTexts()).toEqual(['Pause']);
    await confirm(own, 'Run now');
    await own.getByText('succeeded (manual)').waitFor();
    expect(fn).toHaveBeenCalledOnce();
    await confirm(own, 'Remove');
    await own.getByText('a process still schedules it').waitFor();
    await own.getByText(`zkl schedules remove --path ${path} 'daily mail'`).waitFor();
    await screenshot(own, 'job-remove');
    await job.close();
    await own.getByRole('dialog').getByRole('button', { name: 'Remove' }).click();
    await own.getByText(`No job is scheduled at ${path}`, { exact: true }).waitFor();
    expect(events('audit')).toContainEqual(
      expect.objectContaining({ caller: 'app', path: `${path}/daily mail/paused`, code: 'OK' }),
    );
  });

  it('the console puts the one problem of 1,000 jobs first, and pages and filters the rest', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    const client = cleanup.use(createClient({ endpoints: [baseUrl] }));
    await client.create('/schedules', null);
    const names = Array.from({ length: 1_000 }, (_, index) => `job-${String(index).padStart(3, '0')}`);
    await Promise.all(names.map((name) => storeJob(client, `/schedules/${name}`, { runs: pastRuns(20) })));
    await Promise.all(names.slice(0, -1).map((name) => new Schedules(client).pause(name)));
    const page = await open(baseUrl, '#/schedules');
    await page.getByRole('heading', { name: '1,000 jobs, 1 with problems.' }).waitFor();
    const links = page.getByRole('table').getByRole('link');
    expect(await links.allInnerTexts()).toEqual(['job-999', ...names.slice(0, 49)]);
    await page.getByRole('button', { name: 'Next' }).click();
    await expect.poll(() => links.allInnerTexts()).toEqual(names.slice(49, 99));
    await page.getByRole('searchbox').fill('777');
    await expect.poll(() => links.allInnerTexts()).toEqual(['job-777']);
    await links.click();
    await page.getByRole('heading', { name: 'job-777' }).waitFor();
    await page.goBack();
    expect(await page.getByRole('searchbox').inputValue()).toBe('777');
    await expect.poll(() => links.allInnerTexts()).toEqual(['job-777']);
  });
});
