import { withLock } from '@zkl/client-sdk';
import { afterAll, afterEach, beforeEach, expect, it } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { eventually, NEVER_MS } from '../../support/until.ts';
import { Fixture } from './fixture.ts';
import { connect, letOthersProceed } from './handover-rules.ts';

const cluster = await Cluster.start(1);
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
