import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.js';
import { startServer } from '../support/cluster.js';
import { membersOf } from '../support/ports.js';
import { until } from '../support/until.js';
import { chromiumPath, findProgram, TestBrowser } from './browser.js';

const nginxPath = findProgram('nginx');
const isMissing = chromiumPath === undefined || nginxPath === undefined;
const missing = isMissing ? ' (skipped: this machine has no Chromium, or no nginx)' : '';

/** nginx with the settings that it has when it is installed, before a page and a server. */
async function startNginx(cleanup: Cleanup, pageUrl: string, serverUrl: string): Promise<string> {
  const folder = await temporaryDirectory(cleanup);
  await mkdir(join(folder, 'logs'));
  const address = Object.values(await membersOf(1))[0]!;
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  const config = `
    daemon off; pid nginx.pid; error_log stderr; worker_processes 1;
    events {}
    http {
      access_log off; ${temporary.join(' ')}
      server {
        listen ${address};
        location / { proxy_pass ${pageUrl}; }
        location /zkl/ { proxy_pass ${serverUrl}/; }
      }
    }`;
  await writeFile(join(folder, 'nginx.conf'), config);
  const nginx = spawn(nginxPath!, ['-p', folder, '-c', 'nginx.conf'], { stdio: 'ignore' });
  cleanup.add(async () => {
    const exited = once(nginx, 'exit');
    nginx.kill();
    await exited;
  });
  await until('nginx', () =>
    fetch(`http://${address}/`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  return `http://${address}`;
}

it.skipIf(isMissing)(`a page behind nginx reads, writes and watches${missing}`, async () => {
  await using cleanup = new Cleanup();
  const { baseUrl } = await startServer(cleanup, { corsAllowedOrigins: ['loopback'] });
  const browser = await TestBrowser.start(cleanup);
  const url = await startNginx(cleanup, browser.url, baseUrl);
  const page = await browser.open([`${url}/zkl`], { url });
  const told = await page.evaluate(async () => {
    const watch = client.watch('/proxied', { data: true });
    await watch.ready();
    await client.create('/proxied', 'one');
    for await (const event of watch) {
      if (event.type === 'created') return new TextDecoder().decode(event.data);
    }
    return undefined;
  });
  expect(told).toBe('one');
});
