// Tests the order and the limits of a stream's output while it is buffered.
import { expect, it, onTestFinished } from 'vitest';
import { decodeBatch, TestTree, turns } from '../../testing/test-tree.ts';
import { DeliveryQueue, type DeliveryLimits } from '../watch/delivery-queue.ts';
import { STREAM_LIMITS } from './stream-limits.ts';
import { StreamOutput, type StreamPort, type StreamStep } from './stream-output.ts';

/** An output with watch 1 on `/a` and watch 2 on `/b`. */
function start(limits: Partial<DeliveryLimits> = {}, eventBytesMax = STREAM_LIMITS.eventBytesMax) {
  const tree = new TestTree();
  const delivery = new DeliveryQueue({ overtakingBytes: 0, ...limits });
  const received: string[] = [];
  const port = {
    writable: true,
    afterStep: (): void => undefined,
    step({ events, replies }: StreamStep): void {
      for (const { batches, ids } of events) {
        for (const {
          events: [event],
          zxid,
        } of batches.map((batch) => decodeBatch(batch))) {
          received.push(`${ids.join('+')}: ${event?.path ?? `progress ${zxid & 0xffn}`}`);
        }
      }
      if (replies.length > 0) received.push('reply');
      port.afterStep();
    },
  };
  const ignore = (): void => undefined;
  const onDrained = (): void => watchers.forEach((watcher) => tree.hub.onWritable(watcher));
  const callbacks = { onWatchAdvanced: ignore, onFellBehind: ignore, onDrained };
  const output = new StreamOutput(
    port as unknown as StreamPort,
    { ...STREAM_LIMITS, eventBytesMax },
    delivery,
    callbacks,
  );
  const watchers = ['/a', '/b'].map((path, index) => tree.watch(output, 'subtree', path, { id: index + 1 }));
  onTestFinished(() => watchers.forEach((watcher) => tree.hub.remove(watcher)));
  return {
    port,
    output,
    received,
    fillTurn: () => delivery.onSent(delivery.limits.turnBytes),
    progress: (id: number) => output.progress(watchers[id - 1]!, tree.zxid),
    create: (...paths: string[]): void => {
      for (const path of paths) tree.create(path);
      tree.hub.pump();
    },
    reply: async (bytes = 1): Promise<void> => {
      for (let count = 0; count < bytes; count++) output.replies.u8(0);
      output.flushSoon();
      await Promise.resolve();
    },
  };
}

it('progress notifications keep their zxid and their place among the events of several watches', async () => {
  const { received, create, progress } = start();
  create('/a', '/b');
  progress(1);
  create('/other');
  progress(2);
  await turns(1);
  expect(received).toEqual(['1: /a', '2: /b', '1: progress 2', '2: progress 3']);
});

it('a progress notification does not join an earlier one ahead of its events', async () => {
  const { output, received, create, progress } = start();
  const zxid = { epoch: 1, counter: 1 };
  output.progress({ id: 1 } as never, zxid);
  create('/b');
  progress(2);
  await turns(1);
  expect(received).toEqual(['1: progress 1', '2: /b', '2: progress 1']);
});

it('a full buffer takes no more events, and its watches continue once it is sent', async () => {
  const { output, received, create } = start({}, 1);
  create('/a');
  expect(output.writable).toBe(false);
  create('/a/1');
  await turns();
  expect(received).toEqual(['1: /a', '1: /a/1']);
});

it('the events ahead of a waiting reply count against the limit', async () => {
  const { output, create, reply, fillTurn } = start({ waitingBytesMax: 1 });
  fillTurn();
  create('/a');
  await reply();
  expect(output.writable).toBe(false);
});

it('replies wait behind events only until they add up to a large size', async () => {
  const { received, create, reply, fillTurn } = start();
  fillTurn();
  create('/a');
  await reply(10_000);
  await reply(1);
  expect(received).toEqual([]);
  await reply(10_000);
  expect(received).toEqual(['1: /a', 'reply', 'reply', 'reply']);
});

it('nothing that has waited is sent after the port has closed the stream', async () => {
  const { port, output, received, create, reply, fillTurn } = start();
  fillTurn();
  create('/a');
  await reply();
  await reply();
  create('/b');
  port.afterStep = () => output.end();
  await turns();
  expect(received).toEqual(['1: /a', 'reply']);
});
