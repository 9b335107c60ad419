import { checkDigests } from './checkers/digests.ts';
import { checkFifo } from './checkers/fifo.ts';
import { checkHolders, checkTokens } from './checkers/lock-exclusion.ts';
import { checkUniqueZxids } from './checkers/unique-zxids.ts';
import { checkRealTime } from './checkers/real-time.ts';
import { checkSessions, type SeenEnd } from './checkers/sessions.ts';
import { checkWatches, type KnownChanges } from './checkers/watch-delivery.ts';
import { divide, type Component } from './independent-components.ts';
import { describeRecord } from './describe-record.ts';
import type { HistoryFault } from './violations.ts';
import { KnownZxids } from './highest-zxid-timeline.ts';
import { Placement } from './infer-write-zxids.ts';
import { isCall, isUnknown, isWrite, type Call, type HistoryRecord, type WatchRecord } from './record.ts';
import { replayComponent, type ReplayVerdict } from './replay-on-model.ts';
import type { ScopeSnapshot } from './scope-snapshot.ts';
import { takenZxids } from './writes-revealed-by-stats.ts';
import { searchOrder } from './linearizability-search.ts';
import { splitLists } from './split-component.ts';
import { ancestorsOf, touchedBy } from './touched-keys.ts';

export interface CheckOptions {
  /**
   * The work limit of the linearizability search for each component, in characters of state
   * fingerprints. Beyond it the component is `undecided`. Default 20,000,000, which takes seconds.
   */
  readonly searchWorkMax?: number | undefined;
}

export interface HistoryReport {
  readonly faults: readonly HistoryFault[];
  readonly calls: number;
  /** The number of groups of calls that share no key, and are therefore checked separately. */
  readonly components: number;
  /** The number of independent groups of calls for which the linearizability search gave up. */
  readonly searchUndecided: number;
  /** The number of independent groups of calls for which the replay in zxid order gave up. */
  readonly replayUndecided: number;
}

/**
 * Checks a history in two independent ways. A search looks for any order that explains the
 * responses, and ignores their zxids. A replay performs the calls on a model in zxid order, and
 * compares every response. Separate checkers cover real-time order, exactly-once writes, client
 * order, watches, sessions, locks and digests.
 *
 * Both ways have a budget, and some cases cannot be decided: the numbers of unobserved sequential
 * creates, transactions of unknown outcome that left no visible trace, and ephemeral znodes whose
 * re-creation was hidden by later writes. The node and world levels count these, and report
 * `undecided histories: n of m`.
 */
export function checkHistory(history: readonly HistoryRecord[], options: CheckOptions = {}): HistoryReport {
  const calls = history.filter(isCall);
  const placement = new Placement(history);
  const known = new KnownZxids(history);
  const components = divide(history, calls);
  const faults: HistoryFault[] = [
    ...checkUniqueZxids(history),
    ...checkRealTime(history, known),
    ...checkFifo(history, placement),
  ];
  faults.push(...placement.faults, ...checkHolders(history), ...checkTokens(history), ...checkDigests(history));
  const searchUndecided = search(components, options, faults);
  const context = { placement, known, snapshots: snapshotsIn(history), taken: takenZxids(history, placement) };
  const parts = components.flatMap(splitLists);
  const verdicts = parts.map((part) => replayComponent(part, context));
  for (const verdict of verdicts)
    if (verdict.kind === 'fault') faults.push({ property: 'zxid-order', message: verdict.message });
  faults.push(...checkSessions(history, verdicts.flatMap(seenEnds)));
  faults.push(...checkWatches(history, knownChanges(parts, verdicts, placement)));
  const replayUndecided = verdicts.filter(({ kind }) => kind === 'undecided').length;
  return { faults, calls: calls.length, components: components.length, searchUndecided, replayUndecided };
}

function search(components: readonly Component[], options: CheckOptions, faults: HistoryFault[]): number {
  const verdicts = components.flatMap((component) => {
    const whole = searchOrder(component, options.searchWorkMax);
    // The parts come second, because they do not show whether a list saw one state of all of them.
    const parts = whole.kind === 'undecided' ? splitLists(component) : [];
    return parts.length > 1 ? parts.map((part) => searchOrder(part, options.searchWorkMax)) : [whole];
  });
  let undecided = 0;
  for (const verdict of verdicts) {
    if (verdict.kind === 'undecided') undecided++;
    if (verdict.kind !== 'violation') continue;
    const { longest, stuck } = verdict;
    const shown = stuck === undefined ? '' : `\n    ${describeRecord(stuck)}`;
    const message = `no order explains the answers: after ${longest} calls none allows what this one was told${shown}`;
    faults.push({ property: 'linearizable', message });
  }
  return undecided;
}

function seenEnds(verdict: ReplayVerdict): readonly SeenEnd[] {
  return verdict.kind === 'agrees' ? verdict.endedBefore : [];
}

function snapshotsIn(history: readonly HistoryRecord[]): ScopeSnapshot[] {
  const opened = new Map<string, WatchRecord & { readonly event: 'opened' }>();
  for (const record of history) {
    if (record.kind === 'watch' && record.event === 'opened') opened.set(`${record.client}/${record.watch}`, record);
  }
  return history.flatMap((record) => {
    if (record.kind !== 'watch' || record.event !== 'reset') return [];
    const own = opened.get(`${record.client}/${record.watch}`);
    return own === undefined ? [] : [{ reset: record, opened: own }];
  });
}

/**
 * Collects the changes that the replay found. A path's changes are fully known if its component
 * passed, and no unobserved write of unknown outcome could have touched it.
 */
function knownChanges(
  components: readonly Component[],
  verdicts: readonly ReplayVerdict[],
  placement: Placement,
): KnownChanges {
  const known = new Set<string>();
  const changes = components.flatMap((component, index) => {
    const verdict = verdicts[index]!;
    if (verdict.kind !== 'agrees') return [];
    const open = openKeys(component.calls, placement);
    // Paths that the history's calls do not create may also have writers outside the history.
    for (const path of component.creatable) {
      if (!open.has(path) && !ancestorsOf(path).some((ancestor) => open.has(ancestor))) known.add(path);
    }
    return verdict.changes;
  });
  return { changes, isFullyKnown: (path) => known.has(path) };
}

function openKeys(calls: readonly Call[], placement: Placement): Set<string> {
  const open = new Set<string>();
  for (const call of calls) {
    const isOpen =
      isWrite(call) && isUnknown(call) && call.zxid === undefined && placement.sightingOf(call) === undefined;
    if (!isOpen) continue;
    // Closing a session affects all of its ephemeral znodes.
    const touched =
      call.kind === 'sessionClose' ? calls.flatMap((other) => ownedBy(other, call.session)) : touchedBy(call).keys;
    for (const key of touched) open.add(key);
  }
  return open;
}

function ownedBy(call: Call, session: number): readonly string[] {
  return call.session === session ? touchedBy(call).created : [];
}
