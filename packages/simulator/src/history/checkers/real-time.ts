import { describeRecord } from '../describe-record.ts';
import type { HistoryFault } from '../violations.ts';
import { KnownZxids } from '../highest-zxid-timeline.ts';
import { isAnswered, isCall, isLinearizable, isWrite, type Call, type HistoryRecord } from '../record.ts';

/**
 * A call's zxid is higher than any zxid that a response or a watch showed before the call began,
 * across all keys. A linearizable read may have the same zxid. Weaker reads may be stale, but later
 * linearizable calls must see what they saw.
 */
export function* checkRealTime(
  history: readonly HistoryRecord[],
  known = new KnownZxids(history),
): Iterable<HistoryFault> {
  const begun = history
    .filter((record): record is Call & { readonly zxid: number } => isCall(record) && isPlaced(record))
    .filter(isLinearizable)
    .sort((a, b) => a.start - b.start);
  for (const call of begun) {
    const latest = known.before(call.start);
    if (latest === undefined) continue;
    if (isWrite(call) ? call.zxid > latest.zxid : call.zxid >= latest.zxid) continue;
    const message = `what was known before a call began has no earlier place\n    ${describeRecord(latest.record)}\n    ${describeRecord(call)}`;
    yield { property: 'real-time', message };
  }
}

function isPlaced(call: Call): boolean {
  return isAnswered(call) && call.zxid !== undefined;
}
