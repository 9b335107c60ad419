import { runInNewContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { mutate } from './mutants.ts';

const SOURCE = `(a, b) => {
  let result = 'none';
  assert(a >= 0);
  if (a + 1 < b && b !== 9) result = 'less';
  else result = 'not ' + 'less';
  return result;
}`;
const mutantsOf = async (source: string) => (await mutate('example.ts', source)).mutants;

async function run(a: number, b: number, change?: string): Promise<{ result: unknown; reached: string[] }> {
  const { code, mutants } = await mutate('example.ts', `(${SOURCE})(a, b)`, 100);
  const reached: string[] = [];
  const isMutantOn = (number: number): boolean => {
    reached.push(mutants[number - 100]!.change);
    return reached.at(-1) === change;
  };
  return { result: runInNewContext(code, { a, b, isMutantOn, assert() {} }), reached };
}

describe("Stryker's mutants", { tags: 'optional' }, () => {
  test.each([
    ['a + 1 < b && b !== 9  ->  true', 5, 1, 'not less', 'less'],
    ['a + 1 < b && b !== 9  ->  false', 1, 5, 'less', 'not less'],
    ['a + 1 < b  ->  a + 1 <= b', 1, 2, 'not less', 'less'],
    ['b !== 9  ->  true', 1, 9, 'not less', 'less'],
    ["result = 'not ' + 'less';  ->  ;", 5, 1, 'not less', 'none'],
  ])('%s takes effect only while it is on', async (change, a, b, off, on) => {
    expect([(await run(a, b)).result, (await run(a, b, change)).result]).toEqual([off, on]);
  });

  test('a mutant is reached only where it changes a value', async () => {
    expect((await run(1, 5)).reached).not.toContain('a + 1 < b  ->  a + 1 <= b');
    expect((await run(1, 2)).reached).toContain('a + 1 < b  ->  a + 1 <= b');
  });

  test('assertions and texts have no mutants', async () => {
    expect((await mutantsOf(SOURCE)).filter(({ line, change }) => line === 3 || change.startsWith("'"))).toEqual([]);
  });

  test('a mutant keeps its id when lines move', async () => {
    const idsOf = async (source: string) => (await mutantsOf(source)).map(({ id }) => id);
    expect(await idsOf(`\n${SOURCE}`)).toEqual(await idsOf(SOURCE));
  });

  test('the operands of && and || keep their values while their mutants are off', async () => {
    const { code } = await mutate('example.ts', "(() => [undefined && 1, 1 && 0, 'a' || 'b', '' || 'b'])()");
    expect(runInNewContext(code, { isMutantOn: () => false })).toEqual([undefined, 0, 'a', 'b']);
  });
});
