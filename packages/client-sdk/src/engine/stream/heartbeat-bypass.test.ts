import { afterEach, expect, it, vi } from 'vitest';
import type { Endpoint } from '../cluster/endpoint.js';
import { HeartbeatBypass } from './heartbeat-bypass.js';
import type { Hello } from './session-stream.js';

afterEach(() => void vi.useRealTimers());

it('repeats heartbeats only while the connection keeps transferring', () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  const unary = vi.fn();
  let transferredAtMs = -1;
  const endpoint = { transferredSince: (ms: number) => transferredAtMs >= ms, borrowSideChannel: () => ({ unary }) };
  const hello = { session: { sessionId: 1n } } as Hello;
  const bypass = new HeartbeatBypass(endpoint as unknown as Endpoint, { hello: () => hello, onPong: vi.fn() });
  const repeats = [true, true, false].map((isTransferring, index) => {
    bypass.onPing(index + 1);
    vi.advanceTimersByTime(1_000);
    if (isTransferring) transferredAtMs = performance.now() - 1;
    bypass.check();
    return unary.mock.calls.length;
  });
  expect(repeats).toEqual([1, 2, 2]);
});
