import { expect, it, vi } from 'vitest';
import * as one from './index.ts';

vi.resetModules();
const other = await import('./index.ts');

const init = { code: 'NO_NODE', message: 'x', outcome: 'rejected' } as const;
const names = Object.keys(one).filter((name) => /^[A-Z]\w+Error$/.test(name)) as 'ZklError'[];

it('instanceof gives the same results for the errors of both copies', () => {
  expect(other.ZklError).not.toBe(one.ZklError);
  for (const made of names) {
    const expected = names.filter((name) => name === 'ZklError' || name === made);
    for (const sdk of [one, other])
      expect(names.filter((name) => new sdk[made](init) instanceof one[name])).toEqual(expected);
  }
});

it("instanceof distinguishes an application's subclasses, and rejects other values", () => {
  class Missing extends other.NoNodeError {}
  expect(new Missing(init) instanceof one.NoNodeError).toBe(true);
  expect(new Missing(init) instanceof Missing).toBe(true);
  const others: unknown[] = [new one.NoNodeError(init), new other.NoNodeError(init)];
  expect(others.filter((value) => value instanceof Missing)).toEqual([]);
  const foreign: unknown[] = [null, undefined, 'NO_NODE', init, Object.assign(new Error('x'), init)];
  expect(foreign.filter((value) => value instanceof one.ZklError)).toEqual([]);
});

it('refuses a second schedule of a job on one client, and nothing else', async () => {
  const connect = (): never => {
    throw new Error('No server');
  };
  const options = { endpoints: ['127.0.0.1:1'], connect, logger: false as const };
  await using client = one.createClient(options);
  await using second = one.createClient(options);
  const cron = '0 3 * * *';
  void one.schedule(client, 'mails', { cron }, vi.fn()).close();
  one.schedule(client, 'mails', { cron }, vi.fn());
  one.schedule(client, 'mails', { cron, path: '/billing' }, vi.fn());
  one.schedule(client, 'report', { cron }, vi.fn());
  one.schedule(second, 'mails', { cron }, vi.fn());
  expect(() => one.schedule(client, 'mails', { cron }, vi.fn())).toThrow(/mails.*void globalThis\.zkl\?\.close\(\)/);
  expect(() => other.schedule(client, 'report', { cron }, vi.fn())).toThrow('already schedules report');
});
