import { describeRecord } from '../describe-record.ts';
import type { HistoryFault } from '../violations.ts';
import type { Placement } from '../infer-write-zxids.ts';
import { isAnswered, isCall, isRead, isUnknown, isWrite, type Call, type HistoryRecord } from '../record.ts';

type Placed = Call & { readonly zxid: number };

/**
 * A client's numbered calls (`op`) take effect in that order, even if they overlap: its writes have
 * increasing zxids, and its reads of any consistency see at least what its earlier calls wrote or
 * saw. A write of unknown outcome takes effect in its place among the writes, or never. Calls
 * without a number have no such guarantee.
 */
export function* checkFifo(history: readonly HistoryRecord[], placement: Placement): Iterable<HistoryFault> {
  const clients = new Map<string, Placed[]>();
  for (const record of history) {
    if (!isCall(record)) continue;
    const zxid = zxidOf(record, placement);
    if (zxid === undefined) continue;
    const calls = clients.get(record.client);
    if (calls === undefined) clients.set(record.client, [{ ...record, zxid }]);
    else calls.push({ ...record, zxid });
    if (isRead(record) && record.atLeast !== undefined && zxid < record.atLeast)
      yield { property: 'reads-at-least', message: `a read is older than it asked\n    ${describeRecord(record)}` };
  }
  for (const calls of clients.values()) {
    const numbered = calls.filter(({ op }) => op !== undefined).sort((a, b) => a.op! - b.op!);
    yield* checkNumbered(numbered);
  }
}

function zxidOf(call: Call, placement: Placement): number | undefined {
  if (isAnswered(call)) return call.zxid;
  return isWrite(call) && isUnknown(call) ? placement.sightingOf(call)?.zxid : undefined;
}

function* checkNumbered(calls: readonly Placed[]): Iterable<HistoryFault> {
  let write: Placed | undefined;
  let any: Placed | undefined;
  for (const call of calls) {
    // A pipelined read may see later writes, so a write is compared only with earlier writes.
    const before = isWrite(call) ? write : any;
    if (before !== undefined && (isWrite(call) ? call.zxid <= before.zxid : call.zxid < before.zxid))
      yield fault(before, call);
    if (isWrite(call)) write = call;
    // A write of unknown outcome may take effect after a later read.
    if (isUnknown(call)) continue;
    if (any === undefined || call.zxid > any.zxid) any = call;
  }
}

function fault(before: Call, call: Call): HistoryFault {
  const message = `a client's later call stands before its earlier one\n    ${describeRecord(before)}\n    ${describeRecord(call)}`;
  return { property: 'fifo', message };
}
