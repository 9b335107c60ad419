import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { pathTarget } from './backup-target.js';
import type { BackupFacts } from './download.js';

const factsAt = (zxid: bigint) => Promise.resolve({ clusterId: 'zkl', zxid } as BackupFacts);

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
