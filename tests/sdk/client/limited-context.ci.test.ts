import { AsyncLocalStorage } from 'node:async_hooks';
import { leaderTerms, runOnce, withLock } from '@zkl/client-sdk';
import { afterEach, expect, it, vi } from 'vitest';
import { Cluster } from '../../support/cluster.ts';

afterEach(() => void vi.restoreAllMocks());

it('recipes run where AsyncLocalStorage has no enterWith and no disable, as in Cloudflare Workers', async () => {
  await using cluster = await Cluster.start(1);
  const client = cluster.client();
  for (const method of ['enterWith', 'disable'] as const) {
    const original = Reflect.get(AsyncLocalStorage.prototype, method);
    vi.spyOn(AsyncLocalStorage.prototype, method).mockImplementation(function (this: unknown, ...values: unknown[]) {
      // In Node.js, `run` calls `enterWith` itself.
      const caller = new Error().stack!.split('\n').slice(2, 4).join();
      if (!caller.includes('AsyncLocalStorage.run')) throw new Error(`${method} is not implemented`);
      Reflect.apply(original, this, values);
    });
  }
  for await (const _ of leaderTerms(client, '/leader')) {
    expect(await runOnce(client, 'job', 1, () => withLock(client, '/lock', () => 1), { keepMs: 86_400_000 })).toEqual({
      ran: true,
      value: 1,
    });
    break;
  }
  expect.assertions(1);
});
