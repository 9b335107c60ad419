import { describeRecord } from '../describe-record.ts';
import type { HistoryFault } from '../violations.ts';
import { isAnswered, isCall, isRead, type HistoryRecord, type SessionRecord } from '../record.ts';
import { witnessOf, type Item } from '../replay-on-model.ts';

/** A session whose end some response revealed, although the zxid of that end is unknown. */
export interface SeenEnd {
  readonly session: number;
  readonly witness: Item;
}

interface Lifetime {
  /** Until when the client considers the session open. Infinity if it never stops doing so. */
  claimedUntil: number;
  /** When the client reported the session as expired or closed. It must not use it afterwards. */
  reportedEndAt: number;
  /** The zxid at which the cluster ended the session. */
  endedAt: number | undefined;
}

/**
 * A session ends for its client before it ends in the cluster: no response or watch shows a state
 * after the session's end while its client still considers it open. No write of a session succeeds
 * after its end, or starts after its client reported it as ended.
 */
export function* checkSessions(
  history: readonly HistoryRecord[],
  seenEnds: readonly SeenEnd[],
): Iterable<HistoryFault> {
  const lives = livesIn(history);
  const evidence = history.flatMap(evidenceOf).sort((a, b) => a.zxid - b.zxid);
  const earliestBehind = suffixMinima(evidence);
  for (const [session, life] of lives) {
    if (life.endedAt === undefined) continue;
    const first = earliestBehind[lowerBound(evidence, life.endedAt)];
    if (first !== undefined && first.at < life.claimedUntil) yield tooEarly(session, first.record);
  }
  for (const { session, witness } of seenEnds) {
    const { record, at } = witnessOf(witness);
    const life = lives.get(session);
    if (life !== undefined && life.endedAt === undefined && at < life.claimedUntil) yield tooEarly(session, record);
  }
  for (const record of history) {
    if (!isCall(record) || record.session === undefined || record.kind === 'sessionOpen') continue;
    const life = lives.get(record.session);
    if (life === undefined || isRead(record) || !isAnswered(record) || record.refused !== undefined) continue;
    const isBehind = life.endedAt !== undefined && record.kind !== 'sessionClose' && (record.zxid ?? 0) > life.endedAt;
    if (isBehind || record.start > life.reportedEndAt)
      yield { property: 'session', message: `a write of a session that is over\n    ${describeRecord(record)}` };
  }
}

function tooEarly(session: number, record: HistoryRecord): HistoryFault {
  const message = `session ${session} had ended in the cluster while its client had it\n    ${describeRecord(record)}`;
  return { property: 'session', message };
}

function livesIn(history: readonly HistoryRecord[]): Map<number, Lifetime> {
  const lives = new Map<number, Lifetime>();
  const lifeOf = (session: number): Lifetime => {
    const life = lives.get(session) ?? { claimedUntil: Infinity, reportedEndAt: Infinity, endedAt: undefined };
    lives.set(session, life);
    return life;
  };
  for (const record of history) {
    if (record.kind === 'session') note(lifeOf(record.session), record);
    else if (isCall(record) && record.kind === 'sessionClose') {
      const life = lives.get(record.session) ?? lifeOf(record.session);
      // A client that starts to close a session no longer considers it open.
      life.claimedUntil = Math.min(life.claimedUntil, record.start);
      if (isAnswered(record) && record.refused === undefined) life.endedAt ??= record.zxid;
    }
  }
  return lives;
}

function note(life: Lifetime, record: SessionRecord): void {
  switch (record.event) {
    case 'ended':
      life.endedAt = record.zxid;
      return;
    case 'expired':
    case 'closed':
      life.claimedUntil = Math.min(life.claimedUntil, record.at);
      life.reportedEndAt = Math.min(life.reportedEndAt, record.at);
      return;
    case 'gone':
      life.claimedUntil = Math.min(life.claimedUntil, record.at);
      return;
    default:
      return;
  }
}

interface Evidence {
  readonly zxid: number;
  readonly at: number;
  readonly record: HistoryRecord;
}

function evidenceOf(record: HistoryRecord): Evidence[] {
  if (isCall(record))
    return isAnswered(record) && record.zxid !== undefined ? [{ zxid: record.zxid, at: record.end!, record }] : [];
  if (record.kind !== 'watch' || record.event === 'opened') return [];
  return [{ zxid: record.zxid, at: record.at, record }];
}

/** For each index, the evidence with the earliest time among that and all later entries. */
function suffixMinima(evidence: readonly Evidence[]): Evidence[] {
  const minima: Evidence[] = [...evidence];
  for (let at = minima.length - 2; at >= 0; at--) {
    if (minima[at + 1]!.at < minima[at]!.at) minima[at] = minima[at + 1]!;
  }
  return minima;
}

function lowerBound(evidence: readonly Evidence[], zxid: number): number {
  let [low, high] = [0, evidence.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (evidence[middle]!.zxid < zxid) low = middle + 1;
    else high = middle;
  }
  return low;
}
