import { expect, it } from 'vitest';
import { prettyLine, type LogLine } from './pretty-stream.ts';

const line = (fields: object): LogLine => ({ time: '2026-01-02T03:04:05.678Z', ...fields }) as LogLine;

it('puts time, level, event, message and facts on one line', () => {
  const pretty = prettyLine(
    line({ level: 30, event: 'serving', serverId: 1, why: 'a b', msg: 'takes part in a quorum' }),
    false,
  );
  expect(pretty).toBe('03:04:05.678 info  serving takes part in a quorum serverId=1 why="a b"\n');
});

it('colours the level, and shows where an error came from', () => {
  const pretty = prettyLine(
    line({ level: 60, event: 'failed', error: { message: 'no disk', stack: 'Error: no disk\n    at x' } }),
    true,
  );
  expect(pretty).toBe('03:04:05.678 \u001b[35mfatal\u001b[0m failed no disk\n  Error: no disk\n      at x\n');
});

it('lets no text start a line or control the terminal', () => {
  const text = 'a\n03:04:05.678 info  audit\r\u001b[2K\u009b\u2028\u202e';
  const fields = { msg: text, word: '\u001b[2K', nested: { text }, error: { message: text, stack: text } };
  const [first, ...stack] = prettyLine(line({ level: 40, ...fields }), false)
    .trimEnd()
    .split('\n');
  expect(first).toContain('a\\n03:04:05.678 info  audit\\u000d\\u001b[2K\\u009b\\u2028\\u202e word=\\u001b[2K');
  expect([first, ...stack].join('')).toMatch(/^[ -~]+$/);
  expect(stack.map((part) => part.slice(0, 3))).toEqual(['  a', '  0']);
});
