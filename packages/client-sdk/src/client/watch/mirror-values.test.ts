import { expect, it, vi } from 'vitest';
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
