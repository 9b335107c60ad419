import { PassThrough } from 'node:stream';
import { afterEach, expect, it, vi } from 'vitest';
import { confirmNoRestore } from './confirm-no-restore.ts';

afterEach(() => void vi.restoreAllMocks().useRealTimers());

function terminal({ input = true, output = true } = {}) {
  const stdin = Object.assign(new PassThrough(), { isTTY: input });
  vi.spyOn(process, 'stdin', 'get').mockReturnValue(stdin as never);
  vi.spyOn(process, 'stderr', 'get').mockReturnValue({ isTTY: output } as never);
  return { stdin, question: vi.spyOn(console, 'error').mockReturnValue() };
}

it.each([
  ['no\n', true],
  [' N \n', true],
  ['yes\n', false],
  ['not sure\n', false],
  ['\nno\n', false],
  ['', undefined],
])('takes %j as a confirmation: %s', async (answer, expected) => {
  const { stdin, question } = terminal();
  stdin.end(answer);
  expect(await confirmNoRestore('Restored?')).toBe(expected);
  expect(question).toHaveBeenCalledWith(expect.stringContaining('Restored?'));
});

it.each([{ input: false }, { output: false }])('does not ask with the terminals %o', async (sides) => {
  const { stdin, question } = terminal(sides);
  stdin.end('no\n');
  expect(await confirmNoRestore('Restored?')).toBeUndefined();
  expect(question).not.toHaveBeenCalled();
});

it('gives up if nobody answers', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  terminal();
  const confirmed = confirmNoRestore('Restored?');
  vi.runAllTimers();
  expect(await confirmed).toBeUndefined();
});
