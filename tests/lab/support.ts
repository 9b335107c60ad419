import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname } from 'node:path';
import { gzipSync } from 'node:zlib';
import type { Page } from 'playwright-core';

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.css': 'text/css',
  '.js': 'text/javascript',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
};
const FOLDER = '/some/folder/';

/** Starts a static web server that serves files under a subdirectory, and 404 for anything else. */
export async function serveFiles(
  read: (path: string) => string | Uint8Array | undefined,
): Promise<{ url: string } & Disposable> {
  const server = createServer(({ url = '' }, response) => {
    const content = url.startsWith(FOLDER) ? read(url.slice(FOLDER.length)) : undefined;
    if (content === undefined) response.writeHead(404).end();
    else
      response
        .writeHead(200, { 'content-type': TYPES[extname(url) || '.html'] ?? 'text/plain', 'content-encoding': 'gzip' })
        .end(gzipSync(content));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${FOLDER}`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}

/**
 * Runs the lab page's script in a worker, and returns the trace hashes of the first `seeds` seeds.
 */
export function hashesInPage(page: Page, seeds: number): Promise<string[]> {
  return page.evaluate(`new Promise((resolve, reject) => {
    const worker = new Worker(URL.createObjectURL(new Blob([document.scripts[0].textContent])));
    const hashes = [];
    worker.onerror = reject;
    worker.onmessage = ({ data }) => {
      if (hashes.push(data.traceHash) < ${seeds} && data.outcome === 'running') return;
      worker.terminate();
      resolve([...hashes]);
    };
    worker.postMessage('');
  })`);
}

export function scrollsSideways(page: Page): Promise<boolean> {
  return page.evaluate('document.documentElement.scrollWidth > document.documentElement.clientWidth');
}
