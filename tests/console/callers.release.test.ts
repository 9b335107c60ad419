import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { createClient } from '@zkl/client-sdk';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { fileWith, hashOf, POLICY, startGuarded, tokenOf } from '../auth/support.ts';
import { nginxPath, startNginx, startNginxWith } from '../browser/nginx.ts';
import { startZkl } from '../cli/run-zkl.ts';
import { Cleanup } from '../support/cleanup.ts';
import { freePort } from '../support/ports.ts';
import { newAuthority } from '../tls/support.ts';
import { expectNoOverflow, hasChromium, screenshot, signIn, useChromium } from './harness.ts';
import { expireJwts, jwtOf, jwtOptions } from './jwt.ts';
import {
  append,
  button,
  confirm,
  dialog,
  editor,
  expectText,
  goTo,
  row,
  untilWatching,
  upload,
} from './tree-support.ts';

const PATH = '/top/app/a';

async function start(cleanup: Cleanup, policy = POLICY) {
  const auth = await jwtOptions(cleanup);
  const guarded = await startGuarded(cleanup, { console: 'on', corsAllowedOrigins: [], auth }, policy);
  const ops = cleanup.use(createClient({ endpoints: [guarded.baseUrl], credentials: { token: tokenOf('ops') } }));
  await ops.set(PATH, 'stored');
  return { ...guarded, ops };
}

/** Starts nginx with the settings of the docs, and resolves with the address of the path prefix. */
async function startProxy(cleanup: Cleanup, baseUrl: string, hasTls: boolean): Promise<string> {
  const docs = readFileSync(new URL('../../docs/operating/proxies.md', import.meta.url), 'utf8');
  const location = /```nginx\n(location .*?)```/s.exec(docs)![1]!.replace('http://10.0.0.1:7001', baseUrl);
  if (!hasTls) return `${await startNginx(cleanup, location)}/ops/zkl`;
  const { certFile, keyFile } = await (await newAuthority(cleanup)).server();
  const port = await freePort();
  const tls = `ssl_certificate ${certFile}; ssl_certificate_key ${keyFile};`;
  await startNginxWith(cleanup, port, `server { listen 127.0.0.1:${port} ssl http2; ${tls} ${location} }`);
  return `https://localhost:${port}/ops/zkl`;
}

const storageOf = (page: Page) => page.evaluate<string>('JSON.stringify(sessionStorage)');

describe.skipIf(!hasChromium)('the callers of one browser tab', () => {
  const open = useChromium();

  it('a draft is shown only to the caller who typed it, and outlasts the visit of another', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await start(cleanup);
    const page = await open(baseUrl, `#/tree${PATH}`);
    page.on('dialog', (prompt) => void prompt.accept());
    await signIn(page, tokenOf('ops'));
    await append(page, ' draft');
    await page.reload();
    await signIn(page, tokenOf('app'));
    await expectText(editor(page), 'stored');
    expect(await editor(page).textContent()).toBe('stored');
    expect(await page.getByText('unsaved draft').count()).toBe(0);
    await button(page, 'Sign out app').click();
    await signIn(page, tokenOf('ops'));
    await expectText(editor(page), 'stored draft');
  });

  it('signing out removes the token and the drafts only if the question is confirmed', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await start(cleanup);
    const page = await open(baseUrl, `#/tree${PATH}`);
    await page.getByLabel('Remember').check();
    await signIn(page, tokenOf('ops'));
    await append(page, ' draft');
    const answers = ['dismiss', 'accept', 'accept'] as ('dismiss' | 'accept')[];
    page.on('dialog', (prompt) => void prompt[answers.shift()!]());
    await button(page, 'Sign out ops').click({ noWaitAfter: true });
    await expect.poll(() => answers.length).toBe(2);
    await page.reload();
    await expectText(editor(page), 'stored draft');

    await button(page, 'Sign out ops').click();
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    expect([answers, await storageOf(page)]).toEqual([[], '{}']);
  });

  it('nothing of a caller stays on the page when the token file of zkl console names another', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, ops, setPolicy } = await start(cleanup);
    const tokenFile = await fileWith(cleanup, tokenOf('ops'));
    const proxy = cleanup.use(startZkl(['console', '--json', '--endpoints', baseUrl, '--token-file', tokenFile]));
    const link = new URL((await proxy.line(({ command }) => command === 'console'))['url'] as string);
    const page = await open(link.origin, link.hash);
    await page.getByRole('link', { name: 'Changes' }).click();
    await untilWatching(page, ops, '/top/apple');
    await goTo(page, PATH);
    await append(page, ' draft');
    await page.evaluate('window.inMemory = true');
    await writeFile(tokenFile, tokenOf('reader'));
    await setPolicy(POLICY.replace(hashOf(tokenOf('ops')), hashOf('renewed')));
    await expectText(page.locator('.caller'), 'reader');
    expect(await page.evaluate('window.inMemory')).toBeUndefined();
    await expectText(editor(page), 'stored');
    expect(await editor(page).textContent()).toBe('stored');
    await page.getByRole('link', { name: 'Changes' }).click();
    await page.getByText('No changes yet').waitFor();
  });

  it('the rows of a visitor without a token are gone after signing in', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, ops } = await start(cleanup, `${POLICY}  - { to: anyone, path: /, allow: [read] }\n`);
    const page = await open(baseUrl, '#/changes');
    await untilWatching(page, ops, '/top/apple');
    await ops.create('/last');
    await row(page, '/last').waitFor();
    await button(page, 'Sign in').click();
    await signIn(page, tokenOf('ops'));
    await page.getByText('No changes yet').waitFor();
  });

  it('a text that cannot be a token is refused in the words of the page', async () => {
    await using cleanup = new Cleanup();
    const page = await open((await start(cleanup)).baseUrl);
    await signIn(page, `Bearer ${tokenOf('ops')}`);
    await expectText(page.getByRole('alert'), 'This is not a token');
    await screenshot(page, 'sign-in-not-a-token');
    await expectNoOverflow(page, 'sign-in-not-a-token');
  });

  it('a znode says why it is not shown while the token is revoked', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, setPolicy } = await start(cleanup);
    const page = await open(baseUrl, '#/tree/top/app');
    await signIn(page, tokenOf('app'));
    await button(page, 'Children').waitFor();
    await setPolicy(POLICY.replace(hashOf(tokenOf('app')), hashOf('renewed')));
    await button(dialog(page), 'Close').click();
    await goTo(page, PATH);
    await expectText(page.getByRole('region', { name: 'Znode' }), 'Sign in again');
    await page.getByText('Disconnected: may be stale').waitFor();
    await screenshot(page, 'value-revoked');
    await expectNoOverflow(page, 'value-revoked');
    await button(page, 'Sign in again').click();
    await signIn(page, 'renewed');
    await expectText(editor(page), 'stored');
  });

  it('the failure of an action is still shown after its caller has signed in again', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, setPolicy } = await start(cleanup);
    const page = await open(baseUrl, `#/tree${PATH}`);
    await signIn(page, tokenOf('app'));
    await append(page, ' draft');
    await button(page, 'Review and save').click();
    const release = new AbortController();
    const released = once(release.signal, 'abort');
    await page.route(/\/(Transact|Exchange)$/, (route) => released.then(() => route.continue()));
    await button(dialog(page), 'Save').click();
    await button(dialog(page), 'Close').click();
    await setPolicy(POLICY.replace(hashOf(tokenOf('app')), hashOf('renewed')));
    release.abort();
    const notice = page.locator('.failure');
    await notice.waitFor();
    await signIn(page, 'renewed');
    await dialog(page).waitFor({ state: 'detached' });
    expect(await notice.count()).toBe(1);
  });

  it.skipIf(nginxPath === undefined).each(['HTTP/1.1', 'TLS and HTTP/2'])(
    'a caller who renews a JWT keeps drafts and changes, behind nginx with a path prefix and %s',
    async (protocol) => {
      await using cleanup = new Cleanup();
      const { baseUrl, ops } = await start(cleanup);
      const url = await startProxy(cleanup, baseUrl, protocol !== 'HTTP/1.1');
      const page = await open(url, `#/tree${PATH}`, { ignoreHTTPSErrors: true });
      page.on('dialog', (prompt) => void prompt.accept());
      await page.getByLabel('Remember').check();
      await signIn(page, jwtOf('app'));
      await append(page, ' draft');
      await page.getByRole('link', { name: 'Changes' }).click();
      await untilWatching(page, ops, '/top/app');
      await ops.create('/top/app/before');
      await row(page, 'before').waitFor();

      expireJwts(cleanup);
      await dialog(page).getByText('has expired').waitFor();
      await ops.create('/top/app/meanwhile');
      await screenshot(page, 'changes-expired');
      await page.getByLabel('Remember').check();
      await signIn(page, jwtOf('app'));
      await row(page, 'meanwhile').waitFor();
      expect([await row(page, 'before').count(), await row(page, 'missing').count()]).toEqual([1, 0]);

      await goTo(page, PATH);
      expireJwts(cleanup);
      await page.reload();
      await page.getByText('has expired').waitFor();
      await signIn(page, jwtOf('app'));
      await button(page, 'Review and save').click();
      await confirm(page, 'Save');
      expect((await ops.get(PATH)).text()).toBe('stored draft');
      await page.getByText('No unsaved changes').waitFor();

      // The request is larger than nginx accepts by default.
      await upload(page, Buffer.alloc(1_048_576, 0xff));
      await confirm(page, 'Save');
      expect((await ops.get(PATH)).stat.dataLength).toBe(1_048_576);
    },
  );
});
