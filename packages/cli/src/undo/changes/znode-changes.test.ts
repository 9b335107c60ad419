import type { PastChange } from '@zkl/client-sdk/internal/tools';
import { expect, test, vi } from 'vitest';
import type { Snapshot } from '../../transfer/read-live-subtree.ts';
import { ZnodeChanges } from './znode-changes.ts';

test("listing an application's own changes builds no index of them", () => {
  const values = Array.from({ length: 21 }, (_, i) => Buffer.from(`value ${i}`));
  const listed = values
    .slice(0, -1)
    .map(
      (previousData, i) => ({ type: 'set', path: '/r', zxid: BigInt(i + 1), previousData }) as unknown as PastChange,
    );
  const passes = vi.fn(() => [{ path: '', data: values.at(-1) }].values());
  const znodes = new ZnodeChanges({ root: '/r', [Symbol.iterator]: passes } as unknown as Snapshot, listed);
  expect(listed.filter((change) => znodes.isRoutine(change) || znodes.isFencedWrite(change))).toEqual([]);
  expect(passes).toHaveBeenCalledOnce();
  expect(znodes.after('/r', 0n).map(({ after }) => after)).toEqual(values.slice(1));
});
