/** Drives the console in Chromium. Servers come from `tests/support`, with `console: 'on'`. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { AxeResults } from 'axe-core';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { chromiumPath, launchChromium } from '../browser/browser.ts';
import { scrollsSideways } from '../lab/support.ts';
import { PATIENCE_MS } from '../support/until.ts';

export const hasChromium = chromiumPath !== undefined;

const DESKTOP = { width: 1440, height: 860 };
/** The viewport of a 1280 by 800 pixel window at 200% zoom. */
const ZOOMED = { width: 640, height: 400 };
const PHONE = { width: 360, height: 740 };

/**
 * Opens the console in a new browser context, which is closed when the test ends. The test fails
 * if the page throws or violates its content security policy.
 *
 * @param baseUrl - The address of a server, without a trailing slash.
 * @param fragment - The view, such as `#/tree/config`.
 */
export type OpenConsole = (baseUrl: string, fragment?: string, options?: BrowserContextOptions) => Promise<Page>;

/** Starts one Chromium for the enclosing file or `describe` block. */
export function useChromium(): OpenConsole {
  let browser: Browser;
  beforeAll(async () => {
    browser = await launchChromium();
  });
  afterAll(() => browser.close());
  return async (baseUrl, fragment = '', options = {}) => {
    // Reduce motion, because animations cost much CPU time without a GPU.
    const context = await browser.newContext({ viewport: DESKTOP, reducedMotion: 'reduce', ...options });
    context.setDefaultTimeout(Number(process.env['CONSOLE_TIMEOUT_MS'] ?? PATIENCE_MS));
    const problems: string[] = [];
    context.on('weberror', (error) => problems.push(error.error().stack ?? error.error().message));
    await context.exposeFunction('reportViolation', (text: string) => problems.push(text));
    await context.addInitScript(`addEventListener('securitypolicyviolation', (event) =>
      reportViolation(['CSP violation:', event.violatedDirective, event.blockedURI, event.sample].join(' ')), true)`);
    onTestFinished(async () => {
      await context.close();
      expect(problems).toEqual([]);
    });
    const page = await context.newPage();
    await page.goto(`${baseUrl}/console/${fragment}`);
    return page;
  };
}

/** Fills in the sign-in form, and submits it. */
export async function signIn(page: Page, token: string): Promise<void> {
  await page.getByLabel('Token', { exact: true }).fill(token);
  await page.keyboard.press('Enter');
}

/** Expects that axe-core finds nothing, with the light and with the dark theme. */
export async function expectAccessible(page: Page): Promise<void> {
  if (await page.evaluate('typeof axe === "undefined"'))
    await page.evaluate(readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'));
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme });
    // The themes differ only in colors, so one run of the other rules is enough.
    const only = colorScheme === 'dark' ? { runOnly: ['color-contrast', 'link-in-text-block'] } : {};
    const options = JSON.stringify({ ...only, preload: false, resultTypes: ['violations'] });
    const violations = await page.evaluate<AxeResults['violations']>(`axe.run(${options}).then((r) => r.violations)`);
    const findings = violations.flatMap(({ id, nodes }) => nodes.map((n) => `${id}: ${n.html} ${n.failureSummary}`));
    expect(findings, colorScheme).toEqual([]);
  }
}

/** Expects that neither the document nor `main` scrolls sideways, at 200 % zoom and on a phone. */
export async function expectNoOverflow(page: Page, screenshotName?: string): Promise<void> {
  const mainScrolls = `[...document.querySelectorAll('main, dialog')].some((e) => e.scrollWidth > e.clientWidth)`;
  for (const size of [ZOOMED, PHONE, DESKTOP]) {
    await page.setViewportSize(size);
    if (screenshotName !== undefined && size === PHONE) await screenshot(page, `${screenshotName}-phone`);
    const overflows = async (): Promise<boolean> => (await scrollsSideways(page)) || page.evaluate(mainScrolls);
    await expect.poll(overflows, { message: `overflow at ${size.width} px`, timeout: 10_000 }).toBe(false);
  }
}

/** Saves `name.png` in the directory that `CONSOLE_SCREENSHOTS` names, if that variable is set. */
export async function screenshot(page: Page, name: string): Promise<void> {
  const directory = process.env['CONSOLE_SCREENSHOTS'];
  if (directory !== undefined) await page.screenshot({ path: join(directory, `${name}.png`), fullPage: true });
}

/** Presses Tab until the element with this accessible name has the focus. */
export async function tabTo(page: Page, name: string): Promise<void> {
  const focused = `(document.activeElement.ariaLabel ?? document.activeElement.textContent).trim()`;
  await page
    .getByRole('button', { name, exact: true })
    .or(page.getByRole('link', { name, exact: true }))
    .first()
    .waitFor();
  for (let presses = 0; presses < 100; presses++) {
    if ((await page.evaluate(focused)) === name) return;
    await page.keyboard.press('Tab');
  }
  throw new Error(`"${name}" cannot be reached with the Tab key`);
}
