// Test helpers: the recorded files of format 1, and a FrameReader over bytes in memory.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { FrameReader } from '../backup/frames.ts';

export const RECORDED = fileURLToPath(new URL('../../testdata/backups/format-1', import.meta.url));

export function recorded(ending: 'zklb' | 'zklw'): Buffer {
  const name = readdirSync(RECORDED).find((one) => one.endsWith(ending));
  return readFileSync(join(RECORDED, name!));
}

export function framesOf(input: Uint8Array): FrameReader {
  const bytes = Buffer.from(input);
  let at = 0;
  return new FrameReader('it', (length) => Promise.resolve(bytes.subarray(at, (at += length))));
}
