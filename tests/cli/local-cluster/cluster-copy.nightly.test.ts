import { execFile } from 'node:child_process';
import { rename } from 'node:fs/promises';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { temporaryFolder, zkl } from '../run-zkl.ts';

test("a copy of a local cluster's directory is a separate cluster, and never affects the original", async () => {
  await using original = await temporaryFolder();
  await using copy = await temporaryFolder();
  const inCopy = ['--folder', copy.path, '--json'];
  const inOriginal = ['--folder', original.path, '--json'];
  expect((await zkl(['cluster', 'start', '--size', '1', ...inOriginal])).code).toBe(0);
  expect((await zkl(['write', 'kept', ...inOriginal])).code).toBe(0);
  // Copy as a user would, including the socket that locks a running server's data directory.
  await promisify(execFile)('cp', ['-a', original.path, copy.path]);

  const write = await zkl(['write', 'astray', ...inCopy]);
  expect([write.code, write.json()]).toEqual([
    1,
    [expect.objectContaining({ error: expect.objectContaining({ code: 'CLUSTER_COPIED' }) as unknown })],
  ]);
  expect((await zkl(['cluster', 'status', ...inCopy])).json()).toEqual([
    expect.objectContaining({ id: 1, role: 'down', reason: 'stopped' }),
    expect.objectContaining({ ok: false }),
  ]);
  expect((await zkl(['cluster', 'stop', ...inCopy])).json()[0]).toMatchObject({ stopped: [] });
  expect((await zkl(['cluster', 'kill', '1', ...inCopy])).json()[0]).toMatchObject({ ok: false });

  const started = await zkl(['cluster', 'start', ...inCopy]);
  expect(started.code).toBe(0);
  const [before] = (await zkl(['cluster', 'status', ...inOriginal])).json();
  expect(started.json()[0]?.address).not.toBe(before?.address);
  expect((await zkl(['write', 'of the copy', ...inCopy])).code).toBe(0);
  expect((await zkl(['read', ...inOriginal])).json()[0]).toMatchObject({ value: 'kept' });

  // A cluster's directory that is moved still controls its running server.
  const moved = `${original.path}-moved`;
  await rename(original.path, moved);
  expect((await zkl(['cluster', 'stop', '--folder', moved, '--json'])).json()[0]).toMatchObject({ stopped: [1] });
  expect((await zkl(['read', ...inCopy])).json()[0]).toMatchObject({ value: 'of the copy' });
  await rename(moved, original.path);
});
