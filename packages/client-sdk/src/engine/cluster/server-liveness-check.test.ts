import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Channel } from '../../transport/channel/channel.ts';
import { ServerConnection } from './server-connection.ts';
import { Liveness } from './server-liveness-check.ts';

beforeEach(() => {
  vi.useFakeTimers();
  vi.advanceTimersByTime(1_000);
});
afterEach(() => void vi.useRealTimers());

/** Checks a server that responds to no request until it is dead. Times count from the start. */
function observe(silenceMs: number, answersPings: boolean, other?: ServerConnection) {
  const startMs = performance.now();
  const elapsedMs = (): number => performance.now() - startMs;
  const pingsAtMs: number[] = [];
  const suspectAtMs: number[] = [];
  const channel = {
    aliveAtMs: 0,
    probe(): void {
      pingsAtMs.push(elapsedMs());
      if (answersPings) this.aliveAtMs = performance.now();
    },
  };
  const connection = new ServerConnection(() => channel as unknown as Channel);
  connection.other = other;
  const liveness = new Liveness(connection, silenceMs);
  for (let looks = 0; looks < 1_000; looks++) {
    vi.advanceTimersByTime(Math.ceil(liveness.lookEveryMs));
    const health = liveness.look();
    if (health === 'dead') return { pingsAtMs, suspectAtMs, deadAtMs: elapsedMs() };
    if (health === 'suspect') suspectAtMs.push(elapsedMs());
  }
  throw new Error('The server was never declared dead');
}

it('reports a silent server every 50 ms while an election ends, and then every 150 ms', () => {
  const { pingsAtMs, suspectAtMs, deadAtMs } = observe(2_000, false);
  expect(pingsAtMs[0]).toBe(150);
  expect(suspectAtMs.slice(0, 6)).toEqual([500, 550, 600, 650, 800, 950]);
  expect(deadAtMs).toBe(2_000);
});

it('gives a server that responds to pings more time', () => {
  const { suspectAtMs, deadAtMs } = observe(2_000, true);
  expect([suspectAtMs[0], deadAtMs]).toEqual([1_200, 8_000]);
});

it.each([10, 100, 250, 400])('pings a server before it gives up after %i ms', (silenceMs) => {
  const { pingsAtMs, deadAtMs } = observe(silenceMs, false);
  expect(pingsAtMs[0]).toBeLessThanOrEqual(deadAtMs / 2);
  expect(observe(silenceMs, true).deadAtMs).toBe(4 * deadAtMs);
});

it.each([1_000, 1_500, 2_000, 4_000])('reports an isolated leader before a session of %i ms expires', (timeoutMs) => {
  // A session sends a keepalive after a quarter of its timeout, and limits silence to a third.
  const { suspectAtMs } = observe(timeoutMs / 3, true);
  expect(timeoutMs / 4 + suspectAtMs[0]!).toBeLessThan(0.8 * timeoutMs);
});

it("a transfer on the client's other connection doubles the wait, but does not delay asking for the leader", () => {
  const alone = observe(2_000, false);
  const beside = observe(2_000, false, { transferredSince: () => true } as unknown as ServerConnection);
  expect(beside).toMatchObject({ pingsAtMs: [3_000], deadAtMs: 4_000 });
  expect(beside.suspectAtMs[0]).toBe(alone.suspectAtMs[0]);
});
