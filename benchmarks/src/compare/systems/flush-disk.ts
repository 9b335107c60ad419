import { execFile } from 'node:child_process';
import { tmpdir } from 'node:os';
import { promisify } from 'node:util';

/** Writes out dirty pages, which would otherwise delay the syncs of the next measurement. */
export async function flushDisk(): Promise<void> {
  await promisify(execFile)('sync', ['--file-system', tmpdir()]);
}
