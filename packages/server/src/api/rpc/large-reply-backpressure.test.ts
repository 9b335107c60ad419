import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { ReplyWindow } from './large-reply-backpressure.js';

test('replies beyond the window wait in order, and a cancelled one frees nothing', async () => {
  const window = new ReplyWindow();
  const streams = Array.from({ length: 5 }, () => new EventEmitter());
  const resumed: number[] = [];
  const waits = streams.map((stream, at) => window.reserve(stream, 8 << 20)?.then(() => resumed.push(at)));
  expect(waits.map(Boolean)).toEqual([false, false, true, true, true]);
  for (const [closed, expected] of [
    [3, [3]],
    [0, [3, 2]],
    [2, [3, 2, 4]],
  ] as const) {
    streams[closed]!.emit('close');
    await Promise.resolve();
    expect(resumed).toEqual(expected);
  }
});
