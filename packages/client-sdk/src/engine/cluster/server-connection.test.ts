import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Channel } from '../../transport/channel/channel.ts';
import { ServerConnection } from './server-connection.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function usedConnection(): { connection: ServerConnection; probe: () => void } {
  const probe = vi.fn<() => void>();
  const connection = new ServerConnection(() => ({ probe, close: () => undefined }) as unknown as Channel);
  void connection.channel;
  connection.answered();
  return { connection, probe };
}

it('pings a silent server every 12 s', () => {
  const { probe } = usedConnection();
  vi.advanceTimersByTime(11_000);
  expect(probe).toHaveBeenCalledTimes(0);
  vi.advanceTimersByTime(2_000);
  expect(probe).toHaveBeenCalledTimes(1);
  vi.advanceTimersByTime(12_000);
  expect(probe).toHaveBeenCalledTimes(2);
});

it('does not ping a server that sends something every 10 s', () => {
  const { connection, probe } = usedConnection();
  for (let responses = 0; responses < 10; responses += 1) {
    vi.advanceTimersByTime(10_000);
    connection.answered();
  }
  expect(probe).not.toHaveBeenCalled();
});

it('leaves no timer after closing, even if a response is still recorded', () => {
  const { connection } = usedConnection();
  connection.close();
  connection.answered();
  expect(vi.getTimerCount()).toBe(0);
});
