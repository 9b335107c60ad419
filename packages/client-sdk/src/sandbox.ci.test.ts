/** Runtimes that have the functions of Node.js, but make some of them throw. */
import { afterEach, expect, it, vi } from 'vitest';

const refuse = vi.hoisted(() => (): never => {
  throw new Error('not permitted');
});
vi.mock('node:os', async (original) => ({ ...(await original<object>()), hostname: refuse }));

afterEach(() => {
  vi.restoreAllMocks();
  vi.resetModules();
});

it('loads the clock and withLock where getBuiltinModule throws, as in an edge route', async () => {
  vi.spyOn(process, 'getBuiltinModule').mockImplementation(refuse);
  const { SteadyClock } = await import('./client/session/sleep-aware-clock.ts');
  const { drainOf } = await import('./recipes/internal/internals-of.ts');
  expect(new SteadyClock().nowMs()).toBeGreaterThan(0);
  expect(await drainOf({}).run({ name: 'A function' }, () => Promise.resolve('ran'))).toBe('ran');
});

it('creates a client and a clock without the host name and the uptime, as in Deno', async () => {
  vi.spyOn(process.getBuiltinModule('node:os'), 'uptime').mockImplementation(refuse);
  const { SteadyClock } = await import('./client/session/sleep-aware-clock.ts');
  const { createClient } = await import('./index.ts');
  expect(new SteadyClock().nowMs()).toBeGreaterThan(0);
  await expect(createClient({ endpoints: ['127.0.0.1:1'], connect: refuse }).close()).resolves.toBeUndefined();
});
