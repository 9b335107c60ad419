import { LESSONS } from '@zkl/lab/texts/lessons';
import { demonstrationOf, MISTAKES } from '@zkl/lab/texts/bug-descriptions';
import type { Browser, Locator, Page } from 'playwright-core';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { buildPage } from '../../tools/lab/build-page.ts';
import { chromiumPath, launchChromium } from '../browser/browser.ts';
import { serveFiles } from './support.ts';

const UNCHECKED = 'Checks are off';

let browser: Browser;
let url: string;
let page: Page;

/** Opens the lab without animation frames, so that time passes only when a test moves it. */
async function open(link = ''): Promise<void> {
  const opened = await browser.newPage({ reducedMotion: 'reduce', permissions: ['clipboard-read', 'clipboard-write'] });
  onTestFinished(() => opened.close());
  page = opened;
  await page.addInitScript('requestAnimationFrame = () => 0');
  await page.goto(url + link);
}

const button = (name: string): Locator => page.getByRole('button', { name }).first();
const head = (): Promise<string> => page.getByRole('status').innerText();
const slider = (): Locator => page.getByRole('slider');
const clock = (): Promise<string | null> => page.getByRole('button', { name: /^(Play|Pause)$/ }).getAttribute('title');
const endOf = (index: number): string => demonstrationOf(MISTAKES[index]!).replace(/at=\d+$/, 'at=6000');

async function copyLink(): Promise<string> {
  await button('Copy link').click();
  await page.getByText('is copied').waitFor();
  return page.evaluate('navigator.clipboard.readText()');
}

describe.skipIf(chromiumPath === undefined)("the lab's controls (needs Chromium)", () => {
  beforeAll(async () => {
    const html = await buildPage();
    const server = await serveFiles(() => html);
    url = server.url;
    browser = await launchChromium();
    return async () => {
      await browser.close();
      server[Symbol.dispose]();
    };
  });

  it.each([2_500, LESSONS[0]!.until])('a link from a lesson shows its moment %i, and the guess', async (at) => {
    await open('#lesson=1');
    await button(LESSONS[0]!.answers[1]!).click();
    await slider().fill(String(at));
    const link = await copyLink();
    const shown = await page.locator('.screen').ariaSnapshot();
    await open(new URL(link).hash);
    expect(await page.locator('.screen').ariaSnapshot()).toBe(shown);
  });

  it.each(MISTAKES)('the bug $bugs names its rule, and continues to the damage', async (mistake) => {
    await open(endOf(MISTAKES.indexOf(mistake)));
    expect(await head()).toContain('The broken rule is');
    expect(await head()).not.toContain(UNCHECKED);
    await button('Continue, and see the damage').click();
    expect(await head()).toContain(UNCHECKED);
    for (let steps = 0; steps < 100 && !(await head()).includes('forgot'); steps++)
      await page.keyboard.press('ArrowRight');
    expect(await head()).toContain('forgot');
  });

  it('the rules are checked again after a rewind', async () => {
    await open(endOf(0));
    await button('Continue, and see the damage').click();
    await slider().fill('2050');
    expect(await head()).not.toContain(UNCHECKED);
    await button('Server 1, follower').click();
    await slider().fill('3000');
    expect(await head()).toContain('The broken rule is “durable-on-quorum”');
  });

  it('a second bug names its rule', async () => {
    await open(endOf(0));
    await button('Continue, and see the damage').click();
    await page.getByRole('checkbox', { name: MISTAKES[1]!.title }).click();
    await slider().fill('3500');
    expect(await head()).toContain('The broken rule is “durable-on-quorum”');
  });

  it('the rules are checked again after Start over', async () => {
    await open('#seed=4&bugs=commit-without-quorum&at=3000');
    await button('Continue, and see the damage').click();
    await button('Start over').click();
    expect(await head()).toContain('The broken rule is “durable-on-quorum”');
  });

  it('a lesson with a bug says that the rules are not checked', async () => {
    await open('#lesson=8');
    expect(await head()).toContain(UNCHECKED);
  });

  it.each(['Kill the leader', 'Server 1, follower', 'Line between 1 and 2'])(
    'space plays or pauses after a click on "%s", also if it is held',
    async (name) => {
      await open();
      await button(name).click();
      const [link, before] = [page.url(), await clock()];
      await page.keyboard.down('Space');
      await page.keyboard.down('Space');
      await page.keyboard.up('Space');
      expect(await clock()).not.toBe(before);
      expect(await copyLink()).toBe(link);
    },
  );

  it('space presses a button that was reached with the keyboard', async () => {
    await open();
    await button('Server 1, follower').click();
    await page.keyboard.press('Tab');
    await page.keyboard.press('Space');
    expect(await copyLink()).toContain('do=2130:kill.1,2130:kill.2&');
  });

  it.each(['Kill the leader', 'Server 5, leader'])('a double click on "%s" kills it once', async (name) => {
    await open();
    await button(name).dblclick();
    expect(await copyLink()).toContain('do=2130:kill.5&');
  });

  it('a double click on "Next lesson" leaves its question open', async () => {
    await open('#lesson=1');
    await button(LESSONS[0]!.answers[0]!).click();
    await button('Skip to the answer').click();
    await button('Next lesson').dblclick();
    expect(await head()).toContain(LESSONS[1]!.situation);
  });

  it('two quick clicks on "Next" are two slides', async () => {
    await open('#story=stale-attempt');
    await button('Next').dblclick();
    expect(await page.getByLabel('Slides').innerText()).toMatch(/\b3 of \d+/);
  });

  it.each([
    ['#seed=4&bugs=nonsense', 'the lab has no bug "nonsense"'],
    ['#storm=4&bugs=ack-before-durable+nonsense', 'the lab has no bug "nonsense"'],
    ['#seed=4&do=2100:bugs.nonsense', 'the lab has no bug "nonsense"'],
    ['#lesson=1&guess=3', '"guess" must be an integer from 1 to 2'],
    ['#lesson=1&bugs=ack-before-durable', 'it cannot have the field "bugs"'],
    ['#story=stale-attempt&slid=2', 'it cannot have the field "slid"'],
  ])('the link %s gets the message: %s', async (link, cause) => {
    await open(link);
    expect(await page.getByRole('alert').textContent()).toContain(cause);
  });

  it('a link can name the bugs of the simulated disk, and any switch of the core', async () => {
    await open('#seed=4&bugs=disk-loses-a-flush+promise-twice+assertions');
    expect(await page.getByRole('alert').textContent()).toBe('');
  });
});
