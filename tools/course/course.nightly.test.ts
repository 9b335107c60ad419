import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WITNESSES } from '../../packages/lab/src/course/checker-grader.js';
import { gradeLink } from '../../packages/lab/src/course/graders.js';
import { demonstrationOf, MISTAKES } from '../../packages/lab/src/words/mistakes.js';
import { runSeed } from '../../packages/simulator/src/core-entry.js';
import { ROOT } from '../lab/bundle.js';
import { check } from './check.js';
import { EXERCISES } from './exercises.js';

/** Grades the real source after an edit. Returns the first failure. */
async function grader(number: number, edit: (source: string) => string, options = {}): Promise<string> {
  const exercise = EXERCISES[number - 1]!;
  for await (const { claim, objection } of check(
    exercise,
    edit(readFileSync(join(ROOT, exercise.source), 'utf8')),
    options,
  )) {
    if (objection !== undefined) return `${claim}: ${objection.rule}`;
  }
  return 'done';
}

describe.each([1, 2, 3])('the grader of exercise %i', (number) => {
  const exercise = EXERCISES[number - 1]!;

  it('rejects the starter code, and accepts the real code', async () => {
    expect(await grader(number, (source) => exercise.takeOut(source))).toMatch(/: (durable-on-quorum|election)$/);
    expect(await grader(number, (source) => source, { seeds: 10 })).toBe('done');
  });

  it("accepts a link only if the exercise's own bug loses a write in it", () => {
    const { bugs } = exercise;
    for (const mistake of MISTAKES)
      expect(gradeLink(demonstrationOf(mistake), bugs) === undefined).toBe(mistake.bugs === bugs);
    expect(gradeLink(`#seed=4&bugs=${bugs}&at=5000`, bugs)?.message).toMatch(/no leader/);
    expect(gradeLink('nonsense', bugs)?.message).toMatch(/in quotes/);
  });
});

it.each([
  [1, 'world.members.isQuorum(holders, block)', 'holders.length >= 1', /it detects/],
  [1, 'isQuorum(holders, block)', 'isQuorum(holders.slice(1), block)', /reports nothing/],
  [
    2,
    'reachedByQuorum(this.#durableOf)',
    'voters.map(this.#durableOf).sort(compareZxid)[0]',
    /three of five.*liveness/,
  ],
  [2, 'return this.#ctx.durable;', 'return this.#ctx.last;', /durable-on-quorum/],
  [2, 'learner?.counts === true ? learner', 'learner?.synced ? learner', /a recovering member does not/],
  [2, 'learner?.counts === true ? learner', 'learner?.recovering === false ? learner', /not synced/],
  [2, 'learner?.counts === true ? learner', 'learner.counts ? learner', /error/],
  [3, 'leader !== self && !this.#agrees(leader)', 'false', /the candidate must/],
  [3, 'a.epoch - b.epoch || ', '', /a later epoch/],
])(
  'the grader of exercise %i rejects a solution that replaces "%s" with "%s"',
  async (number, right, wrong, objection) => {
    expect(await grader(number, (source) => source.replace(right, wrong))).toMatch(objection);
  },
);

it('the grader times out on an endless loop', async () => {
  expect(
    await grader(2, (source) => source.replace('const candidate =', 'for (;;); const candidate ='), {
      trialMsMax: 100,
    }),
  ).toMatch(/time$/);
});

it.each(Object.entries(WITNESSES))('%s breaks the rule of exercise 1 in seed %i', (bug, seed) => {
  expect(runSeed(seed, { members: false, plantedBugs: new Set([bug]) }).failure?.message).toMatch(/^durable-on-quorum/);
});

it("npm run course keeps a student's file, reads it as UTF-16, and links to the failing run", () => {
  const folder = mkdtempSync(join(tmpdir(), 'zkl course '));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const program = ['--import', 'tsx', '-C', '@zkl/source', 'tools/course/main.ts', '--folder', folder];
  const course = (...words: string[]) =>
    spawnSync(process.execPath, [...program, ...words], { cwd: ROOT, encoding: 'utf8' });
  const file = join(folder, '2', 'leader.ts');
  expect(course('start', '2').stdout).toContain(file);
  writeFileSync(
    file,
    `\ufeff${readFileSync(file, 'utf8').replace('this.#ctx.commitTo(this.#ctx.durable);', '')}`,
    'utf16le',
  );
  expect(course('start', '2').stdout).toContain('as you left it');
  const { status, stdout } = course('check', '2');
  expect([status, stdout]).toEqual([1, expect.stringContaining('liveness: a majority is running')]);
  expect(existsSync(new URL(/Watch it: (\S+)/.exec(stdout)![1]!))).toBe(true);
});
