import type { Client } from '@zkl/client-sdk/web';
import { build } from 'esbuild';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { chromium, type Browser, type BrowserContext, type Page } from 'playwright-core';
import type { Cleanup } from '../support/cleanup.ts';
import type * as entry from './page-entry.ts';

/** The globals of the test page: the SDK's bundled browser entry point, and a client. */
declare global {
  var zkl: typeof entry;
  var client: Client;
}

/** Finds a program by any of its names, on the PATH or in /usr/sbin. */
export function findProgram(...names: string[]): string | undefined {
  const folders = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin'];
  return names.flatMap((name) => folders.map((folder) => join(folder, name))).find((path) => existsSync(path));
}

/** The path of Chromium or Chrome, or undefined if neither is installed. */
export const chromiumPath = findProgram('chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable');

/** Starts a Chromium that can resolve only loopback addresses. */
export function launchChromium(): Promise<Browser> {
  if (chromiumPath === undefined) throw new Error('This needs Chromium or Chrome on the PATH.');
  const args = ['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost'];
  // Chromium's sandbox does not work as root, which many CI machines use.
  if (process.getuid?.() === 0) args.push('--no-sandbox');
  return chromium.launch({ executablePath: chromiumPath, args });
}

/** A browser, and a web server for an empty page that loads the SDK. */
export class TestBrowser {
  readonly url: string;
  readonly #context: BrowserContext;

  private constructor(url: string, context: BrowserContext) {
    this.url = url;
    this.#context = context;
  }

  static async start(cleanup: Cleanup): Promise<TestBrowser> {
    const { outputFiles } = await build({
      entryPoints: [fileURLToPath(new URL('./page-entry.ts', import.meta.url))],
      bundle: true,
      write: false,
      format: 'iife',
      globalName: 'zkl',
      platform: 'browser',
      conditions: ['@zkl/source'],
      logLevel: 'silent',
    });
    const page = `<!doctype html><meta charset="utf-8"><title>zkl</title><script>${outputFiles[0]!.text}</script>`;
    const server = createServer((_, response) => {
      response.writeHead(200, { 'content-type': 'text/html' });
      response.end(page);
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    cleanup.add(() => {
      server.closeAllConnections();
      server.close();
    });
    const browser = await launchChromium();
    cleanup.add(() => browser.close());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    return new TestBrowser(url, await browser.newContext());
  }

  /**
   * Opens a tab with a client.
   *
   * @param endpoints - The addresses of the cluster.
   * @param options - `url` is the page to load. `isHidden` makes the page report itself as a
   *   background tab, which a headless browser never does.
   */
  async open(endpoints: readonly string[], { isHidden = false, url = this.url } = {}): Promise<Page> {
    const page = await this.#context.newPage();
    if (isHidden) await hide(page);
    await page.goto(url);
    await page.evaluate((addresses) => {
      globalThis.client = zkl.createClient({ endpoints: addresses, timeoutMs: 10_000 });
    }, endpoints);
    return page;
  }
}

async function hide(page: Page): Promise<void> {
  await page.addInitScript(`Object.defineProperty(document, 'visibilityState', { get: () => 'hidden' })`);
}
