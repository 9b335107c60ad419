import { describeRecord } from '../describe-record.ts';
import type { HistoryFault } from '../violations.ts';
import { isAnswered, isWrite, type HistoryRecord, type WriteCall } from '../record.ts';

/** Every write has a zxid of its own, even one that the cluster rejected when it applied it. */
export function* checkUniqueZxids(history: readonly HistoryRecord[]): Iterable<HistoryFault> {
  const writes = new Map<number, WriteCall>();
  for (const record of history) {
    if (!isWrite(record) || !isAnswered(record) || record.zxid === undefined) continue;
    const other = writes.get(record.zxid);
    writes.set(record.zxid, record);
    if (other === undefined) continue;
    const message = `two writes have one zxid\n    ${describeRecord(other)}\n    ${describeRecord(record)}`;
    yield { property: 'unique-zxid', message };
  }
}
