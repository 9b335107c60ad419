import { describe, expect, it } from 'vitest';
import { SnapshotPacer } from './snapshot-pacer.ts';
import { TestClock } from '../../testing/test-clock.ts';

const MB = 1_000_000;

/** Creates a pacer limited to 10 MB/s, over a log that grows by 1 byte per ms unless it is idle. */
function setUp(options: { readonly isIdle?: boolean } = {}) {
  const clock = new TestClock();
  const log = { bytes: 0 };
  const logBytes = (): number => log.bytes + (options.isIdle === true ? 0 : clock.nowMs);
  const pacer = new SnapshotPacer({ clock, bytesPerSecond: 10 * MB, logBytes });
  return { clock, log, pacer };
}

/** Charges the pacer for 100 kB chunks in a loop, and counts the chunks that it lets through. */
function keepPaying(pacer: SnapshotPacer, workMs = 0): { readonly paid: () => number } {
  let paid = 0;
  void (async (): Promise<void> => {
    for (;;) {
      await pacer.pay(100_000, workMs);
      paid += 1;
    }
  })();
  return { paid: () => paid };
}

describe('the snapshot rate limiter', () => {
  it('allows the configured bytes per second while the log grows', async () => {
    const { clock, pacer } = setUp();
    const { paid } = keepPaying(pacer);
    await clock.pass(1_000);
    expect(paid()).toBeGreaterThanOrEqual(95);
    expect(paid()).toBeLessThanOrEqual(105);
  });

  it('caps a wait at waitMsMax, and does not charge the remainder to later chunks', async () => {
    const { clock, pacer } = setUp();
    let paid = 0;
    for (let piece = 0; piece < 3; piece++) void pacer.pay(10 * MB, 0, 200).then(() => paid++);
    await clock.pass(190);
    expect(paid).toBe(0);
    await clock.pass(20);
    expect(paid).toBe(3);
    void pacer.pay(MB).then(() => paid++);
    await clock.pass(110);
    expect(paid).toBe(4);
  });

  it('shares one rate limit among all background transfers', async () => {
    const { clock, pacer } = setUp();
    const [one, other] = [keepPaying(pacer), keepPaying(pacer)];
    await clock.pass(1_000);
    expect(one.paid() + other.paid()).toBeLessThanOrEqual(105);
    expect(Math.min(one.paid(), other.paid())).toBeGreaterThanOrEqual(45);
  });

  it('allows four times the rate while the log is idle', async () => {
    const { clock, pacer } = setUp({ isIdle: true });
    await clock.pass(300);
    const { paid } = keepPaying(pacer);
    await clock.pass(1_000);
    expect(paid()).toBeGreaterThanOrEqual(380);
    expect(paid()).toBeLessThanOrEqual(420);
  });

  it('allows as many extra bytes as the log grows by, even across a reset of the log size', async () => {
    const { clock, log, pacer } = setUp();
    const { paid } = keepPaying(pacer);
    for (let i = 0; i < 100; i++) {
      log.bytes += 0.1 * MB;
      await clock.pass(10);
      if (i === 50) log.bytes = -clock.nowMs;
    }
    expect(paid()).toBeGreaterThanOrEqual(185);
    expect(paid()).toBeLessThanOrEqual(205);
  });

  it('waits several times as long as a chunk blocked the event loop, however small the chunk', async () => {
    const { clock, pacer } = setUp();
    await pacer.pay(0);
    let isPaid = false;
    void pacer.pay(1, 50).then(() => (isPaid = true));
    await clock.pass(90);
    expect(isPaid).toBe(false);
    await clock.pass(20);
    expect(isPaid).toBe(true);
  });

  it('caps the wait after a very slow chunk, which may be a pause of the process', async () => {
    const { clock, pacer } = setUp();
    let isPaid = false;
    void pacer.pay(1, 60_000).then(() => (isPaid = true));
    await clock.pass(110);
    expect(isPaid).toBe(true);
  });

  it('lets background work exceed its rate only briefly after an idle period', async () => {
    const { clock, pacer } = setUp();
    await clock.pass(1_000);
    const { paid } = keepPaying(pacer);
    await clock.pass(100);
    expect(paid()).toBeLessThanOrEqual(14);
  });

  it('resumes all rate-limited work when wake() is called', async () => {
    const { clock, pacer } = setUp();
    const waits = Promise.all([pacer.pay(10 * MB), pacer.pay(10 * MB)]);
    await clock.pass(10);
    pacer.wake();
    await waits;
  });
});
