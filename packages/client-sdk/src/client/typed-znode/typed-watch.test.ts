import { expect, it } from 'vitest';
import type { ChangeEvent, ResetEvent, Watch, WatchEvent } from '../../base/api/watch.ts';
import { WatchIterator } from '../watch/watch-iterator.ts';
import { StepBuffer } from '../watch/step-buffer.ts';
import { jsonCodec, convert } from './codec.ts';
import { TypedWatch } from './typed-watch.ts';

const codec = jsonCodec<number>();
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** A typed watch of what is pushed, and whether it was left. */
function start(decode = (data: Uint8Array | null) => convert('/n', 'no value', () => codec.decode(data))) {
  const state = { isLeft: false };
  const buffer = new StepBuffer(100, 1_000, { onFull: () => undefined, onRoom: () => undefined });
  const owner = { onHandedOut: () => undefined, onLeft: () => void (state.isLeft = true) };
  const itemsOf = (step: { readonly kind: string; readonly events?: readonly WatchEvent[] }) => step.events ?? [];
  const watch = {
    [Symbol.asyncIterator]: () => new WatchIterator<WatchEvent>(buffer, itemsOf, owner),
  } as unknown as Watch;
  let zxid = 0n;
  const push = (type: 'set' | 'created' | 'deleted', data?: string): void => {
    zxid += 1n;
    const event = { type, path: '/n', zxid, ...(data !== undefined && { data: bytes(data) }) } as ChangeEvent;
    buffer.push({ kind: 'events', zxid, events: [event] });
  };
  return { state, buffer, push, typed: new TypedWatch(watch, decode) };
}

async function take(typed: TypedWatch<number>, count: number): Promise<unknown[]> {
  const taken: unknown[] = [];
  for (let i = 0; i < count; i += 1) {
    const { value, done } = await typed.next();
    taken.push(done === true ? 'done' : value?.error === undefined ? value?.value : [value.value, value.error.code]);
  }
  return taken;
}

it('goes on after data that are no value: it tells them beside the last good value', async () => {
  const { push, typed } = start();
  for (const data of ['1', '{"broken', '3']) push('set', data);
  expect(await take(typed, 3)).toEqual([1, [1, 'INVALID_VALUE'], 3]);
});

it('has no last good value of a znode that was deleted since', async () => {
  const { push, typed } = start();
  push('set', '1');
  push('deleted');
  push('created', 'broken');
  push('set', '2');
  expect(await take(typed, 4)).toEqual([1, undefined, [undefined, 'INVALID_VALUE'], 2]);
});

it('begins with what the snapshot holds', async () => {
  const { buffer, typed } = start();
  const node = { path: '/n', stat: {}, data: bytes('7') } as unknown as ResetEvent['nodes'][number];
  const reset = (nodes: ResetEvent['nodes']): ResetEvent => ({ type: 'reset', reason: 'requested', zxid: 1n, nodes });
  const push = (event: ResetEvent): void =>
    buffer.push({ kind: 'events', zxid: 1n, events: [event as unknown as ChangeEvent] });
  push(reset([node]));
  push(reset([]));
  expect(await take(typed, 2)).toEqual([7, undefined]);
});

it('ends at once when it is left, also while it waits for a value', async () => {
  const { state, typed } = start();
  const waits = typed.next();
  await new Promise((resolve) => setImmediate(resolve));
  expect(await typed.return()).toEqual({ done: true, value: undefined });
  expect(await waits).toEqual({ done: true, value: undefined });
  expect(await typed.next()).toEqual({ done: true, value: undefined });
  expect(state.isLeft).toBe(true);
});

it('tells values in order, however long each takes to read', async () => {
  const delays = [20, 1, 5];
  const { push, typed } = start(async (data) => {
    await new Promise((resolve) => setTimeout(resolve, delays.shift()));
    return codec.decode(data);
  });
  for (const data of ['1', '2', '3']) push('set', data);
  const all = await Promise.all([typed.next(), typed.next(), typed.next()]);
  expect(all.map(({ value }) => value?.value)).toEqual([1, 2, 3]);
});
