import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { EXERCISES } from './exercises.ts';
import { inspectCode, limitLoops } from './student-code.ts';

const inspect = (code: string) => (): void => inspectCode({ exercise: EXERCISES[7]!, path: 'mine.ts', code });
const inThirdLine = (line: string): string => `// Größe: 2 × 3\nexport function classify() {}\n${line}\n`;

it.each([
  ['const a = ;', 'Syntax error'],
  ['Date.now();', 'Date depends on real time'],
  ['globalThis.performance.now();', 'performance depends'],
  ['process.hrtime.bigint();', 'process.hrtime depends'],
  ['setTimeout(classify, 5);', 'setTimeout depends'],
  ['Math.floor(Math.random());', 'Math.random depends'],
  ['const { random } = Math;', 'Math.random depends'],
  ["import { randomInt } from 'node:crypto';", "'node:crypto' depends"],
  ['async function later() {}', 'An async function depends'],
])('"%s" is reported with its file and line', (line, message) => {
  expect(inspect(inThirdLine(line))).toThrow(message);
  expect(inspect(inThirdLine(line))).toThrow(`Where: mine.ts:3:  ${line}`);
});

it.each([
  'console.log(Date.now());',
  'interface Promise { epoch: number } let a: Promise;',
  '// Date.now()',
  'console.log("Math.random");',
  'Math.floor(clock.random());',
  'function process() {}',
])('"%s" is allowed', (line) => expect(inspect(inThirdLine(line))).not.toThrow());

it('a renamed function is reported', () => {
  expect(inspect('export function sort() {}')).toThrow('must export classify');
});

it.each(['for (;;);', 'while (true) continue;', 'do {} while (true)', 'const a = [1]; for (const b of a) a.push(b)'])(
  'the endless loop "%s" throws',
  (code) => expect(() => void runInNewContext(limitLoops(code))).toThrow('endless loop'),
);

it.each([
  'outer: for (const a of [1, 2]) for (const b of [1, 2]) { n += a * b; continue outer; }',
  'if (n > 0) while (n < 9) n++; else do n++; while (n < 3);for (;n < 5;) n++',
  'for (let a = 0; a < 400; a++) for (let b = 0; b < 400; b++) n++;',
])('the limit does not change what "%s" computes', (loops) => {
  const code = `let n = 0; ${loops}\nn`;
  expect(runInNewContext(limitLoops(code))).toBe(runInNewContext(code));
});
