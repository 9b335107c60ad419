// Tests listeners whose watches have come to share one registration.
import { ChangeType } from '@zkl/protocol';
import { expect, it } from 'vitest';
import { startScripted, track } from '../../../testing/scripted-cluster.ts';
import { advance, WATCHING } from '../../../testing/scripted-stream.ts';

const zxidOf = (counter: number): bigint => (1n << 32n) | BigInt(counter);

/** Four listeners, in two pairs that each share a registration, and have received `/a/2`. */
async function start() {
  const { cluster, client } = startScripted({ discover: false });
  const controllers = [1, 2, 3, 4].map(() => new AbortController());
  const watches = controllers.map(({ signal }) => client.watch('/a', { scope: 'subtree', signal }));
  const seen = watches.map((watch) => {
    const events: string[] = [];
    track(watch.forEach((event) => void events.push(event.type === 'reset' ? 'reset' : event.path)));
    return events;
  });
  await cluster.reply(WATCHING, WATCHING, WATCHING, WATCHING);
  const send = (watchIds: number[], counter: number, paths = [`/a/${counter}`]): Promise<void> => {
    const events = paths.map((path) => ({ type: ChangeType.CREATED, path }));
    cluster.stream.send({ events: [{ watchIds, zxid: zxidOf(counter), events }] });
    return advance();
  };
  await send([1, 2], 2);
  await send([3, 4], 2);
  await send([1, 3], 3);
  const expectAll = (...events: string[]) => expect(seen).toEqual(seen.map(() => ['/a/2', '/a/3', ...events]));
  return { cluster, controllers, seen, watches, send, expectAll };
}

it('each gets every event once, also of a transaction, and advances with a progress notification', async () => {
  const { watches, send, expectAll } = await start();
  await send([1], 4);
  expect(watches.map(({ zxid }) => zxid)).toEqual(watches.map(() => zxidOf(4)));
  await send([1], 5, ['/a/x', '/a/y']);
  await send([1], 6);
  await send([1], 7, []);
  expect(watches.map(({ zxid }) => zxid)).toEqual(watches.map(() => zxidOf(7)));
  await send([1], 8);
  expectAll('/a/4', '/a/x', '/a/y', '/a/6', '/a/8');
});

it('each gets a reset', async () => {
  const { cluster, expectAll } = await start();
  cluster.stream.send({
    events: [{ watchIds: [1], zxid: zxidOf(4), snapshot: { first: true, last: true, reason: 1 } }],
  });
  await advance();
  expectAll('reset');
});

it('each continues on a new stream, without the events that it has', async () => {
  const { cluster, send, expectAll } = await start();
  await send([1], 4);
  await cluster.cut();
  await cluster.reply(WATCHING);
  expect(cluster.stream.watchedFrom).toEqual([{ epoch: 1, counter: 4 }]);
  for (const counter of [4, 5]) await send([1], counter);
  expectAll('/a/4', '/a/5');
});

it.each([0, 3])('listener %i keeps the registration when the others end', async (last) => {
  const { cluster, controllers, seen, send } = await start();
  await send([1], 4);
  controllers.forEach((controller, index) => index === last || controller.abort());
  await send([1], 5);
  expect(seen.map((events) => events.at(-1))).toEqual(seen.map((_, index) => (index === last ? '/a/5' : '/a/4')));
  expect(cluster.stream.isClosed).toBe(false);
});
