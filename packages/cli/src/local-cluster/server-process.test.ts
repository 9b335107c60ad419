import { mkdtemp, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { nextLogStart } from './server-process.ts';

test('a server writes behind what is in its log, and at the front of a new one when that is too large', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'zkl-log-start-'));
  const log = join(folder, 'server.log');
  try {
    expect(await nextLogStart(log)).toBe(0);
    await writeFile(log, 'a line\n');
    expect(await nextLogStart(log)).toBe(7);
    await truncate(log, 17 * 1024 * 1024);
    expect(await nextLogStart(log)).toBe(0);
  } finally {
    await rm(folder, { recursive: true });
  }
});
