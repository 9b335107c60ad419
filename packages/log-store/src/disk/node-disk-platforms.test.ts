import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { replace, systemError } from '../testing/stub-node-builtins.ts';

it.each(['darwin', 'win32'])('on %s, a durable write succeeds only if its sync does', async (platform) => {
  const root = fs.mkdtempSync(join(tmpdir(), 'zkl-disk-'));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  replace(process, 'platform', platform);
  replace(fs, 'fsync', (_: number, done: (error: Error) => void) => done(systemError('EIO')));
  // The module chooses how to sync when it is loaded.
  vi.resetModules();
  const disk = (await import('./node-disk.ts')).nodeDisk();
  const write = async (mode: 'create' | 'durable'): Promise<void> => {
    const file = await disk.open(join(root, 'file'), mode);
    await file.write(Buffer.from('a'), 0).finally(() => file.close());
  };
  await write('create');
  await expect(write('durable')).rejects.toMatchObject({ code: 'EIO' });
});
