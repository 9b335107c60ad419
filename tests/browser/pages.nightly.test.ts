import type { Session } from '@zkl/client-sdk/web';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startGuardedCluster, TOKENS } from '../sdk/guarded-cluster.ts';
import { Cleanup } from '../support/cleanup.ts';
import { type Cluster, startCluster } from '../support/cluster.ts';
import { until } from '../support/until.ts';
import { chromiumPath, TestBrowser } from './browser.ts';

const missing = chromiumPath === undefined ? ' (skipped: this machine has no Chromium)' : '';

describe.skipIf(chromiumPath === undefined)(`the client in a page of Chromium${missing}`, () => {
  const cleanup = new Cleanup();
  let cluster: Cluster;
  let browser: TestBrowser;
  let page: Page;
  const endpoints = (): string[] => Object.values(cluster.members);

  beforeAll(async () => {
    cluster = await startCluster(cleanup, 3);
    browser = await TestBrowser.start(cleanup);
    page = await browser.open(endpoints());
  });

  afterAll(() => cleanup[Symbol.asyncDispose]());

  it('a browser client creates, reads and sets a znode, and gets typed errors', async () => {
    const told = await page.evaluate(async () => {
      await client.create('/page', 'one');
      const first = (await client.get('/page')).text();
      await client.set('/page', 'two', { version: 0 });
      const second = (await client.get('/page')).text();
      const error: unknown = await client.set('/page', 'three', { version: 0 }).catch((thrown: unknown) => thrown);
      if (!zkl.isZklError(error)) throw error;
      return { first, second, code: error.code, outcome: error.outcome, path: error.path };
    });
    expect(told).toEqual({ first: 'one', second: 'two', code: 'BAD_VERSION', outcome: 'rejected', path: '/page' });
  });

  it('a browser client sends its token to servers of another origin, and has its grants', async () => {
    await using own = new Cleanup();
    const given = { addresses: (await startGuardedCluster(own)).endpoints, token: TOKENS.app };
    const told = await page.evaluate(async ({ addresses, token }) => {
      const app = zkl.createClient({ endpoints: addresses, credentials: { token } });
      await app.set('/team/app', 'x');
      const error: unknown = await app.set('/team', 'x').catch((thrown: unknown) => thrown);
      const { caller } = await app.cluster.whoami();
      await app.close();
      return [caller, zkl.isZklError(error) && error.code];
    }, given);
    expect(told).toEqual(['app', 'NO_AUTH']);
  });

  it('a browser client reads earlier versions of a znode', async () => {
    const told = await page.evaluate(async () => {
      const { zxid } = await client.create('/earlier', 'one');
      await client.set('/earlier', 'two');
      const { versions } = await client.history('/earlier', { limit: 2 });
      const first = await client.get('/earlier', { at: zxid });
      return { versions: versions.map((version) => version.text()), first: first.text() };
    });
    expect(told).toEqual({ versions: ['two', 'one'], first: 'one' });
  });

  it("a browser client's transaction is atomic", async () => {
    const told = await page.evaluate(async () => {
      await client.transaction().create('/both', '1').create('/both/below', '2').commit();
      const failed: unknown = await client
        .transaction()
        .set('/both', '3')
        .create('/both/below', '4')
        .commit()
        .catch((thrown: unknown) => thrown);
      if (!zkl.isZklError(failed)) throw failed;
      return {
        code: failed.code,
        both: (await client.get('/both')).text(),
        below: (await client.get('/both/below')).text(),
      };
    });
    expect(told).toEqual({ code: 'NODE_EXISTS', both: '1', below: '2' });
  });

  it('a browser client receives every change through a watch, and keeps a mirror', async () => {
    const told = await page.evaluate(async () => {
      await client.create('/watched', '0');
      const watch = client.watch('/watched', { data: true });
      const mirror = await client.mirror('/watched');
      await watch.ready();
      let last = 0n;
      for (let value = 1; value <= 5; value += 1) last = (await client.set('/watched', String(value))).zxid;
      const values: string[] = [];
      for await (const event of watch) {
        if (event.type === 'set') values.push(new TextDecoder().decode(event.data!));
        if (values.length === 5) break;
      }
      await mirror.reached(last);
      const mirrored = mirror.get('/watched')?.text();
      await mirror.close();
      return { values, mirrored };
    });
    expect(told).toEqual({ values: ['1', '2', '3', '4', '5'], mirrored: '5' });
  });

  it('withLock in a page keeps its session between calls, until the client is closed', async () => {
    const states = await page.evaluate(async (addresses) => {
      const own = zkl.createClient({ endpoints: addresses, sessionTimeoutMs: 60_000 });
      const open = own.session.bind(own);
      const sessions: Session[] = [];
      own.session = async (options) => {
        const session = await open(options);
        sessions.push(session);
        return session;
      };
      for (const path of ['/first', '/second']) await zkl.withLock(own, path, () => undefined);
      const idle = sessions.map(({ state }) => state);
      await own.close();
      return { idle, closed: sessions.map(({ state }) => state) };
    }, endpoints());
    expect(states).toEqual({ idle: ['connected'], closed: ['closed'] });
  });

  it('a browser client holds a session with an ephemeral znode, and a lock that another page waits for', async () => {
    const other = await browser.open(endpoints());
    await page.evaluate(async () => {
      const session = await client.session({ timeoutMs: 5_000 });
      await session.create('/owned', 'mine', { mode: 'ephemeral' });
      const holding = await new zkl.Lock(session, '/lock').acquire();
      Object.assign(globalThis, { session, holding });
    });
    const waiting = other.evaluate(async () => {
      const session = await client.session();
      const isThere = (await client.exists('/owned')) !== undefined;
      const holding = await new zkl.Lock(session, '/lock').acquire();
      await holding.release();
      await session.close();
      return isThere;
    });
    const contenders = (): Promise<number> => page.evaluate(async () => (await client.count('/lock')).count);
    await until('another page waits', async () => (await contenders()) >= 2);
    await page.evaluate(async () => {
      const held = globalThis as unknown as { session: Session; holding: { release(): Promise<void> } };
      await held.holding.release();
      await held.session.close();
    });
    expect(await waiting).toBe(true);
    expect(await other.evaluate(async () => client.exists('/owned'))).toBeUndefined();
    await other.close();
  });

  it("a browser client survives the leader's death, and applies each write once", async () => {
    const writing = page.evaluate(async () => {
      await client.create('/log');
      for (let at = 0; at < 80; at += 1) {
        await client.create('/log/n-', String(at), { mode: 'persistentSequential' });
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
      const values: string[] = [];
      for await (const { name } of client.children('/log')) values.push((await client.get(`/log/${name}`)).text());
      return values;
    });
    await until('writes', () => page.evaluate(async () => ((await client.exists('/log'))?.numChildren ?? 0) > 20));
    const leader = await cluster.leader();
    const { serverId } = leader.status();
    await leader.stop({ graceful: false });
    expect(await writing).toEqual(Array.from({ length: 80 }, (_, at) => String(at)));
    await (
      await cluster.start(serverId)
    ).ready;
  });

  it('a browser client batches concurrent calls into few HTTP requests', async () => {
    const told = await page.evaluate(async () => {
      await client.create('/many');
      const before = performance.getEntriesByType('resource').length;
      await Promise.all(Array.from({ length: 64 }, () => client.create('/many/n-', null, { sequential: true })));
      const requests = performance.getEntriesByType('resource').length - before;
      return { requests, znodes: (await client.count('/many')).count };
    });
    expect(told.znodes).toBe(64);
    expect(told.requests).toBeLessThan(10);
  });

  it("a browser client's calls succeed while it has more watches than connections", async () => {
    const told = await page.evaluate(async () => {
      const paths = ['/w1', '/w2', '/w3', '/w4', '/w5', '/w6', '/w7'];
      const events: string[] = [];
      const ending = new AbortController();
      const watches = paths.map((path) => client.watch(path, { signal: ending.signal }));
      for (const watch of watches) void watch.forEach(({ type }) => void events.push(type)).catch(() => undefined);
      await Promise.all(watches.map((watch) => watch.ready()));
      for (const path of paths) await client.create(path);
      while (events.length < paths.length) await new Promise((resolve) => setTimeout(resolve, 5));
      ending.abort();
      return events;
    });
    expect(told).toEqual(Array.from({ length: 7 }, () => 'created'));
  });

  it('nine browser tabs can watch one server if at most five of them are visible', async () => {
    const pages = await Promise.all(
      Array.from({ length: 9 }, (_, at) => browser.open(endpoints().slice(0, 1), { isHidden: at >= 5 })),
    );
    const told = pages.map((each) =>
      each.evaluate(async () => {
        const watch = client.watch('/nine');
        Object.assign(globalThis, { ready: watch.ready() });
        for await (const event of watch) return event.type;
        return undefined;
      }),
    );
    await Promise.all(pages.map((each) => each.waitForFunction('globalThis.ready')));
    await Promise.all(pages.map((each) => each.evaluate('ready')));
    await pages[8]!.evaluate(() => client.create('/nine'));
    expect(await Promise.all(told)).toEqual(Array.from({ length: 9 }, () => 'created'));
    await Promise.all(pages.map((each) => each.close()));
  });
});
