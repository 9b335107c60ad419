import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { ChangingCluster } from '../members/changing-cluster.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { until } from '../support/until.ts';
import { expectAccessible, expectNoOverflow, hasChromium, screenshot, tabTo, useChromium } from './harness.ts';

const roles = (page: Page) => () => page.locator('.members .role').allTextContents();

describe.skipIf(!hasChromium)('the cluster page', () => {
  const open = useChromium();

  it('the cluster page shows an election, the loss of the quorum, and the loss of its own server', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { console: 'on' });
    const first = await cluster.untilLeader();
    const [own, other] = cluster.ids.filter((id) => id !== first) as [number, number];
    const page = await open(cluster.url(own));
    await page.getByRole('heading', { name: `All 3 servers are up. Server ${first} is the leader.` }).waitFor();
    await page.getByText('3 replicas agree at zxid').waitFor();
    await page.getByRole('heading', { name: 'Writes per second in the last minute' }).waitFor();
    for (const width of [1920, 1280, 1366, 1440]) {
      await page.setViewportSize({ width, height: 768 });
      await screenshot(page, `cluster-${width}`);
      const hiddenPixels = `(({ scrollWidth, clientWidth }) => scrollWidth - clientWidth)(document.querySelector('.members'))`;
      expect(await page.evaluate(hiddenPixels), `at ${width} px`).toBe(0);
    }

    await cluster.kill([first]);
    await page.getByText(`Server ${first} is unreachable. If one more voter fails, all writes stop.`).waitFor();
    await page.getByText(/Epoch \d+, after the connection to the leader was lost/).waitFor();
    await expectAccessible(page);
    await screenshot(page, 'one-down');
    await expectNoOverflow(page, 'one-down');

    await cluster.kill([other]);
    await page.getByText(`A quorum needs 2 of 3 voters, and server ${own} can reach 1`).waitFor();
    await page.getByRole('alert').getByText('writes fail').waitFor();
    await page.getByText(`Server ${own} lost the quorum`).first().waitFor();
    await page.getByText(/no response from server \d at .*, server \d at .*Start the servers that are down/).waitFor();
    await expectAccessible(page);
    await screenshot(page, 'no-quorum');

    await cluster.kill([own]);
    await page.getByRole('alert').getByText('This page is out of date').waitFor();
    await page.getByRole('heading', { name: 'The current status is unknown.' }).waitFor();
    await screenshot(page, 'server-lost');
    await cluster.serve([own, other]);
    await page.getByRole('heading', { name: '2 of 3 servers are up.' }).waitFor();
    await page.getByRole('alert').waitFor({ state: 'hidden' });
  });

  it('the cluster page shows a new observer, and can transfer leadership and remove it by keyboard', async () => {
    await using cleanup = new Cleanup();
    const changing = await ChangingCluster.start(cleanup, 3, { console: 'on' });
    const { cluster } = changing;
    const page = await open(cluster.url(1));
    await changing.run(4);
    await expect.poll(async () => (await roles(page)()).sort()).toEqual(['follower', 'follower', 'leader', 'observer']);
    await page.getByText('Server 4 was added as an observer').waitFor();

    const next = ((await cluster.untilLeader()) % 3) + 1;
    await tabTo(page, `Make leader: server ${next}`);
    await screenshot(page, 'observer');
    await page.keyboard.press('Enter');
    await tabTo(page, 'Transfer leadership');
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: `Server ${next} is the leader.` }).waitFor();

    await tabTo(page, 'Remove server 4');
    await page.keyboard.press('Enter');
    await page.getByText('zkl members remove 4').waitFor();
    await expectAccessible(page);
    await screenshot(page, 'remove');
    await tabTo(page, 'Remove server');
    await page.keyboard.press('Enter');
    await page.getByText('Removed: server 4').waitFor();
    await page.getByText('Server 4 was removed').waitFor();
    await changing.untilMembers([1, 2, 3]);
  });

  it('the events keep their times, with a zone, after a frozen leader and a rolling restart', async () => {
    await using cleanup = new Cleanup();
    const cluster = await ProcessCluster.of(cleanup, 3);
    const servers = cluster.ids.map((id) => cluster.start(id, '--console', 'on'));
    await Promise.all(servers.map((server) => server.event('serving')));
    const frozen = await cluster.untilLeader();
    const page = await open(`http://${cluster.endpoints[frozen % 3]}`, '', { timezoneId: 'Asia/Tokyo' });
    const events = page.locator('.events li');
    const allUp = page.getByRole('heading', { name: 'All 3 servers are up.' });
    await allUp.waitFor();
    servers[frozen - 1]!.child.kill('SIGSTOP');
    const elections = events.filter({ hasText: 'became the leader' });
    const election = elections.first().filter({ hasText: new RegExp(`Server [^${frozen}] became the leader`) });
    const elected = await election.innerText();
    const electedMs = Date.now();
    expect.soft(elected).toMatch(/\d\d:\d\d:\d\d GMT\+9/);
    await until('a return counts as late', () => Date.now() - electedMs > 3_000);
    servers[frozen - 1]!.child.kill('SIGCONT');
    const rejoined = await events
      .filter({ hasText: `Server ${frozen} rejoined` })
      .last()
      .innerText();
    expect.soft(rejoined).not.toMatch(/\d ms|the leader/);
    await allUp.waitFor();
    await screenshot(page, 'events-frozen');

    // The winner restarts last, so that the others remember its epoch only from their late return.
    const [winner, epoch] = /Server (\d).*(Epoch \d+)/s.exec(elected)!.slice(1) as [string, string];
    for (const id of [...cluster.ids.filter((each) => each !== Number(winner)), Number(winner)]) {
      await cluster.stop([id]);
      await cluster.serve([id], '--console', 'on');
    }
    await page.reload();
    await allUp.waitFor();
    await screenshot(page, 'events-restarted');
    await expectNoOverflow(page, 'events-restarted');
    expect(await elections.filter({ hasText: new RegExp(`${epoch}\\b`) }).allInnerTexts()).toEqual([]);
    expect(await elections.count()).toBeGreaterThan(0);
  });

  it('a frozen server does not date a change of the members at its wake-up', async () => {
    await using cleanup = new Cleanup();
    const cluster = await ProcessCluster.of(cleanup, 4);
    await cluster.serve(cluster.ids);
    const leader = await cluster.untilLeader();
    const [frozen, removed] = cluster.ids.filter((id) => id !== leader) as [number, number];
    await cluster.stop([frozen]);
    const server = cluster.start(frozen, '--console', 'on');
    await server.event('serving');
    server.child.kill('SIGSTOP');
    const frozenMs = Date.now();
    await cluster.client(leader).cluster.removeMembers([removed]);
    await until('the stop counts as a freeze', () => Date.now() - frozenMs > 6_000);
    server.child.kill('SIGCONT');
    const page = await open(`http://${cluster.members[frozen]}`);
    await page.getByRole('heading', { name: 'All 3 servers are up.' }).waitFor();
    expect(await page.locator('.events li').filter({ hasText: 'was removed' }).allInnerTexts()).toEqual([]);
  });

  it('the cluster page fits fifteen servers', async () => {
    await using cleanup = new Cleanup();
    const timing = { heartbeatMs: 1_000, electionTimeoutMs: 5_000, tickMs: 100 };
    const cluster = await startCluster(cleanup, 15, { console: 'on', timing });
    const page = await open(cluster.url(1));
    await page.getByText('The cluster tolerates 7 failures.').waitFor();
    await cluster.kill([15, 14, 13].filter((id) => id !== cluster.leaderId).slice(0, 2));
    await page.getByText('The cluster tolerates 5 more failures.').waitFor();
    await screenshot(page, 'fifteen');
    await expectNoOverflow(page);
  });
});
