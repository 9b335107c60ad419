import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { createClient } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import type { Page } from 'playwright-core';
import { describe, expect, it } from 'vitest';
import { fileWith, hashOf, POLICY, startGuarded, tokenOf } from '../auth/support.ts';
import { nginxPath, startNginx } from '../browser/nginx.ts';
import { startZkl, temporaryFolder, zkl } from '../cli/run-zkl.ts';
import { Cleanup } from '../support/cleanup.ts';
import { openSession } from './clients.ts';
import { expectAccessible, expectNoOverflow, hasChromium, screenshot, signIn, useChromium } from './harness.ts';
import { expireJwts, jwtOf, jwtOptions } from './jwt.ts';

const pagesOf = (page: Page) => async () =>
  (await page.getByRole('navigation', { name: 'Pages' }).getByRole('link').allInnerTexts()).map((name) => name.trim());

describe.skipIf(!hasChromium)('access to the console', () => {
  const open = useChromium();

  it('the console shows each caller only its own pages and paths, and stores a token only on request', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startGuarded(cleanup, { console: 'auto' });
    const credentials = { token: tokenOf('ops') };
    const session = await openSession(cleanup, { endpoints: [baseUrl], credentials, name: 'hidden-host' });
    for (const path of ['/top/app/lock', '/top/apple/lock']) await new Lock(session, path).acquire();
    const page = await open(baseUrl, '#/locks');
    await signIn(page, 'wrong');
    await page.getByRole('alert').getByText('The token was refused').waitFor();
    await expectAccessible(page);
    await screenshot(page, 'sign-in');
    await expectNoOverflow(page);

    await signIn(page, tokenOf('app'));
    await page.getByRole('link', { name: '/top/app/lock' }).waitFor();
    expect(await pagesOf(page)()).toEqual(['Tree', 'Locks', 'Schedules', 'Changes']);
    expect(await page.locator('body').innerText()).not.toMatch(/apple|hidden-host/);
    expect(await page.evaluate('JSON.stringify([sessionStorage, localStorage, document.cookie])')).not.toContain(
      'secret',
    );
    await screenshot(page, 'tenant');

    await page.reload();
    await page.getByLabel('Remember').check();
    await signIn(page, tokenOf('monitor'));
    await expect.poll(pagesOf(page)).toEqual(['Cluster', 'Sessions', 'Clients']);
    await page.reload();
    await page.getByRole('link', { name: 'Sessions' }).click();
    await page.getByRole('link', { name: 'hidden-host' }).waitFor();
    expect(await page.locator('body').innerText()).not.toContain('/top');

    await page.getByRole('button', { name: 'Sign out monitor' }).click();
    await signIn(page, tokenOf('idle'));
    await page.getByText('allows idle neither').waitFor();
  });

  it('the console asks for a new token when one expires, and keeps what was typed', async () => {
    await using cleanup = new Cleanup();
    const auth = await jwtOptions(cleanup);
    const { baseUrl } = await startGuarded(cleanup, { console: 'auto', auth });
    const page = await open(baseUrl, '#/locks');
    await signIn(page, jwtOf('ops'));
    await page.getByRole('searchbox').fill('typed');

    expireJwts(cleanup);
    await page.getByRole('dialog').getByText('has expired').waitFor();
    await expectAccessible(page);
    await screenshot(page, 'expired');
    await page.keyboard.press('Escape');
    await page.getByRole('button', { name: 'Sign in again' }).click();
    await signIn(page, jwtOf('app'));
    await page.getByText('This token belongs to app, not to ops').waitFor();
    await signIn(page, jwtOf('ops'));
    await page.getByRole('dialog').waitFor({ state: 'detached' });

    const session = await openSession(cleanup, { endpoints: [baseUrl], credentials: { token: tokenOf('ops') } });
    await new Lock(session, '/typed').acquire();
    await page.getByRole('link', { name: '/typed' }).waitFor();
    expect(await page.getByRole('searchbox').inputValue()).toBe('typed');
  });

  it.skipIf(nginxPath === undefined)(
    'the console works below a path prefix, with the nginx settings of the docs',
    async () => {
      await using cleanup = new Cleanup();
      const { baseUrl } = await startGuarded(cleanup, { console: 'auto', corsAllowedOrigins: [] });
      const docs = readFileSync(new URL('../../docs/operating/proxies.md', import.meta.url), 'utf8');
      const location = /```nginx\n(location .*?)```/s.exec(docs)![1]!.replace('http://10.0.0.1:7001', baseUrl);
      const url = await startNginx(cleanup, location + location.replace('/ops/zkl/', '/ops/other/'));
      const page = await open(`${url}/ops/zkl`);
      await page.goto(`${url}/ops/zkl/`);
      await page.getByLabel('Remember').check();
      await signIn(page, tokenOf('ops'));
      await page.getByRole('link', { name: 'Sessions' }).click();
      await page.getByText('No session is open').waitFor();
      expect(page.url()).toBe(`${url}/ops/zkl/console/#/sessions`);
      // Another prefix may be another cluster, which must not receive the token.
      await page.goto(`${url}/ops/other/`);
      await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    },
  );

  it.skipIf(nginxPath === undefined)(
    'the console works behind a proxy with basic authentication, with and without a token',
    async () => {
      await using cleanup = new Cleanup();
      const policy = `${POLICY}  - { to: anyone, path: /top, allow: [read] }\n`;
      const { baseUrl } = await startGuarded(cleanup, { console: 'auto', corsAllowedOrigins: [] }, policy);
      await using ops = createClient({ endpoints: [baseUrl], credentials: { token: tokenOf('ops') } });
      await ops.create('/top/app.yaml', 'a: 1\n');
      const guard = `if ($http_authorization != "Basic ${btoa('anna:door')}") { return 401; }`;
      const challenge = `add_header WWW-Authenticate 'Basic realm="ops"' always; proxy_set_header Host $http_host;`;
      const url = await startNginx(
        cleanup,
        `location / { ${guard} ${challenge} proxy_pass ${baseUrl}/; proxy_http_version 1.1; proxy_buffering off; }`,
      );
      const page = await open(url, '#/tree/top/app.yaml', { httpCredentials: { username: 'anna', password: 'door' } });
      await page.getByText('Read-only').waitFor();
      await page.getByRole('button', { name: 'Sign in' }).click();
      await signIn(page, tokenOf('ops'));
      await page.getByRole('region', { name: 'History' }).getByText('by ops').waitFor();
      await page.getByRole('textbox', { name: 'Value', exact: true }).press('Control+End');
      await page.keyboard.insertText('hosts: [db1');
      await screenshot(page, 'value-caller');
      await page.getByRole('button', { name: 'Review and save' }).click();
      await page.getByRole('dialog').getByText('not valid YAML, in line 2').waitFor();
      await screenshot(page, 'value-invalid-yaml');
    },
  );

  it('zkl console continues by itself when its token file is renewed', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl, setPolicy } = await startGuarded(cleanup);
    const tokenFile = await fileWith(cleanup, tokenOf('ops'));
    const proxy = cleanup.use(startZkl(['console', '--json', '--endpoints', baseUrl, '--token-file', tokenFile]));
    const link = new URL((await proxy.line(({ command }) => command === 'console'))['url'] as string);
    const page = await open(link.origin, link.hash);
    await page.getByRole('heading', { name: 'The only server is up.' }).waitFor();
    await setPolicy(POLICY.replace(hashOf(tokenOf('ops')), hashOf('renewed')));
    await page.getByRole('dialog').getByText('Renew its token file').waitFor();
    await writeFile(tokenFile, 'renewed');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    await page.getByRole('heading', { name: 'The only server is up.' }).waitFor();
  });

  it("`zkl console` uses the certificate of a local cluster, and survives the leader's death", async () => {
    await using folder = await temporaryFolder();
    const local = ['--data-dir', folder.path];
    expect((await zkl(['cluster', 'start', '--tls', ...local])).stderr).toContain(
      'web console: run `zkl console --data-dir ',
    );
    await using proxy = startZkl(['console', '--json', ...local]);
    const link = new URL((await proxy.line(({ command }) => command === 'console'))['url'] as string);
    const page = await open(link.origin);
    await page.getByRole('heading', { name: 'This browser is not connected' }).waitFor();
    await screenshot(page, 'not-connected');
    await page.goto(link.href);
    await page.getByRole('heading', { name: 'All 3 servers are up.' }).waitFor();
    expect(page.url()).toBe(`${link.origin}/console/`);
    expect(await page.locator('.caller').innerText()).toContain('ops');

    expect((await zkl(['cluster', 'kill-leader', ...local])).code).toBe(0);
    await page.getByRole('heading', { name: '2 of 3 servers are up.' }).waitFor();
    await screenshot(page, 'proxied');
    const tab = await page.context().newPage();
    await tab.goto(`${link.origin}/console/#/locks`);
    await tab.getByText('No lock is held').waitFor();
    await proxy.stop();
    await tab.getByRole('alert').getByText('Check that zkl console and the servers run.').waitFor();
  });
});
