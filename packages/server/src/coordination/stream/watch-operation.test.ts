import { appendOperation, ByteWriter, OperationReader } from '@zkl/wire';
import { expect, it } from 'vitest';
import { TYPE_BITS } from '../watch/watch-spec.ts';
import { watchStartOf } from './watch-operation.ts';

it.each([
  { scope: 'node', withData: true, withStat: false, withPrevious: false },
  { scope: 'children', withData: false, withStat: true, withPrevious: false },
  { scope: 'subtree', withData: false, withStat: false, withPrevious: true },
] as const)('a watch of the scope $scope covers exactly what its request names', (spec) => {
  const start = { id: 7, from: { epoch: 2, counter: 3 }, withSnapshot: false, progressIntervalMs: 5_000 };
  const watch = { ...start, ...spec, path: '/a', types: ['set'], withPreviousData: spec.withPrevious } as const;
  const writer = new ByteWriter();
  appendOperation({ kind: 'watch', watch }, writer);
  const reader = new OperationReader();
  reader.reset(writer.content());
  reader.next();
  expect(watchStartOf(reader)).toEqual({
    ...start,
    spec: { ...spec, path: '/a', types: TYPE_BITS.set, reportGaps: false },
  });
});
