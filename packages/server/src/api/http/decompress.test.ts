import { setImmediate } from 'node:timers/promises';
import type { Compression } from '@connectrpc/connect/protocol';
import { expect, it } from 'vitest';
import { Decompressor } from './decompress.js';

it('decompresses four messages at a time, and skips those whose client is gone', async () => {
  let running = 0;
  const seen: number[] = [];
  const compression = {
    decompress: async (bytes: Uint8Array) => {
      seen.push(++running);
      await setImmediate();
      running--;
      return bytes;
    },
  } as unknown as Compression;
  const decompressor = new Decompressor();
  const signals = Array.from({ length: 20 }, (_, at) => (at % 5 ? new AbortController().signal : AbortSignal.abort()));
  await Promise.allSettled(signals.map((signal) => decompressor.run(compression, Buffer.of(1), 1, signal)));
  expect([seen.length, Math.max(...seen)]).toEqual([16, 4]);
});
