import { expect, it, onTestFinished, vi } from 'vitest';
import type { Mirror } from '../../base/api/mirror.ts';
import type { ResetEvent, SnapshotNode } from '../../base/api/watch.ts';
import { Diagnostics } from '../../engine/shared/background-diagnostics.ts';
import { jsonCodec } from '../typed-znode/codec.ts';
import { decodeStep } from './mirror-values.ts';

const node = (path: string, text: string, mzxid: bigint) =>
  ({ path, data: Buffer.from(text), stat: { czxid: 1n, mzxid, version: 1 } }) as unknown as SnapshotNode;

it.each([
  { reason: 'historyGone', values: ['known', 'known', 'known'] },
  { reason: 'otherHistory', values: [1, undefined, undefined] },
] as const)('a reset with $reason gives $values, and one warning', async ({ reason, values }) => {
  const mirror = { path: '/', get: (path: string) => ({ ...node(path, '', 1n), value: 'known' }) } as unknown as Mirror;
  const nodes = [node('/same', '1', 1n), node('/a', '{', 2n), node('/b', '{', 2n)];
  const reset: ResetEvent = { type: 'reset', reason, zxid: 2n, nodes };
  const warn = vi.fn();
  const diagnostics = new Diagnostics(undefined, 1, warn);
  const decoded = await decodeStep({ kind: 'reset', zxid: 2n, reset }, mirror, jsonCodec(), diagnostics);
  expect(nodes.map((each) => decoded.get(each)!.value)).toEqual(values);
  expect(warn.mock.calls).toEqual([[expect.stringContaining('of /a and 1 more'), 'invalid_data', expect.anything()]]);
});

it('lets the event loop turn while it decodes many znodes', async () => {
  const nodes = Array.from({ length: 1_000 }, (_, at) => node(`/${at}`, '1', 2n));
  const reset: ResetEvent = { type: 'reset', reason: 'historyGone', zxid: 2n, nodes };
  const mirror = { path: '/', get: () => undefined } as unknown as Mirror;
  // Each znode takes a millisecond.
  let count = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => count);
  onTestFinished(() => clock.mockRestore());
  const codec = { ...jsonCodec(), decode: () => ++count };
  const atNextTurn = new Promise((resolve) => setImmediate(() => resolve(count)));
  const diagnostics = new Diagnostics(undefined, 1, vi.fn());
  const decoded = await decodeStep({ kind: 'reset', zxid: 2n, reset }, mirror, codec, diagnostics);
  expect(await atNextTurn).toBe(100);
  expect(nodes.map((each) => decoded.get(each)!.value)).toEqual(nodes.map((_, at) => at + 1));
});
