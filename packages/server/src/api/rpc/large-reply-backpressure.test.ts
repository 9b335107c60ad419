import { EventEmitter } from 'node:events';
import type { Http2Stream } from 'node:http2';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ReplyWindow, whileClientReads } from './large-reply-backpressure.ts';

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

test.each([
  ['reads nothing', 0, 2_000],
  ['only answers pings', 17, 2_000],
  ['keeps reading', 100_000, 30_000],
])('the wait for a client that %s is limited', async (_what, bytesPerTick, limitMs) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const socket = { bytesWritten: 0 };
  let isOver = false;
  const never = new Promise<void>(() => undefined);
  void whileClientReads({ session: { socket } } as unknown as Http2Stream, never).then(() => (isOver = true));
  for (let elapsedMs = 0; elapsedMs <= limitMs; elapsedMs += 250) {
    expect(isOver).toBe(false);
    socket.bytesWritten += bytesPerTick;
    await vi.advanceTimersByTimeAsync(250);
  }
  expect([isOver, vi.getTimerCount()]).toEqual([true, 0]);
});
