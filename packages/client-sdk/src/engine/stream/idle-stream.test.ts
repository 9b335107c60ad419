import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { ServerConnection } from '../cluster/server-connection.js';
import { IdleStream } from './idle-stream.js';

/** A server that tells when it was heard last, and counts how often it is asked. */
class QuietServerConnection {
  heardAtMs = performance.now();
  asked = 0;
  readonly channel = { probe: () => void (this.asked += 1) };
}

beforeEach(() => {
  vi.useFakeTimers();
});

afterEach(() => {
  vi.useRealTimers();
});

function watch(isListening = true): { connection: QuietServerConnection; idle: IdleStream } {
  const connection = new QuietServerConnection();
  return { connection, idle: new IdleStream(connection as unknown as ServerConnection, () => isListening) };
}

describe('a stream on which nothing is waited for but news', () => {
  it('asks a server that says nothing for a sign of life, again and again', () => {
    const { connection, idle } = watch();
    vi.advanceTimersByTime(11_000);
    expect(connection.asked).toBe(0);
    vi.advanceTimersByTime(2_000);
    expect(connection.asked).toBe(1);
    vi.advanceTimersByTime(12_000);
    expect(connection.asked).toBe(2);
    idle.stop();
    expect(vi.getTimerCount()).toBe(0);
  });

  it('does not ask one that tells something every ten seconds', () => {
    const { connection } = watch();
    for (let told = 0; told < 10; told += 1) {
      vi.advanceTimersByTime(10_000);
      connection.heardAtMs = performance.now();
    }
    expect(connection.asked).toBe(0);
  });

  it('does not ask when nobody wants news', () => {
    const { connection } = watch(false);
    vi.advanceTimersByTime(60_000);
    expect(connection.asked).toBe(0);
  });
});
