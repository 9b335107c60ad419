import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { encodeResult } from '@zkl/wire';
import type { Story } from './story.ts';
import { base64, writeList } from './text.ts';

/** Records the scripted log with the digest after each block, and a snapshot of the final state. */
export function recordState(folder: string, story: Story): void {
  const blocks = story.blocks.map(({ block, results, digest }) => {
    const { epoch, leader, firstCounter, count, timeMs, payload } = block;
    return {
      epoch,
      leader,
      firstCounter,
      count,
      timeMs,
      payload: base64(payload),
      results: results.map((result) => base64(encodeResult(result))),
      digest,
    };
  });
  writeList(join(folder, 'log.json'), blocks);
  // Copy the chunks, because each is valid only until the next is requested.
  const chunks = Array.from(story.machine.snapshot(), (chunk) => Buffer.from(chunk));
  writeFileSync(join(folder, 'snapshot.bin'), Buffer.concat(chunks));
}
