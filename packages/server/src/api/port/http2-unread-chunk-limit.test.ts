import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { UnreadChunks } from './http2-unread-chunk-limit.ts';

it('reports the longest backlog once all streams together hold too many chunks', () => {
  const reported = new Set<Readable>();
  const unread = new UnreadChunks((stream) => reported.add(stream));
  const byte = Buffer.of(1);
  const withBacklog = (chunks: number): Readable => {
    const stream = new Readable({ read: () => undefined });
    unread.watch(stream);
    for (let count = 0; count < chunks; count++) stream.push(byte);
    return stream;
  };
  expect(withBacklog(100_000).read(100_000)).toHaveLength(100_000);
  unread.forget(withBacklog(100_000));
  const longest = withBacklog(100_000);
  expect(reported.size).toBe(0);
  withBacklog(60_000);
  expect([reported.size, reported.has(longest)]).toEqual([1, true]);
});
