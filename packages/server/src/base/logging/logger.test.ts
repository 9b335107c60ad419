import { expect, it, onTestFinished, vi } from 'vitest';
import { LogOutput } from './log-output.ts';
import { createProcessLogger } from './logger.ts';

it('escapes in JSON lines what a terminal would interpret, without changing the values', () => {
  let output = '';
  const spy = vi.spyOn(LogOutput.shared, 'write').mockImplementation((line) => void (output += line));
  onTestFinished(() => spy.mockRestore());
  const path = '/a\n\u001b\u007f\u009b2K\u2028\u202e';
  createProcessLogger({ level: 'info', format: 'json' }).logger.child({}).warn({ event: 'audit', path }, path);
  expect(output).toMatch(/^[ -~]+\n$/);
  expect(JSON.parse(output)).toMatchObject({ path, msg: path });
});
