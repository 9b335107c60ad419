import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { createClient, type NodeClientOptions } from '../../index.ts';
import { TokenSource } from './token-source.ts';

const URL = 'https://db.test:7001';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it.each([
  ['192.0.2.1:7001', { token: 'hidden' }, 'clear text'],
  ['127.0.0.1.db.test:7001', { token: 'hidden' }, 'clear text'],
  ['localhost.db.test:7001', { token: 'hidden' }, 'clear text'],
  [URL, 'hidden', 'is not a valid bearer token'],
  [URL, { token: undefined }, 'is not a valid bearer token'],
  [URL, { token: 'hidden\r\nx: y' }, 'is not a valid bearer token'],
  [URL, { password: 'hidden' }, 'no option "password"'],
  [URL, { token: 'hidden', tokenFile: 'a' }, 'both'],
  [URL, { tokenFile: 'missing.token' }, 'cannot be read'],
])('refuses %s with %j, and shows no token', (endpoint, credentials, words) => {
  const make = () => createClient({ endpoints: [endpoint], credentials } as NodeClientOptions);
  expect(make).toThrow(words);
  expect(make).not.toThrow('hidden');
});

it('asks the issuer once for many calls, and once a second while they are refused', async () => {
  const token = vi.fn(() => 'a');
  const source = new TokenSource({ token }, []);
  for (let n = 0; n < 25; n++) {
    await Promise.all([source.tokenFor(URL), source.tokenFor(URL)]);
    source.onRefused('CREDENTIALS_REFUSED');
    await vi.advanceTimersByTimeAsync(100);
  }
  expect(token).toHaveBeenCalledTimes(3);
});

it('renews at 80 %, and keeps the old token while the issuer fails or has no new one', async () => {
  const answers = ['old', '', 'old', 'new'];
  const source = new TokenSource({ token: () => answers.shift() }, []);
  const [used, onRenewed] = [source.tokenFor(URL), vi.fn()];
  await used;
  source.renew(used, 100_000, onRenewed);
  await vi.advanceTimersByTimeAsync(79_999);
  expect(answers).toHaveLength(3);
  for (const expected of ['old', 'old', 'new']) {
    expect(onRenewed).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(2000);
    expect(await source.tokenFor(URL)).toBe(expected);
  }
  expect(onRenewed).toHaveBeenCalledOnce();
  expect(vi.getTimerCount()).toBe(0);
});

it('gives up on an issuer that hangs, and asks it again', async () => {
  const answers = [new Promise(() => undefined), 'a'];
  const source = new TokenSource({ token: () => answers.shift() }, []);
  const first = source.tokenFor(URL);
  await vi.advanceTimersByTimeAsync(6000);
  expect(await first).toMatchObject({ detail: { code: 'CREDENTIALS_REFUSED' } });
  expect(await source.tokenFor(URL)).toBe('a');
});
