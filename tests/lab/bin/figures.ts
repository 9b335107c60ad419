/**
 * `npx nx lab-figures tests`: measures the lab page's performance, and compares its trace hashes
 * with those of Node.js.
 *
 * It needs an otherwise idle machine. The targets:
 *
 * - 1 s to the first animated message, with a cold cache at 10 Mbit/s.
 * - 60 frames/s with 4 ms of script each, during a burst of messages among 7 servers.
 * - After 10,000 events, 50 ms to step back, and 150 ms for an action in the past.
 */
import { execFileSync } from 'node:child_process';
import { gzipSync } from 'node:zlib';
import { parseMoment } from '@zkl/lab/run/moment-link';
import { Run } from '@zkl/lab/run/run';
import type { Page } from 'playwright-core';
import { buildPage } from '../../../tools/lab/build-page.ts';
import { bundle } from '../../../tools/lab/bundle.ts';
import { launchChromium } from '../../browser/browser.ts';
import { hashesInPage, serveFiles } from '../support.ts';

const SEEDS = 100;
const html = await buildPage();
using server = await serveFiles(() => html);
await using browser = await launchChromium();
const url = `${server.url}index.html`;

/** Prints the medians of five tries, each in a new tab with nothing cached. */
async function measure(what: string, once: (page: Page) => Promise<number[]>): Promise<void> {
  const tries: number[][] = [];
  for (let i = 0; i < 5; i++) {
    await using page = await browser.newPage();
    tries.push(await once(page));
  }
  const medians = tries[0]!.map((_, index) =>
    tries
      .map((each) => each[index]!)
      .sort((a, b) => a - b)[2]!
      .toFixed(1),
  );
  console.log(`${what}: ${medians.join('; ')}`);
}

/** Runs a script in the page, and returns the milliseconds until the page is laid out again. */
function timeOf(page: Page, script: string): Promise<number> {
  return page.evaluate(`(async () => {
    const began = performance.now();
    ${script};
    await null;
    document.body.offsetHeight;
    return performance.now() - began;
  })()`);
}

console.log(`Chromium ${browser.version()}\nthe page with gzip, KB: ${(gzipSync(html).length / 1_000).toFixed(1)}`);

await measure('until messages fly at 10 Mbit/s and 40 ms, ms', async (page) => {
  const session = await page.context().newCDPSession(page);
  await session.send('Network.enable');
  await session.send('Network.emulateNetworkConditions', {
    offline: false,
    latency: 40,
    downloadThroughput: 1.25e6,
    uploadThroughput: 1.25e6,
  });
  await page.goto(url);
  return [
    await page.evaluate(
      'new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(performance.now()))))',
    ),
  ];
});

// Isolated servers queue their messages, so reconnecting them all puts many messages on screen at
// once.
const all = (at: number, verb: string): string => [1, 2, 3, 4, 5, 6, 7].map((id) => `${at}:${verb}.${id}`).join(',');
const crowded = `#seed=4&servers=7&do=${all(2_000, 'part')},${all(10_000, 'join')}&at=10000`;
const messages = new Run(parseMoment(crowded)).advance(10_000).record.flightsAt(10_000).length;
await measure(`7 servers, from ${messages} messages on, frames/s; script ms a frame`, async (page) => {
  await page.goto(url + crowded);
  await page.getByLabel('Speed').selectOption({ index: 0 });
  await page.getByRole('button', { name: 'Play' }).click();
  const session = await page.context().newCDPSession(page);
  await session.send('Performance.enable');
  const ms = await timeOf(page, 'for (let i = 0; i < 90; i++) await new Promise(requestAnimationFrame)');
  const { metrics } = await session.send('Performance.getMetrics');
  return [90_000 / ms, (metrics.find(({ name }) => name === 'ScriptDuration')!.value * 1_000) / 90];
});

const long = new Run(parseMoment('#seed=4'));
while (long.cluster.trace.events < 10_000) long.advance(long.end + 100);
await measure('after 10,000 events, ms: a step back to the start; an action in the past', async (page) => {
  const seek = (at: number): string =>
    `Object.assign(document.querySelector('.track input'), { value: ${at} }).dispatchEvent(new Event('input'))`;
  await page.goto(`${url}#seed=4&at=${long.end + 100}`);
  const back = await timeOf(page, seek(2_000));
  await timeOf(page, seek(long.end));
  return [back, await timeOf(page, `document.querySelector('.server').click()`)];
});

const page = await browser.newPage({ reducedMotion: 'reduce' });
await page.goto(url);
const began = performance.now();
await page.getByRole('button', { name: 'Try 1,000 random runs' }).click();
await page.getByText('Nothing was lost.').waitFor({ timeout: 300_000 });
console.log(
  `chance, ${((performance.now() - began) / 1_000).toFixed(1)} s: ${await page.locator('.head p').innerText()}`,
);

const inPage = await hashesInPage(page, SEEDS);
const simulator = await bundle('packages/simulator/src/core-entry.ts', { globalName: 'core' });
const input = `${simulator} for (let seed = 1; seed <= ${SEEDS}; seed++) console.log(core.runSeed(seed).traceHash);`;
const inNode = execFileSync(process.execPath, { input, encoding: 'utf8' }).split('\n');
const same = inPage.filter((hash, index) => hash === inNode[index]).length;
console.log(`Node.js ${process.versions.node}: ${same} of ${SEEDS} trace hashes are those of Chromium`);
if (same !== SEEDS) process.exitCode = 1;
