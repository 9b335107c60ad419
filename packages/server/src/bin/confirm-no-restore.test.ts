import { PassThrough } from 'node:stream';
import { afterEach, expect, it, vi } from 'vitest';
import { confirmNoRestoreSince } from './confirm-no-restore.js';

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
  ['', false],
])('takes %j as a confirmation: %s', async (answer, expected) => {
  const { stdin, question } = terminal();
  stdin.end(answer);
  expect(await confirmNoRestoreSince(0)).toBe(expected);
  expect(question).toHaveBeenCalledWith(expect.stringContaining('after 1970-01-01T00:00:00.000Z'));
});

it.each([{ input: false }, { output: false }])('does not ask with the terminals %o', async (sides) => {
  const { stdin, question } = terminal(sides);
  stdin.end('no\n');
  expect(await confirmNoRestoreSince(0)).toBe(false);
  expect(question).not.toHaveBeenCalled();
});

it('gives up if nobody answers', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  terminal();
  const confirmed = confirmNoRestoreSince(0);
  vi.runAllTimers();
  expect(await confirmed).toBe(false);
});
