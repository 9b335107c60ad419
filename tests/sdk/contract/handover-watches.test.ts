// @module-tag slow
import { withLock } from '@zkl/client-sdk';
import { afterAll, afterEach, beforeEach, expect, it } from 'vitest';
import { Cluster } from '../../support/cluster.js';
import { eventually, NEVER_MS, until } from '../../support/until.js';
import { Fixture } from './fixture.js';
import { connect, letOthersProceed } from './handover-rules.js';

const cluster = await Cluster.start(1, { limits: { historyBytesMax: 32 << 20 } });
afterAll(() => cluster[Symbol.asyncDispose]());

let fixture: Fixture;
beforeEach(async () => void (fixture = await Fixture.create(cluster.endpoints)));
afterEach(() => fixture[Symbol.asyncDispose]());

const WRITES = 50;

/** Hands a lock to a client that gets the holder's events in one burst, after the grant. */
async function handOver(onEvent: () => unknown): Promise<number> {
  const { client, stall } = await connect(fixture, 'data', { sessionTimeoutMs: 60_000, timeoutMs: NEVER_MS });
  const watch = client.watch('/value', { bufferMax: 1 });
  await watch.ready();
  let applied = 0;
  void (async () => {
    for await (const _ of watch) {
      await onEvent();
      applied += 1;
    }
  })();
  const giver = fixture.client();
  const { received, resume } = await withLock(giver, '/a', async () => {
    const resume = stall();
    await Promise.all(Array.from({ length: WRITES }, () => giver.set('/value', 'new')));
    return { received: withLock(client, '/a', () => applied), resume };
  });
  await letOthersProceed(fixture);
  resume();
  const seen = await eventually('the handover', received);
  expect(fixture.lines.map(({ event }) => event)).not.toContain('handover_timed_out');
  return seen;
}

it("a fast consumer has applied the previous holder's writes, whatever its bufferMax", async () => {
  expect(await handOver(() => undefined)).toBe(WRITES);
});

it('a new holder does not wait for a slow consumer', async () => {
  expect(await handOver(() => new Promise(() => undefined))).toBe(0);
});

it('an unread watch buffers only a part of a flood, on a stream and on requests', async () => {
  const writer = fixture.client();
  const { zxid: from } = await writer.put('/value', '');
  const value = new Uint8Array(100_000);
  await Promise.all(Array.from({ length: 200 }, () => writer.set('/value', value)));
  for (const client of [writer, fixture.client({ stream: false })]) {
    const controller = new AbortController();
    const watch = client.watch('/value', { from, data: true, bufferMax: 1, signal: controller.signal });
    await watch.ready();
    await until('the pause', () => cluster.server(1).status().watches === 0);
    controller.abort();
    let buffered = 0;
    for await (const _ of watch) buffered += 1;
    expect(buffered).toBeGreaterThan(1);
    expect(buffered).toBeLessThan(100);
  }
});
