import { expect, it, vi } from 'vitest';
import { badArguments } from './base/options/validate.ts';
import { defaultWarning } from './default-warning.ts';

function optionsFor(cause: unknown): NodeJS.EmitWarningOptions | undefined {
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  defaultWarning('The job failed', 'job_failed', cause);
  return warn.mock.calls[0]?.[1];
}

it("adds the stack frames of an application's error, without its message or properties", () => {
  const detail = optionsFor(Object.assign(new Error('no rows'), { password: 'hunter2' }))?.detail;
  expect(detail).toMatch(/^ {4}at .*default-warning\.test\.ts:\d+/);
  expect(detail).not.toMatch(/no rows|hunter2/);
});

it('adds the causes, also if they form a cycle', () => {
  const cause = new Error('connect ECONNREFUSED');
  cause.cause = new TypeError('fetch failed', { cause });
  expect(optionsFor(cause.cause)?.detail).toContain('\nCaused by: connect ECONNREFUSED');
});

it.each([undefined, null, 'text', { stack: 1 }, { stack: '' }, badArguments('Invalid path', 'Pass another')])(
  'adds nothing for %s',
  (cause) => expect(optionsFor(cause)).toStrictEqual({ type: 'ZklWarning', code: 'ZKL_JOB_FAILED' }),
);
