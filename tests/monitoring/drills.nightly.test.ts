// Causes each problem on real servers, and does what `zkl status` advises.
import { PROBLEMS, type ProblemName } from '@zkl/console/internal/problems';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { DrillSite, OF_HOST } from './drill-site.ts';
import { DRILLS, OBSTACLES } from './drills.ts';

/** Files are reloaded every 10 s, and a deadlock or a lag must have lasted as long. */
const NAMED_WITHIN_MS = 20_000;

it.for(Object.keys(PROBLEMS) as ProblemName[])('%s is named, and its remedy ends it', async (name, { skip }) => {
  skip(Boolean(OBSTACLES[name]), String(OBSTACLES[name]));
  await using cleanup = new Cleanup();
  const site = new DrillSite(cleanup);
  const { expected, repair } = await DRILLS[name](site);
  const ignore = ['--ignore', OF_HOST.filter((other) => other !== name).join()];

  let last = await site.check(...ignore);
  const find = async () => (last = await site.check(...ignore)).problems.find((each) => each.name === name);
  const problem = await until(name, find, NAMED_WITHIN_MS).catch((cause: unknown) => {
    throw new Error(`${name} is not in ${JSON.stringify(last)}`, { cause });
  });
  const { message, ...subjects } = expected;
  expect(problem.message).toMatch(message);
  expect(problem).toMatchObject(subjects);
  expect(last.code).toBe(1);
  const plain = await site.zkl('status');
  expect([plain.code, plain.stderr]).toEqual([
    0,
    expect.stringContaining(`${name} (${problem.severity}): ${problem.remedy}`),
  ]);
  const others = (await site.check('--ignore', name)).problems.map((each) => each.name);
  expect(others).not.toContain(name);

  await repair(problem);
  await expect.poll(() => site.check(...ignore)).toMatchObject({ code: 0, problems: [] });
});
