import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LESSONS } from '@zkl/lab/texts/lessons';
import type { Page } from 'playwright-core';
import { beforeAll, describe, expect, it } from 'vitest';
import { referenceOf } from '../../packages/course/src/sample-answers.ts';
import { EXERCISES } from '../../packages/course/src/exercises.ts';
import { WorkDirectory } from '../../packages/course/src/work-directory.ts';
import { chromiumPath, launchChromium } from '../browser/browser.ts';
import { hashesInPage } from './support.ts';

const PATIENCE = { timeout: 120_000 };

describe.skipIf(chromiumPath === undefined)("the course's labs", PATIENCE, () => {
  let folder: WorkDirectory;
  let page: Page;

  beforeAll(async () => {
    folder = new WorkDirectory(mkdtempSync(join(tmpdir(), 'zkl-course-')));
    for (const exercise of EXERCISES) folder.start(exercise);
    const browser = await launchChromium();
    page = await browser.newPage({ reducedMotion: 'reduce' });
    return async () => {
      await browser.close();
      rmSync(folder.path, { recursive: true });
    };
  }, PATIENCE.timeout);

  async function headlineAt(url: string): Promise<string> {
    await page.goto('about:blank');
    await page.goto(url);
    return page.innerText('.head h2');
  }

  it.each([
    [5, '2130:freeze.5'],
    [7, '2130:kill.1,2130:kill.2,3000:start.1,3000:start.2,3500:kill.3'],
  ])('state the goal of exercise %i, and notice when it is reached', async (number, actions) => {
    const lab = `${await folder.writeLabToBreak(EXERCISES[number - 1]!)}#seed=4&rules=off`;
    expect(await headlineAt(`${lab}&at=7500`)).toContain('Make them stop committing');
    expect(await headlineAt(`${lab}&do=${actions}&at=7500`)).toBe('They are stuck.');
  });

  it('notice the goal while the clock runs, although nothing else changes', async () => {
    const lab = await folder.writeLabToBreak(EXERCISES[4]!);
    expect(await headlineAt(`${lab}#seed=4&rules=off&do=2130:freeze.5&at=4500`)).toContain('Make them stop');
    await page.getByRole('button', { name: 'Start the clock' }).first().click();
    await expect.poll(() => page.innerText('.head h2')).toBe('They are stuck.');
    expect(await page.getByRole('button', { name: 'Pause' }).count()).toBe(1);
  });

  it.each([1, 2, 3])('find no fault in a right answer to exercise %i', async (number) => {
    const lab = await folder.writeOwnLab(referenceOf(EXERCISES[number - 1]!));
    for (const { link, until } of LESSONS.filter((lesson) => lesson.link.includes('voters.')))
      expect(await headlineAt(lab + link.replace(/&at=\d+|$/, `&at=${until}`))).not.toMatch(/Stop!|forgot/);
    // The random runs end at the first one that breaks a rule.
    expect(await hashesInPage(page, 20)).toHaveLength(20);
  });
});
