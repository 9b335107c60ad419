import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { chromiumPath, TestBrowser } from './browser.ts';
import { nginxPath, startNginx } from './nginx.ts';

const isMissing = chromiumPath === undefined || nginxPath === undefined;
const missing = isMissing ? ' (skipped: this machine has no Chromium, or no nginx)' : '';

it.skipIf(isMissing)(`a page behind nginx reads, writes and watches${missing}`, async () => {
  await using cleanup = new Cleanup();
  const { baseUrl } = await startServer(cleanup, { corsAllowedOrigins: ['loopback'] });
  const browser = await TestBrowser.start(cleanup);
  const locations = `location / { proxy_pass ${browser.url}; } location /zkl/ { proxy_pass ${baseUrl}/; }`;
  const url = await startNginx(cleanup, locations);
  const page = await browser.open([`${url}/zkl`], { url });
  const told = await page.evaluate(async () => {
    const watch = client.watch('/proxied', { data: true });
    await watch.ready();
    await client.create('/proxied', 'one');
    for await (const event of watch) {
      if (event.type === 'created') return new TextDecoder().decode(event.data!);
    }
    return undefined;
  });
  expect(told).toBe('one');
});
