import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { ROOT } from '../../tools/lab/bundle.js';
import { buildSite } from '../../tools/site/build-site.js';
import { renderMarkdown } from '../../tools/site/render.js';
import { chromiumPath, launchChromium } from '../browser/browser.js';
import { scrollsSideways, serveFiles } from './support.js';

let url: string;

beforeAll(async () => {
  const folder = mkdtempSync(join(tmpdir(), 'zkl-site-'));
  execFileSync(process.execPath, ['--import', 'tsx', 'tools/site/main.ts', '--out', folder], { cwd: ROOT });
  const server = await serveFiles((path) =>
    existsSync(join(folder, path)) ? readFileSync(join(folder, path)) : undefined,
  );
  url = server.url;
  return () => {
    server[Symbol.dispose]();
    rmSync(folder, { recursive: true });
  };
});

it('every link and anchor of the site leads somewhere, and every page of docs is reached', async () => {
  const texts = new Map<string, string>();
  const links = new Set([`${url}index.html`]);
  for (const link of links) {
    const [address = '', anchor] = link.split('#');
    if (!texts.has(address)) {
      const response = await fetch(address);
      expect(response.status, link).toBe(200);
      const text = (await response.text()).replace(/<script>[^]*<\/script>/, '');
      texts.set(address, text);
      for (const [, target] of text.matchAll(/ (?:href|src)="(?![a-z]+:|\/\/)([^"]*)"/g))
        links.add(new URL(target!, address).href);
    }
    if (anchor !== undefined)
      expect(texts.get(address)!.includes(` id="${decodeURIComponent(anchor)}"`), link).toBe(true);
  }
  const pages = readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.md'),
  );
  const addressOf = (name: string): string =>
    new URL(name.replace('README', 'index').replace(/md$/, 'html'), `${url}docs/`).href;
  expect(pages.filter((name) => !texts.has(addressOf(name)))).toEqual([]);
});

it('links to code lead to the repository, if it is named', async () => {
  const site = await buildSite('https://example.org/zkl/');
  expect(site.get('index.html')).toContain('href="https://example.org/zkl/LICENSE"');
  expect(site.has('LICENSE.html')).toBe(false);
});

it('a placeholder in a sentence stays text', () => {
  expect(renderMarkdown('Give <name> here.', String)).toBe('<p>Give &#60;name&#62; here.</p>\n');
});

it.skipIf(chromiumPath === undefined)(
  'a phone gets from the front page to the lab and the docs (needs Chromium)',
  async () => {
    await using browser = await launchChromium();
    const page = await browser.newPage({ viewport: { width: 360, height: 740 }, reducedMotion: 'reduce' });
    page.setDefaultTimeout(120_000);
    await page.goto(`${url}index.html`);
    expect(await scrollsSideways(page)).toBe(false);
    await page.getByRole('img', { name: 'Five servers' }).click();
    await page.getByRole('button', { name: 'Kill the leader' }).waitFor();
    await page.getByRole('link', { name: 'Docs' }).click();
    await page.getByRole('link', { name: 'Options', exact: true }).click();
    await page.waitForURL(/options\.html$/);
    expect(await scrollsSideways(page)).toBe(false);
  },
);
