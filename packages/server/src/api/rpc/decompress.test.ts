import { setImmediate } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { compressionGzip } from '@connectrpc/connect-node';
import type { Compression } from '@connectrpc/connect/protocol';
import { expect, it } from 'vitest';
import { Decompressor } from './decompress.ts';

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
  const decompressor = new Decompressor(0);
  const signals = Array.from({ length: 20 }, (_, at) => (at % 5 ? new AbortController().signal : AbortSignal.abort()));
  await Promise.allSettled(signals.map((signal) => decompressor.run(compression, Buffer.of(1), 1, signal)));
  expect([seen.length, Math.max(...seen)]).toEqual([16, 4]);
});

it('limits what the running calls have gained by decompression, but no small message', async () => {
  const decompressor = new Decompressor(1_000_000);
  const run = (bytes: number, { signal }: AbortController) =>
    decompressor.run(compressionGzip, gzipSync(Buffer.alloc(bytes)), 1_000_000, signal);
  const [first, second] = [new AbortController(), new AbortController()];
  await run(1_000_000, first);
  // The next message of a stream replaces the previous one.
  await run(1_000_000, first);
  await expect(run(100_000, second)).rejects.toThrow('THROTTLED');
  await run(16_000, second);
  first.abort();
  expect(await run(1_000_000, second)).toHaveLength(1_000_000);
});
