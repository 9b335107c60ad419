import { ChangeType, ResetReason } from '@zkl/protocol/lean';
import { describe, expect, it } from 'vitest';
import type { WatchEvent, Watch } from '../../base/api/watch.ts';
import { toBigint } from '../../base/zxid.ts';
import { startScripted } from '../../testing/scripted-cluster.ts';
import { advance, DONE, WATCHING, ZXID } from '../../testing/scripted-stream.ts';

const MIB = new Uint8Array(1_048_576);

/** Starts a watch. `burst` sends it the events of further writes, all in one message. */
async function start(bufferMax: number, data?: Uint8Array) {
  const { cluster, client } = startScripted({ discover: false });
  const controller = new AbortController();
  const watch = client.watch('/a', { bufferMax, data: true, signal: controller.signal });
  await Promise.all([watch.ready(), cluster.reply(WATCHING)]);
  let zxid = toBigint(ZXID);
  const burst = (length: number): void => {
    const events = [{ type: ChangeType.SET, path: '/a', data }];
    cluster.stream.send({ events: Array.from({ length }, () => ({ watchIds: [1], zxid: ++zxid, events })) });
  };
  return { cluster, watch, controller, burst };
}

type Consume = (watch: Watch, onEvent: (event: WatchEvent) => unknown) => Promise<void>;

const loop: Consume = async (watch, onEvent) => {
  for await (const event of watch) await onEvent(event);
};
const listen: Consume = (watch, onEvent) => watch.forEach(async (event) => void (await onEvent(event)));

describe.each([
  ['one event', 1, undefined],
  ['its bytes', 10_000, MIB],
])('a burst beyond the limit of %s', (_, bufferMax, data) => {
  it.each([
    ['loop', loop],
    ['listener', listen],
  ])('does not pause the watch of a fast %s', { tags: 'slow' }, async (_, consume) => {
    const { cluster, watch, burst } = await start(bufferMax, data);
    let count = 0;
    consume(watch, () => count++).catch(() => undefined);
    await advance();
    burst(20);
    await advance();
    expect(count).toBe(20);
    expect(cluster.stream.received).toEqual(['watch /a']);
  });

  it('pauses an unread watch, which then buffers nothing more', { tags: 'slow' }, async () => {
    const { cluster, watch, controller, burst } = await start(bufferMax, data);
    burst(20);
    await cluster.reply(DONE);
    burst(1);
    controller.abort();
    let count = 0;
    await loop(watch, () => count++);
    await advance();
    expect(count).toBe(20);
    // The watch has ended, so the emptied buffer does not resume it.
    expect(cluster.stream.received).toEqual(['watch /a', 'cancelWatch']);
  });
});

it.each([
  [99n, ResetReason.HISTORY_GONE, ['argument_ignored']],
  [100n, ResetReason.HISTORY_GONE, []],
  [101n, ResetReason.HISTORY_GONE, []],
  [99n, ResetReason.REQUESTED, []],
])('a watch from 100 with a reset at %s for the reason %i logs %j', async (zxid, reason, logged) => {
  const { cluster, client, events } = startScripted({ discover: false });
  const watch = client.watch('/a', { from: 100n, snapshot: reason === ResetReason.REQUESTED });
  const next = watch[Symbol.asyncIterator]().next();
  await cluster.reply(WATCHING);
  cluster.stream.send({ events: [{ watchIds: [1], zxid, snapshot: { first: true, last: true, reason } }] });
  await advance();
  expect((await next).value).toMatchObject({ type: 'reset', zxid });
  expect(events).toEqual(logged);
});

it('a consumer that awaits a timer is paused, and resumed once it has caught up', async () => {
  const { cluster, watch, burst } = await start(2);
  void loop(watch, () => new Promise((resolve) => setTimeout(resolve, 100)));
  burst(5);
  await cluster.reply(DONE);
  expect(cluster.stream.received).toEqual(['watch /a', 'cancelWatch']);
  await advance(500);
  expect(cluster.stream.received).toEqual(['watch /a', 'cancelWatch', 'watch /a']);
});
