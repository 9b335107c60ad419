import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { acquireLease, createClient } from '@zkl/client-sdk';
import { LeaderElection } from '@zkl/client-sdk/recipes/leader-election';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { withPartitions } from '@zkl/client-sdk/recipes/partitions';
import { Semaphore } from '@zkl/client-sdk/recipes/semaphore';
import { SEMAPHORE_ENTRY_DATA } from '@zkl/wire/internal';
import { CREATE_FLAGS, requests } from '@zkl/zookeeper/testing';
import { describe, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster, startServer } from '../support/cluster.ts';
import { openSession as openZooKeeperSession, startZklServer } from '../zookeeper/harness.ts';
import { blockHandover, openSession, waitInQueue } from './clients.ts';
import { expectAccessible, expectNoOverflow, hasChromium, screenshot, tabTo, useChromium } from './harness.ts';

const MARKUP = '<img src=x onerror=alert(1)>';
const LAPTOP = { viewport: { width: 1280, height: 800 } };
const PHONE = { width: 390, height: 800 };

describe.skipIf(!hasChromium)('the pages of locks and sessions', () => {
  const open = useChromium();

  it('the locks page finds a deadlock, which ending a session by keyboard resolves', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    const page = await open(baseUrl, '#/locks');
    await page.getByText('No lock is held').waitFor();
    await screenshot(page, 'no-locks');
    const a = await openSession(cleanup, { endpoints: [baseUrl], name: 'billing-1' }, 6_000);
    const b = await openSession(cleanup, { endpoints: [baseUrl], name: 'billing-2' });
    const held = await new Lock(a, '/locks/invoices').acquire();
    await new Lock(b, '/locks/ledger').acquire();
    await waitInQueue(a, '/locks/ledger');
    const { acquired } = await waitInQueue(b, '/locks/invoices');
    const row = page.locator('.lock', { hasText: 'Deadlock? Its holder waits for /locks/ledger' });
    await row.filter({ hasText: '/locks/invoices' }).waitFor();
    expect(await row.getByRole('list', { name: 'Holders' }).innerText()).toMatch(
      new RegExp(`billing-1.*fencing token ${held.token}`, 's'),
    );
    expect(await row.getByRole('list', { name: 'Waiters' }).innerText()).toMatch(/billing-2.*waiting \d/s);

    await page.getByRole('link', { name: 'Cluster' }).click();
    await page.getByText('Deadlock? The holders of /locks/invoices, /locks/ledger wait for each other.').waitFor();
    await expectAccessible(page);
    await screenshot(page, 'cluster-deadlock');
    await page.getByRole('link', { name: 'Show the holders' }).click();

    await expectAccessible(page);
    await tabTo(page, 'End session of billing-1');
    await page.keyboard.press('Enter');
    await page.getByRole('dialog').getByText('/locks/ledger/').waitFor();
    await page.getByRole('dialog').getByText('This does not stop the process').waitFor();
    await screenshot(page, 'end-session');
    await tabTo(page, 'End session');
    await page.keyboard.press('Enter');
    await acquired;
    expect(held.signal.aborted).toBe(true);
    await page.getByRole('heading', { name: '2 locks, 0 waiters.' }).waitFor();
  });

  it('the locks page offers to cancel a holder, and says if the request has not reached it', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    const session = await openSession(cleanup, { endpoints: [baseUrl], name: 'agent-1' });
    const held = await new Lock(session, '/runs/a').acquire();
    await session.create('/runs/deaf/lock-', null, { mode: 'ephemeralSequential', parents: true });
    await new LeaderElection(session, '/runs/leader').lead();
    const page = await open(baseUrl, '#/locks');
    const buttonsOf = (path: string) => page.locator('.lock', { hasText: path }).getByRole('button');
    const dialog = page.getByRole('dialog');
    await buttonsOf('/runs/a').first().waitFor();
    expect(await buttonsOf('/runs/a').allInnerTexts()).toEqual(['Cancel holder', 'End session']);
    expect(await buttonsOf('/runs/leader').allInnerTexts()).toEqual(['End session']);
    await screenshot(page, 'cancel-offered');

    await buttonsOf('/runs/a').first().click();
    await dialog.getByText(`zkl locks cancel /runs/a --fencing-token ${held.token}`).waitFor();
    await expectAccessible(page);
    await dialog.getByRole('button', { name: 'Cancel holder' }).click();
    await dialog.waitFor({ state: 'detached' });
    expect(held.signal.reason).toMatchObject({ code: 'CANCELLED' });
    expect(session.signal.aborted).toBe(false);

    await buttonsOf('/runs/deaf').first().click();
    await dialog.getByRole('button', { name: 'Cancel holder' }).click();
    await dialog.getByText('The holder has not confirmed the request').waitFor();
    expect(await dialog.innerText()).not.toContain('Waiting for');
  });

  it("the locks page shows a lease's data as text, redlock's locks, and kinds that ignore each other", async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    const client = cleanup.use(createClient({ endpoints: [baseUrl] }));
    await acquireLease(client, '/upload', { ttlMs: 120_000, data: MARKUP });
    await (await client.session()).create('/upload/0f__lock__', 'worker-2', { mode: 'ephemeralSequential' });
    await client.create('/redlock/lock-stock', '120000 id', { mode: 'ttl', ttlMs: 120_000, parents: true });
    const page = await open(baseUrl, '#/locks');
    await page.getByText('second holder: kazoo lock, zkl lock').waitFor();
    const holders = await page.getByRole('list', { name: 'Holders' }).allInnerTexts();
    expect(holders).toEqual([expect.stringContaining(MARKUP), expect.stringContaining('redlock')]);
    await expectAccessible(page);
    await screenshot(page, 'locks-kinds');
  });

  it('the locks page names an election, folds a group of partitions, and marks the holders as outdated without a quorum', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { console: 'on', timing: { electionTimeoutMs: 2_000 } });
    const { endpoints } = cluster;
    await new LeaderElection(await openSession(cleanup, { endpoints, name: 'mailer-1' }), '/mailer').lead();
    const stop = new AbortController();
    for (const name of ['worker-1', 'worker-2']) {
      const client = cleanup.use(createClient({ endpoints, name }));
      const options = { signal: stop.signal, onError: () => undefined };
      withPartitions(client, '/orders', 120, ({ signal }) => once(signal, 'abort'), options).catch(() => undefined);
    }
    cleanup.add(() => stop.abort());
    const page = await open(cluster.url(1), '#/locks');
    await page.locator('.lock', { hasText: '/mailer' }).getByText('leader election').waitFor();
    await page.getByText(/^120 partitions · 2 workers$/).waitFor();
    expect(await page.locator('.lock').count()).toBe(2);
    await expectAccessible(page);
    await screenshot(page, 'locks-folded');
    await expectNoOverflow(page);
    await page.getByRole('button', { name: 'Show partitions' }).click();
    await page.getByRole('link', { name: '/orders/partitions/119' }).waitFor();
    await page.getByRole('button', { name: 'Hide partitions' }).click();

    await cluster.kill([2, 3]);
    await page.getByRole('heading', { name: 'The current holders are unknown.' }).waitFor();
    expect(await page.getByRole('button', { name: /End session/ }).count()).toBe(0);
    await screenshot(page, 'locks-no-quorum');
    await page.locator('.lock', { hasText: '/mailer' }).locator('.holder a').click();
    await page.getByRole('button', { name: 'End session' }).click();
    await page.getByText('No session can be ended while there is no leader.').waitFor();
    await screenshot(page, 'end-session-no-quorum');
    expect(await page.getByRole('dialog').getByRole('button', { name: 'End session' }).isDisabled()).toBe(true);
  });

  it('a stuck handover is a problem until its owner releases the partitions', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    // This lock has a waiter for longer than the partitions, and a path like theirs.
    const plain = '/kafka/partitions/0';
    await new Lock(await openSession(cleanup, { endpoints: [baseUrl] }, 6_000), plain).acquire();
    await waitInQueue(await openSession(cleanup, { endpoints: [baseUrl] }), plain);
    const unblock = await blockHandover(cleanup, { endpoints: [baseUrl], sessionTimeoutMs: 6_000 }, '/orders');
    const page = await open(baseUrl, '#/cluster');
    await page.getByText('A handover of partitions is stuck in /orders.').waitFor();
    await screenshot(page, 'cluster-handover');
    await page.getByRole('link', { name: 'Show the workers' }).click();
    await page.getByText('worker-1 did not release 8 partitions').waitFor();
    await page.getByText('worker-3 owns 0, waits for 4').waitFor();
    const row = page.locator('.lock', { hasText: plain });
    expect(await row.innerText()).toMatch(/lock · 1 waiter.*Cancel holder\s*End session/s);
    await screenshot(page, 'locks-handover');
    await expectAccessible(page);
    await expectNoOverflow(page, 'locks-handover');
    unblock();
    await page.getByText(/^12 partitions · 3 workers$/).waitFor();
    expect(await page.getByText('Handover stuck').count()).toBe(0);
  });

  it('a filter does not change what the workers of a group own', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    const owner = await openSession(cleanup, { endpoints: [baseUrl], name: 'worker-1' });
    const next = await openSession(cleanup, { endpoints: [baseUrl], name: 'worker-2' });
    await new Lock(owner, '/other').acquire();
    await owner.create('/orders/workers', '{"assignment":{}}', { parents: true });
    for (let n = 0; n < 8; n++) await new Lock(owner, `/orders/partitions/${n}`).acquire();
    for (let n = 4; n < 8; n++) await waitInQueue(next, `/orders/partitions/${n}`);
    const page = await open(baseUrl, '#/locks', LAPTOP);
    const rows = page.locator('.lock');
    const whole = /8 partitions · 2 workers · 4 changing owner.*worker-1 owns 8.*worker-2 owns 0, waits for 4/s;
    await expect.poll(() => rows.count()).toBe(2);
    await page.getByLabel('Only with waiters').check();
    await expect.poll(() => rows.count()).toBe(1);
    expect(await rows.innerText()).toMatch(whole);
    await page.getByRole('button', { name: 'Show partitions' }).click();
    await page.getByRole('searchbox').fill('partitions/7');
    await expect.poll(() => rows.count()).toBe(2);
    expect(await rows.first().innerText()).toMatch(whole);
    await screenshot(page, 'locks-filtered');
  });

  it('the locks page shows a semaphore without a holder as one thing, which is not deleted unasked', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    const session = await openSession(cleanup, { endpoints: [baseUrl], name: 'stopped' });
    await session.create('/partner/queue', null, { parents: true });
    await session.create('/partner/queue/lock-', SEMAPHORE_ENTRY_DATA, { mode: 'ephemeralSequential' });
    const page = await open(baseUrl, '#/locks', LAPTOP);
    const row = page.locator('.lock');
    expect(await row.innerText()).toMatch(
      /^\/partner\s+semaphore · 1 waiting session with any number of calls\s+No permit is held\s+stopped\s+waiting [^·]+ for its next turn$/,
    );
    await page.getByRole('heading', { name: '1 lock, at least 1 waiting call.' }).waitFor();
    await expectAccessible(page);
    await screenshot(page, 'locks-no-permit');
    await session.create('/partner/queue/lock-', 'semaphore 20 299', { mode: 'ephemeralSequential' });
    await row.getByText('semaphore · 0 of 20, about 300 waiting').waitFor();
    await page.getByRole('heading', { name: '1 lock, about 300 waiting calls.' }).waitFor();
    await session.delete('/partner/queue/lock-0000000001');
    await row.getByRole('link', { name: '/partner' }).click();
    await page.getByRole('button', { name: 'Delete' }).click();
    await page.getByRole('dialog').getByText('The lock /partner has a waiter').waitFor();
    expect(await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).isDisabled()).toBe(true);
  });

  it('the names of holders and waiters are not cut, on a laptop and on a phone', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    const named = (n: number) =>
      openSession(cleanup, { endpoints: [baseUrl], name: `queue-worker-7d9f8c6b54-x2x9k#${n}` });
    await new Lock(await named(0), '/locks/import').acquire();
    for (let n = 1; n <= 5; n++) await waitInQueue(await named(n), '/locks/import');
    const page = await open(baseUrl, '#/locks', LAPTOP);
    await page.getByText('5 waiters', { exact: false }).last().waitFor();
    const cut = `[...document.querySelectorAll('.lock li a')]
      .filter((name) => name.scrollWidth > name.clientWidth).map((name) => name.textContent)`;
    for (const size of [LAPTOP.viewport, PHONE]) {
      await page.setViewportSize(size);
      await screenshot(page, `locks-names-${size.width}`);
      expect(await page.evaluate(cut), `at ${size.width} px`).toEqual([]);
    }
  });

  it('"2 more" shows the other holders and waiters in place, with their names', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    for (let n = 0; n < 17; n++) {
      const session = await openSession(cleanup, { endpoints: [baseUrl], name: `payments-${n}` });
      const acquire = () => new Semaphore(session, '/partner', 5).acquire();
      await (n < 5 ? acquire() : waitInQueue(session, '/partner/queue', acquire));
      if (n === 4) await expect.poll(async () => (await session.exists('/partner/queue'))?.numChildren).toBe(0);
    }
    const page = await open(baseUrl, '#/locks', LAPTOP);
    const holders = page.getByRole('list', { name: 'Holders' });
    const waiters = page.getByRole('list', { name: 'Waiters' });
    await holders.getByText('2 more').click();
    await expect.poll(() => holders.getByRole('link').allInnerTexts(), { timeout: 5_000 }).toHaveLength(5);
    await waiters.getByText('9 more').click();
    await waiters.getByRole('link', { name: 'payments-14' }).waitFor();
    await waiters.getByText('2 more: see zkl locks --entries 250').waitFor();
    await expectAccessible(page);
    await screenshot(page, 'locks-more');
    await expectNoOverflow(page, 'locks-more');
    await holders.getByRole('button', { name: 'Show fewer' }).click();
    await expect.poll(() => holders.getByRole('link').count()).toBe(3);
  });

  it('the filter of locks ignores case', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    const session = await openSession(cleanup, { endpoints: [baseUrl] });
    for (const path of ['/Billing', '/shop']) await new Lock(session, path).acquire();
    await session.create('/redlock/lock-Bill', '120000 id', { mode: 'ttl', ttlMs: 120_000, parents: true });
    const page = await open(baseUrl, '#/locks');
    await page.getByRole('searchbox').fill('bILL');
    const paths = () => page.locator('.lock-name a').allInnerTexts();
    await expect.poll(paths, { timeout: 10_000 }).toEqual(['/Billing', '/redlock/lock-Bill']);
  });

  it('Back returns to the filters of locks and sessions, and a link opens the page without them', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    const session = await openSession(cleanup, { endpoints: [baseUrl], name: 'worker' });
    for (const path of ['/billing', '/billing-2', '/shop']) await new Lock(session, path).acquire();
    const waiter = await openSession(cleanup, { endpoints: [baseUrl] });
    for (const path of ['/billing', '/shop']) await waitInQueue(waiter, path);
    const page = await open(baseUrl, '#/locks');
    const paths = () => page.locator('.lock-name a').allInnerTexts();
    await page.getByLabel('Only with waiters').check();
    await page.getByRole('searchbox').fill('bill');
    await expect.poll(paths).toEqual(['/billing']);
    await page.getByRole('link', { name: 'worker', exact: true }).click();
    await page.getByRole('heading', { name: '3 ephemeral znodes' }).waitFor();
    await page.goBack();
    expect(await page.getByRole('searchbox').inputValue()).toBe('bill');
    expect(await page.getByLabel('Only with waiters').isChecked()).toBe(true);
    await expect.poll(paths).toEqual(['/billing']);
    await page.getByRole('link', { name: 'Sessions' }).click();
    await page.getByRole('heading', { name: '2 sessions.' }).waitFor();
    await page.getByRole('searchbox').fill('worker');
    await expect.poll(() => page.locator('tbody tr').count()).toBe(1);
    await page.getByRole('link', { name: 'worker', exact: true }).click();
    await page.getByRole('heading', { name: '3 ephemeral znodes' }).waitFor();
    await page.goBack();
    expect(await page.getByRole('searchbox').inputValue()).toBe('worker');
    await expect.poll(() => page.locator('tbody tr').count()).toBe(1);
    await page.getByRole('link', { name: 'Locks' }).click();
    await expect.poll(paths).toHaveLength(3);
  });

  it('the sessions page has one row for each client, and shows a lease as healthy', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    const named = (name: string) => cleanup.use(createClient({ endpoints: [baseUrl], name }));
    for (const name of ['web-1', 'web-2', 'web-3']) {
      const client = named(name);
      for (const job of ['mail', 'import', 'report', 'index'])
        await new Lock(await client.session({ timeoutMs: 120_000 }), `/locks/${name}/${job}`).acquire();
    }
    await acquireLease(named('deploy'), '/locks/deploy', { ttlMs: 120_000 });
    const page = await open(baseUrl, '#/sessions');
    await page.getByRole('heading', { name: '13 sessions.' }).waitFor();
    const rows = page.locator('tbody tr');
    expect(await rows.count()).toBe(4);
    const lease = rows.filter({ hasText: '/locks/deploy' });
    expect(await lease.innerText()).toMatch(/lease, .+ left/);
    expect(await lease.locator('.tag').count()).toBe(0);

    await page.getByRole('button', { name: '4 sessions of web-2' }).click();
    await rows.filter({ hasText: '/web-2/report' }).getByRole('button', { name: 'End session' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'End session' }).click();
    await rows.first().getByText('1 of 4').waitFor();
    expect(await rows.nth(1).innerText()).toMatch(/ends in.*web-2\/report/s);
    await screenshot(page, 'sessions-grouped');
    await expectAccessible(page);
    await expectNoOverflow(page);
  });

  it('the locks page shows Curator and kazoo locks, and counts down for a silent holder or waiter', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, address } = await startZklServer(cleanup, { console: 'on' });
    const page = await open(baseUrl, '#/locks');
    const hold = async (path: string, name: string, timeoutMs: number): Promise<void> => {
      const { client } = await openZooKeeperSession(cleanup, address, { timeoutMs });
      await client.call(requests.create(path));
      await client.call(requests.create(`${path}/${name}`, '', { flags: CREATE_FLAGS.ephemeralSequential }));
    };
    await hold('/curator', `_c_${randomUUID()}-lock-`, 120_000);
    // These ZooKeeper-style holders send no heartbeats, so their sessions count down.
    await hold('/kazoo', `${'a'.repeat(32)}__lock__`, 12_000);
    await hold('/pool-__lock__', `${'a'.repeat(32)}__lock__`, 12_000);
    await page.getByRole('list', { name: 'Waiters' }).getByText('silent, expires in').waitFor();
    await page.locator('.lock', { hasText: '/kazoo' }).getByText('silent, expires in').waitFor();
    await screenshot(page, 'zookeeper');
    const row = page.locator('.lock', { hasText: '/curator' });
    await row.getByRole('button', { name: 'End session of ZooKeeper client 127.0.0.1' }).click();
    await page.getByText('Curator and kazoo do not stop the code that holds a lock').waitFor();
    await page.getByRole('dialog').getByRole('button', { name: 'End session' }).click();
    await row.getByText('ends in').waitFor();
  });

  it('the locks page shows markup, control characters and long names as text', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    const named = (name: string) => openSession(cleanup, { endpoints: [baseUrl], name });
    const path = `/${MARKUP}/\u202e${'p'.repeat(200)}`;
    await new Lock(await named(`${MARKUP}\u202e`), path).acquire();
    for (const letter of 'WXYZ') await waitInQueue(await named(letter.repeat(128)), path);
    await new Lock(await named('H'.repeat(128)), '/short').acquire();
    const page = await open(baseUrl, '#/locks');
    const expectText = async (name: string): Promise<void> => {
      await page.getByRole('link', { name: `${MARKUP}\\u{202e}`, exact: true }).waitFor();
      await page
        .getByRole('link', { name: `/${MARKUP}/\\u{202e}ppp` })
        .first()
        .waitFor();
      expect(await page.locator('img').count()).toBe(0);
      expect(await page.locator('body').innerText()).not.toContain('\u202e');
      await screenshot(page, name);
      await expectNoOverflow(page, name);
    };
    await expectText('long-locks');
    await page.getByRole('link', { name: 'Sessions' }).click();
    await page.getByRole('heading', { name: '6 sessions.' }).waitFor();
    await expectText('long-sessions');
    await expectAccessible(page);
    await page.getByRole('link', { name: MARKUP }).first().click();
    await page.getByRole('heading', { name: '1 ephemeral znode' }).waitFor();
    await expectText('long-session');
    await page.getByRole('button', { name: 'End session' }).click();
    await expectAccessible(page);
    await expectNoOverflow(page);
  });

  it('the console pages through many locks and sessions, and filters them', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { console: 'on' });
    // In sequence, so that no call's timeout has to cover the start of all 60 clients.
    for (let n = 0; n < 60; n++) {
      const session = await openSession(cleanup, { endpoints: [baseUrl], name: `worker-${n}` });
      await new Lock(session, `/jobs/${n}`).acquire();
      if (n === 59) await waitInQueue(session, '/jobs/9');
    }
    const page = await open(baseUrl, '#/locks');
    const [locks, clients] = [page.locator('.lock'), page.locator('tbody tr')];
    await expect.poll(() => locks.count()).toBe(51);
    expect(await locks.first().innerText()).toMatch(/^\/jobs\/9\s+lock · 1 waiter/);
    await page.getByRole('heading', { name: '1 lock with waiters.' }).waitFor();
    await screenshot(page, 'locks-paged');
    await page.getByRole('button', { name: 'Next' }).click();
    await expect.poll(() => locks.count()).toBe(9);
    await page.getByRole('searchbox').fill('jobs/42');
    await expect.poll(() => locks.allInnerTexts()).toEqual([expect.stringContaining('worker-42')]);

    const batch = cleanup.use(createClient({ endpoints: [baseUrl], name: 'batch' }));
    await Promise.all(Array.from({ length: 450 }, () => batch.session({ timeoutMs: 120_000 })));
    const sessionsShown = async (): Promise<number> =>
      (await clients.allInnerTexts()).reduce((sum, row) => sum + Number(/(\d+) sessions/.exec(row)?.[1] ?? 1), 0);
    await page.getByRole('link', { name: 'Sessions' }).click();
    await expect.poll(sessionsShown).toBe(500);
    await page.getByRole('button', { name: 'Next' }).click();
    await expect.poll(sessionsShown).toBe(10);
    await page.getByRole('searchbox').fill('WORKER-42');
    await expect.poll(() => clients.allInnerTexts()).toEqual([expect.stringContaining('worker-42')]);

    await page.getByRole('link', { name: 'Clients' }).click();
    await expect
      .poll(() => page.locator('tbody tr').allInnerTexts())
      .toEqual([expect.stringMatching(/^127\.0\.0\.1\s+\d+\s+510\s/)]);
    await screenshot(page, 'clients');
    await expectAccessible(page);
    await page.goto(`${baseUrl}/console/#/sessions/0x1`);
    await page.getByText('This session does not exist').waitFor();
  });
});
