import type { Zxid } from '@zkl/consensus';
import type { ChangeHistory } from '@zkl/state-machine';

/**
 * The read-only view of the change history, the buffer of recent changes that watches are served
 * from.
 */
export type ChangeSource = Pick<ChangeHistory, 'floor' | 'first' | 'end' | 'positionAfter' | 'read'>;

/**
 * The position of the first retained change of a zxid. A watch may wait only at such a position:
 * the watches that catch up with it stop there, and would receive the zxid as two batches.
 */
export function startOfZxid(source: ChangeSource, { epoch, counter }: Zxid): number {
  return source.positionAfter({ epoch, counter: counter - 1 }) ?? source.first;
}
