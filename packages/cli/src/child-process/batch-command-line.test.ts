import { expect, test } from 'vitest';
import { batchCommandLine } from './batch-command-line.ts';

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

test('refuses an argument with a line break, and says what to do instead', () => {
  const run = () => batchCommandLine('job.cmd', ['a\nb']);
  expect(run).toThrow('line break');
  expect(run).toThrow(
    expect.objectContaining({ code: 'COMMAND_NOT_STARTED', hint: 'Pass the text in a file or on standard input.' }),
  );
});
