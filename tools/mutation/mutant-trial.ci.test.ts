import { expect, test } from 'vitest';
import type { Job } from './worker-messages.ts';
import type { Outcome } from './test-worker.ts';
import { chooseTests, tryMutant, type Candidate, type Verdict } from './mutant-trial.ts';

const candidate = (name: string, file = 'a/b.test.ts', durationMs = 1): Candidate => ({
  name,
  key: name,
  file,
  durationMs,
});

function tryWith(hangs: (name: string, isMutated: boolean) => boolean): Promise<Verdict> {
  const run = ({ tests = [], isControl = false }: Job): Promise<Outcome> => {
    const index = tests.findIndex((name) => hangs(name, !isControl));
    const passed = (index < 0 ? tests : tests.slice(0, index)).map((name) => ({ ...candidate(name), mutants: [7] }));
    return Promise.resolve({ passed, ...(index >= 0 && { failure: { test: tests[index], isTimeout: true } }) });
  };
  return tryMutant({ run, reset: () => Promise.resolve() }, 7, [[candidate('first'), candidate('second')]]);
}

test('one timeout kills no mutant', async () => {
  let runs = 0;
  expect(await tryWith(() => runs++ === 0)).toEqual({ tried: ['first', 'second'] });
});

test('a test that also fails without the mutant leaves the decision to the next one', async () => {
  const { killedBy } = await tryWith((name, isMutated) => name === 'first' || isMutated);
  expect(killedBy?.test).toBe('second');
});

test("the source's own tests run first, then the cheapest, until the budget is spent", () => {
  const tests = [
    candidate('slow', 'c.test.ts', 900),
    candidate('fast', 'd.test.ts', 300),
    candidate('own', 'a/b.test.ts', 800),
  ];
  expect(chooseTests('a/b.ts', tests, 1_500)).toEqual([[tests[2]], [tests[1]]]);
});
