import { mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { pathTarget } from './backup-target.js';
import type { BackupFacts } from './download.js';

vi.mock('node:fs/promises', { spy: true });

const factsAt = (zxid: bigint, history?: string) => Promise.resolve({ clusterId: 'zkl', zxid, history } as BackupFacts);

it('leaves the file of a save that runs beside it, until the next save', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'zkl-keep-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const target = await pathTarget(folder, 1);
  await target(async () => {
    await target(() => factsAt(2n));
    return factsAt(1n);
  });
  expect(await readdir(folder)).toHaveLength(2);
  await target(() => factsAt(3n));
  expect(await readdir(folder)).toEqual([expect.stringMatching(/3\.zklb$/)]);
});

it('keeps a backup that a virus scanner holds open for a moment on Windows', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'zkl-scanned-'));
  const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('win32');
  onTestFinished(() => {
    platform.mockRestore();
    return rm(folder, { recursive: true });
  });
  vi.mocked(rename).mockRejectedValueOnce(Object.assign(new Error('in use'), { code: 'EBUSY' }));
  const target = await pathTarget(folder, undefined);
  await target(() => factsAt(1n));
  expect(await readdir(folder)).toEqual([expect.stringMatching(/1\.zklb$/)]);
});

it('the backups of a cluster that came back empty replace only each other', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'zkl-keep-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const target = await pathTarget(folder, 1);
  await target(() => factsAt(9n, '11111111'));
  for (const zxid of [1n, 2n]) await target(() => factsAt(zxid, '22222222'));
  expect((await readdir(folder)).sort()).toEqual([
    expect.stringMatching(/9\.zklb$/),
    expect.stringMatching(/2\.zklb$/),
  ]);
});
