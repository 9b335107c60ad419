// Tests that what one caller leaks by any protocol neither ends a server with a small heap, nor
// keeps another caller from its lock.
import { createClient, withLock } from '@zkl/client-sdk';
import { expect, it } from 'vitest';
import { fileWith, POLICY, tokenOf } from '../auth/support.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { NODE_ARGS, ServerProcess } from '../support/server-process.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { LARGE, LEAKS } from './leaks.ts';

it.each(LEAKS)('a server limits leaked %s, and serves another caller', async (_name, limit, leak) => {
  await using cleanup = new Cleanup();
  const policy = await fileWith(cleanup, `${POLICY}  - { to: anyone, path: /zookeeper, allow: [zookeeper] }\n`);
  const server = new ServerProcess(cleanup, [
    ...[process.execPath, '--max-old-space-size=128', ...NODE_ARGS, '--port', '0', '--log-format', 'json'],
    ...['--data-dir', await temporaryDirectory(cleanup), '--auth-policy-file', policy, '--zookeeper-enabled', 'true'],
  ]);
  const address = (await server.event('serving')).address!;
  const clientOf = (name: string) =>
    cleanup.use(createClient({ endpoints: [address], credentials: { token: tokenOf(name) }, timeoutMs: PATIENCE_MS }));
  const ops = clientOf('ops');
  await ops.put(LARGE, Buffer.alloc(1_000_000));
  await ops.put('/top/apple', '');
  {
    await using leaked = new Cleanup();
    await leak(leaked, Number(address.split(':').at(-1)));
    expect(await server.event('client_limited')).toMatchObject({ owner: 'caller app', largest: 'caller app', limit });
    expect(await withLock(clientOf('other'), '/top/apple/lock', () => 'held')).toBe('held');
  }
  // The caller is served again once it has closed its connections.
  const app = clientOf('app');
  await until('a lock', () => withLock(app, '/top/app/lock', () => true).catch(() => false));
  const limits = server.lines().flatMap((line) => (line.event === 'client_limited' ? [line['limit']] : []));
  expect(limits).not.toEqual([]);
  expect(limits).toEqual([...new Set(limits)]);
  expect([server.child.exitCode, server.stdout.includes('"event":"defect"')]).toEqual([null, false]);
});
