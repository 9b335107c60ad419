import { expect, test } from 'vitest';
import { batchCommandLine } from './batch-command-line.js';

test.each([
  ['full', 'full'],
  ['/Q', '/Q'],
  ['C:\\büro\\', 'C:\\büro\\'],
  ['', '^"^"'],
  ['a=b', '^"a=b^"'],
  ['C:\\my files\\', '^"C:\\my files\\\\^"'],
  ['%PATH%', '^"^%PATH^%^"'],
  ['a\\" & b', '^"a\\\\^"^" ^& b^"'],
])('passes the argument %j to cmd.exe as %s', (argument, expected) => {
  expect(batchCommandLine('C:\\my jobs\\job.cmd', [argument, 'last'])).toBe(`"C:\\my jobs\\job.cmd" ${expected} last`);
});

test('refuses an argument with a line break', () => {
  expect(() => batchCommandLine('job.cmd', ['a\nb'])).toThrow(
    expect.objectContaining({
      code: 'COMMAND_NOT_STARTED',
      message: expect.stringContaining('line break'),
      hint: expect.stringContaining('in a file'),
    }),
  );
});
