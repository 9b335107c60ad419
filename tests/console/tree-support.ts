/** Helpers for the tests of the pages Tree, Value and Changes. */
import { createClient, type Client } from '@zkl/client-sdk';
import type { Locator, Page } from 'playwright-core';
import { expect } from 'vitest';
import type { Cleanup } from '../support/cleanup.ts';
import { startServer, type TestServerOptions } from '../support/cluster.ts';

export async function startConsole(cleanup: Cleanup, options: TestServerOptions = {}) {
  const { baseUrl, server } = await startServer(cleanup, { console: 'on', ...options });
  return { baseUrl, server, client: cleanup.use(createClient({ endpoints: [baseUrl] })) };
}

export const button = (within: Page | Locator, name: string | RegExp): Locator =>
  within.getByRole('button', { name, exact: true });
export const editor = (page: Page): Locator => page.getByRole('textbox', { name: 'Value', exact: true });
export const dialog = (page: Page): Locator => page.getByRole('dialog');

/** The row of the tree with this name. Its accessible name continues with its stat. */
export const treeRow = (page: Page, name: string): Locator =>
  page.getByRole('treeitem', { name: new RegExp(`^${name.replace(/[^\w ]/g, '\\$&')} \\d`) });

export async function goTo(page: Page, path: string, view = 'tree'): Promise<void> {
  await page.evaluate(
    `location.hash = ${JSON.stringify(`#/${view}${path.split('/').map(encodeURIComponent).join('/')}`)}`,
  );
  if (view === 'tree') await page.getByRole('heading', { level: 1, name: path, exact: true }).waitFor();
}

/** Appends text in the console's value editor, which must already be in edit mode. */
export async function append(page: Page, text: string): Promise<void> {
  await editor(page).press('Control+End');
  await page.keyboard.type(text);
}

/** Confirms the open dialog, and waits until it has closed. */
export async function confirm(page: Page, verb: string): Promise<void> {
  await button(dialog(page), verb).click();
  await dialog(page).waitFor({ state: 'detached' });
}

export async function expectText(locator: Locator, text: string): Promise<void> {
  await expect
    .poll(() => locator.textContent(), { timeout: Number(process.env['CONSOLE_TIMEOUT_MS'] ?? 60_000) })
    .toContain(text);
}

/** Hides or shows the page. Without a window, Chromium treats no page as hidden. */
export async function setHidden(page: Page, isHidden: boolean): Promise<void> {
  await page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'))`);
}

export const row = (page: Page, text: string | RegExp): Locator => page.getByRole('row').filter({ hasText: text });

/** Writes until Changes shows a change, because its watch starts some time after it has loaded. */
export async function untilWatching(page: Page, client: Client, path: string): Promise<void> {
  await expect.poll(async () => (await client.set(path, 'ready'), row(page, path).count())).toBeGreaterThan(0);
}

export async function upload(page: Page, buffer: Buffer): Promise<void> {
  const [chooser] = await Promise.all([page.waitForEvent('filechooser'), button(page, 'Upload').click()]);
  await chooser.setFiles({ name: 'file', mimeType: 'application/octet-stream', buffer });
}
