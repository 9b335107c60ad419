import { expect, it, vi } from 'vitest';
import { silentLogger, type Logger } from '../base/logging/logger.ts';
import { OptionError } from '../options/option-error.ts';
import { forwardingLogger, UNSENT_LINES_MAX, writeLine } from './child-logs.ts';

it('passes on bindings, the level of the audit log, errors, and fields that cannot be cloned', () => {
  const [warn, child] = [vi.fn<Logger['warn']>(), vi.fn((): Logger => target)];
  const target: Logger = { ...silentLogger, warn, child };
  const error = new OptionError([{ key: 'port', value: 'x', problem: 'wrong', allowed: undefined, origin: undefined }]);
  error.cause = error;
  const logger = forwardingLogger((line) => writeLine(target, structuredClone(line)));
  logger.child({ serverId: 1 }).child({}, { level: 'info' }).warn({ event: 'a', error, zxid: 1n, odd: Math.abs }, 'b');
  expect(child.mock.calls).toEqual([[{ serverId: 1 }], [{}, { level: 'info' }]]);
  const [fields] = warn.mock.calls[0]!;
  expect(fields).toMatchObject({
    zxid: 1n,
    odd: '[Function: abs]',
    error: { stack: error.stack, problems: error.problems },
  });
  expect(fields['error']).toBeInstanceOf(OptionError);
});

it('drops and counts the lines that a blocked application does not read, except fatal ones', () => {
  const [sent, unread]: [object[], (() => void)[]] = [[], []];
  const logger = forwardingLogger(({ fields }, onSent) => {
    sent.push(fields);
    unread.push(onSent);
  });
  for (let line = 0; line < UNSENT_LINES_MAX + 7; line++) logger.info({ event: 'audit' });
  logger.fatal({ event: 'failed' });
  for (const onSent of unread) onSent();
  expect(sent.slice(UNSENT_LINES_MAX)).toEqual([{ event: 'failed' }, { event: 'log_lines_dropped', count: 7 }]);
});
