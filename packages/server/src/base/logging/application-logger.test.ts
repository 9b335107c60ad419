import pino from 'pino';
import { expect, it, onTestFinished, vi } from 'vitest';
import { adaptLogger } from './application-logger.ts';

it('keeps the bindings and the level of a child of pino, and writes the message once', () => {
  const write = vi.fn();
  const logger = adaptLogger(pino({ level: 'error', base: null, timestamp: false }, { write }));
  logger.info({ event: 'hidden' });
  logger.child({ id: 1 }, { level: 'info' }).info({ event: 'a' }, 'text');
  expect(write.mock.calls).toEqual([['{"level":30,"id":1,"event":"a","msg":"text"}\n']]);
});

it.each([
  ['console', ['info', 'log'], [{ id: 1, event: 'a', zxid: 2n }, '100%d']],
  ['winston', ['info', 'log', 'transports'], [{ id: 1, event: 'a', zxid: '2', message: '100%d' }]],
  ['NestJS', ['log'], ['100%d {"id":1,"event":"a","zxid":"2"}']],
])('writes a fatal line as an error in the form of %s', (_, members, expected) => {
  const logger = {
    log: vi.fn(),
    warn: vi.fn(),
    error: vi.fn(),
    ...Object.fromEntries(members.map((name) => [name, vi.fn()])),
  };
  adaptLogger(logger).child({ id: 1 }).fatal({ event: 'a', zxid: 2n }, '100%d');
  expect(logger.error.mock.calls).toEqual([expected]);
});

it('warns once of a logger that throws, and refuses a value that is no logger', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const logger = adaptLogger({ info: (fields) => JSON.stringify(fields), warn: () => undefined });
  for (const zxid of [1n, 2n]) logger.info({ event: 'a', zxid });
  expect(warn).toHaveBeenCalledOnce();
  expect(() => adaptLogger({} as never)).toThrow('the option logger is not a logger');
});
