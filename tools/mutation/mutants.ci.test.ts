import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { findMutants, instrument, shuffle } from './mutants.js';

const SOURCE = `(a, b) => {
  let result = 'none';
  assert(a >= 0);
  if (a + 1 < b && b !== 9) result = 'less';
  else result = 'not ' + 'less';
  return result;
}`;
const mutants = findMutants('example.ts', SOURCE);
const code = instrument(
  SOURCE,
  mutants.map((mutant, id) => [mutant, id]),
);

function run(a: number, b: number, change?: string): { result: unknown; reached: string[] } {
  const reached: string[] = [];
  const isMutantOn = (id: number): boolean => {
    reached.push(mutants[id]!.change);
    return mutants[id]!.change === change;
  };
  return { result: runInNewContext(`(${code})(${a}, ${b})`, { isMutantOn, assert() {} }), reached };
}

test.each([
  ['a + 1 < b && b !== 9  ->  true', 5, 1, 'not less', 'less'],
  ['a + 1 < b && b !== 9  ->  false', 1, 5, 'less', 'not less'],
  ['a + 1 < b  ->  <=', 1, 2, 'not less', 'less'],
  ['a + 1  ->  -', 2, 2, 'not less', 'less'],
  ['b !== 9  ->  true', 1, 9, 'not less', 'less'],
  ["result = 'less';  ->  removed", 1, 5, 'less', 'none'],
])('%s takes effect only while it is on', (change, a, b, off, on) => {
  expect([run(a, b).result, run(a, b, change).result]).toEqual([off, on]);
});

test('a mutant is reached only where it changes a value', () => {
  expect(run(1, 5).reached).not.toContain('a + 1 < b  ->  <=');
  expect(run(1, 2).reached).toContain('a + 1 < b  ->  <=');
});

test('assertions and the joining of texts have no mutants', () => {
  expect(mutants.filter(({ line, change }) => line === 3 || change.startsWith("'not"))).toEqual([]);
});

test('only the seed decides the order', () => {
  expect(shuffle(mutants.toReversed(), 1)).toEqual(shuffle(mutants, 1));
  expect(shuffle(mutants, 2)).not.toEqual(shuffle(mutants, 1));
});

test('the operands of && and || keep their values while their mutants are off', () => {
  const source = "(() => [undefined && 1, 1 && 0, 'a' || 'b', '' || 'b'])()";
  const numbered = findMutants('example.ts', source).map((mutant, id) => [mutant, id] as const);
  expect(runInNewContext(instrument(source, numbered), { isMutantOn: () => false })).toEqual([undefined, 0, 'a', 'b']);
});
