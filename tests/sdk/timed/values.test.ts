import { AtomicValue, Counter, liveValue, type ZklError } from '@zkl/client-sdk';
import { expect, vi } from 'vitest';
import { z } from 'zod';
import { isPending, refusal, settle, sleep, timedTests } from './timed-test.ts';

const it = timedTests();
const NUMBER = { schema: z.number(), default: 0 };
const INVALID = { code: 'INVALID_VALUE' };

it('counters and atomic values do not take invalid data for a missing znode', async ({ admin }) => {
  await admin.create('/a', '0x10');
  const value = new AtomicValue(admin, '/a', z.number());
  await expect(new Counter(admin, '/a').get()).rejects.toMatchObject(INVALID);
  await expect(value.get()).rejects.toMatchObject(INVALID);
  await expect(value.compareAndSet(undefined, 'text' as never)).rejects.toMatchObject(INVALID);
  const seen = await admin.get('/a');
  await admin.delete('/a');
  expect(await value.compareAndSet(seen, 1)).toBe(false);
});

it('a live value rejects invalid arguments before it writes', async ({ admin }) => {
  const live = await liveValue(admin, '/a', NUMBER);
  for (const call of [
    () => liveValue(admin, 'a', NUMBER),
    () => liveValue(admin, '/a', null as never),
    () => liveValue(admin, '/a', { ...NUMBER, signal: 1 as never }),
    () => live.update(1 as never),
    () => live.update(() => 1, { version: 0 } as never),
  ])
    await expect(call()).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
  expect(await admin.exists('/a')).toBeUndefined();
});

it('a live value reports no change that leaves its value as it is', async ({ admin }) => {
  const schema = z.number().transform((value) => (value < 0 ? undefined : value));
  const live = await liveValue(admin, '/a', { schema, default: 0 });
  const changes: unknown[] = [];
  live.onChange((value) => changes.push(value));
  for (const data of ['1', '1', '-1', '-2']) await admin.put('/a', data);
  await live.update((value) => value! + 5);
  expect(changes).toEqual([1, 0, 5]);
});

it('an update shows its write although the schema is slow, and replaces missing data', async ({ admin }) => {
  await admin.create('/a', null);
  const schema = z.number().refine(() => sleep(5).then(() => true));
  const live = await liveValue(admin, '/a', { schema, default: 0 });
  await live.update((value) => value + 1);
  expect(live.value).toBe(1);
  await live.close();
  await live.update((value) => value + 1);
  expect(live.value).toBe(1);
});

it('a live value that is not read yet waits, until its signal is aborted', async ({ client, cluster }) => {
  const [own, stop] = [client(), new AbortController()];
  cluster.isolate(own);
  const starting = liveValue(own, '/a', { ...NUMBER, signal: stop.signal });
  expect(await isPending(starting)).toBe(true);
  stop.abort('enough');
  await expect(starting).rejects.toBe('enough');
});

it('a refused watch rejects the start, and is later reported once and retried', async ({ client, admin }) => {
  const [own, error, revoked] = [client(), refusal('NO_AUTH'), Promise.withResolvers<never>()];
  const errors: ZklError[] = [];
  const options = { ...NUMBER, defaultAfterMs: 10, onError: (each: ZklError) => errors.push(each) };
  const refused = { [Symbol.asyncIterator]: () => ({ next: () => revoked.promise }), close: vi.fn() };
  const watch = vi.spyOn(own, 'watch').mockReturnValue(refused as never);
  const live = await liveValue(own, '/a', options);
  revoked.reject(error);
  await expect(liveValue(own, '/a', options)).rejects.toBe(error);
  await admin.create('/a', '1');
  await sleep(2_500);
  expect([live.error, live.isCurrent]).toEqual([error, false]);
  watch.mockRestore();
  await sleep(1_000);
  expect([live.value, live.error]).toEqual([1, undefined]);
  await own.close();
  await settle();
  expect(errors).toEqual([error]);
});
