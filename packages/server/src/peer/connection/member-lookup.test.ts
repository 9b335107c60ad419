import dns from 'node:dns';
import { afterEach, expect, it, vi } from 'vitest';
import { memberLookup } from './member-lookup.ts';

afterEach(() => void vi.useRealTimers().restoreAllMocks());

it('has one lookup under way, and takes the last address until DNS answers otherwise', async () => {
  vi.useFakeTimers();
  const asked: ((error: unknown, addresses?: unknown) => void)[] = [];
  vi.spyOn(dns, 'lookup').mockImplementation((...args: unknown[]) => void asked.push(args[2] as () => void));
  const lookup = memberLookup();
  const dial = (): Promise<unknown> =>
    new Promise((resolve) => lookup('db1.test', {}, (error, address) => resolve(error?.code ?? address)));
  const dialWith = (answer: string): Promise<unknown> => {
    const dialled = dial();
    expect(asked).toHaveLength(1);
    asked.pop()?.(answer.startsWith('E') ? { code: answer } : null, [{ address: answer, family: 4 }]);
    return dialled;
  };
  expect(await dialWith('EAI_AGAIN')).toBe('EAI_AGAIN');
  expect(await dialWith('192.0.2.1')).toBe('192.0.2.1');
  expect(await dialWith('EAI_AGAIN')).toBe('192.0.2.1');
  const inSilence = Promise.all([dial(), dial()]);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(await inSilence).toEqual(['192.0.2.1', '192.0.2.1']);
  expect(await dialWith('192.0.2.2')).toBe('192.0.2.2');
  expect(await dialWith('ENOTFOUND')).toBe('ENOTFOUND');
});
