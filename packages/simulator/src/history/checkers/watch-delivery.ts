import { describeRecord } from '../describe-record.ts';
import type { HistoryFault } from '../violations.ts';
import { formatZxidNumber, type HistoryRecord, type WatchedChange, type WatchRecord } from '../record.ts';
import { isDelivered } from '../watch-scope.ts';
import type { ModelChange } from '../tree-model.ts';

/** The changes that the replay of the writes found, against which watches are checked. */
export interface KnownChanges {
  /**
   * The changes to znodes, from those groups of calls whose responses agree with the zxid order.
   */
  readonly changes: readonly ModelChange[];
  /**
   * Whether all changes of a path are known. False if writes of unknown outcome, or clients outside
   * the history, may have changed it.
   */
  readonly isFullyKnown: (path: string) => boolean;
}

type Opened = WatchRecord & { readonly event: 'opened' };

/** One watch: its scope, and the steps that it delivered, in order. */
interface Watch {
  readonly name: string;
  opened: Opened | undefined;
  readonly steps: WatchRecord[];
}

/** The known changes of one path at one zxid, in order. */
interface Happened {
  readonly zxid: number;
  readonly path: string;
  readonly changes: readonly WatchedChange[];
  readonly source: HistoryRecord | undefined;
}

/**
 * A watch delivers a contiguous slice of the log: every change in its scope since its start or its
 * last reset, exactly once and in order, and nothing else. The changes are known from the writes,
 * where all writers are known, and from other watches: no watch may miss or contradict an event
 * that another one delivered.
 */
export function* checkWatches(history: readonly HistoryRecord[], known: KnownChanges): Iterable<HistoryFault> {
  const watches = watchesIn(history);
  const happened = [...happenedByWrites(known), ...happenedByWatches(watches)];
  const byZxid = happened.sort((a, b) => a.zxid - b.zxid);
  const ofWrites = new Map(byZxid.filter(({ source }) => source === undefined).map((one) => [changeKey(one), one]));
  for (const watch of watches) {
    if (watch.opened === undefined) continue;
    yield* checkOrder(watch, watch.opened);
    yield* checkDelivered(watch, watch.opened, ofWrites, known);
    yield* checkComplete(watch, watch.opened, byZxid);
  }
}

function watchesIn(history: readonly HistoryRecord[]): Watch[] {
  const watches = new Map<string, Watch>();
  for (const record of history) {
    if (record.kind !== 'watch') continue;
    const name = `${record.client}/${record.watch}`;
    const watch = watches.get(name) ?? { name, opened: undefined, steps: [] };
    watches.set(name, watch);
    if (record.event === 'opened') watch.opened = record;
    else watch.steps.push(record);
  }
  return [...watches.values()];
}

function changeKey({ zxid, path }: { readonly zxid: number; readonly path: string }): string {
  return `${zxid} ${path}`;
}

function happenedByWrites({ changes, isFullyKnown }: KnownChanges): Happened[] {
  const byKey = new Map<string, Happened & { readonly changes: WatchedChange[] }>();
  for (const { zxid, type, path, before, after } of changes) {
    if (zxid === undefined || !path.startsWith('/') || !isFullyKnown(path)) continue;
    const empty = { zxid, path, changes: [] as WatchedChange[], source: undefined };
    const one = byKey.get(changeKey(empty)) ?? empty;
    byKey.set(changeKey(empty), one);
    const version = (after ?? before)!.version;
    one.changes.push({ type, path, version, value: after?.value, previous: before?.value });
  }
  return [...byKey.values()];
}

/** The changes that watches delivered. Watches with a type filter are skipped as incomplete. */
function happenedByWatches(watches: readonly Watch[]): Happened[] {
  return watches.flatMap(({ opened, steps }) => {
    if (opened === undefined || opened.types !== undefined) return [];
    return steps.flatMap((step) => {
      if (step.event !== 'batch') return [];
      return [...groupByPath(step.events)].map(([path, events]) => ({
        zxid: step.zxid,
        path,
        changes: events,
        source: step,
      }));
    });
  });
}

function groupByPath(events: readonly WatchedChange[]): Map<string, WatchedChange[]> {
  const paths = new Map<string, WatchedChange[]>();
  for (const event of events) paths.set(event.path, [...(paths.get(event.path) ?? []), event]);
  return paths;
}

/** Checks that a watch's zxids never decrease, and that each batch has a higher one. */
function* checkOrder({ name, steps }: Watch, opened: Opened): Iterable<HistoryFault> {
  let last: number = opened.since;
  let at = opened.at;
  for (const step of steps as readonly Exclude<WatchRecord, Opened>[]) {
    const isBack = step.event === 'batch' ? step.zxid <= last : step.zxid < last;
    if (isBack || step.at < at) {
      const message = `watch ${name} goes back behind ${formatZxidNumber(last)}\n    ${describeRecord(step)}`;
      yield { property: 'watch-order', message };
    }
    [last, at] = [Math.max(last, step.zxid), Math.max(at, step.at)];
  }
}

/** Checks that a watch delivers only changes that happened, with the right contents. */
function* checkDelivered(
  { name, steps }: Watch,
  opened: Opened,
  ofWrites: ReadonlyMap<string, Happened>,
  known: KnownChanges,
): Iterable<HistoryFault> {
  for (const step of steps) {
    if (step.event !== 'batch') continue;
    for (const [path, events] of groupByPath(step.events)) {
      const outside = events.find(({ type }) => !isDelivered(opened, path, type) || !isWanted(opened, type));
      if (outside !== undefined) yield slice(name, `tells of what it does not look at: ${path}`, step);
      const happened = ofWrites.get(changeKey({ zxid: step.zxid, path }));
      if (happened === undefined && known.isFullyKnown(path))
        yield slice(name, `tells of a change of ${path} that never was`, step);
      const problem = happened === undefined ? undefined : differs(opened, events, happened);
      if (problem !== undefined) yield slice(name, `tells of ${path}: ${problem}`, step);
    }
  }
}

/** Checks that a watch misses no change up to its last step, except those that a reset replaces. */
function* checkComplete({ name, steps }: Watch, opened: Opened, happened: readonly Happened[]): Iterable<HistoryFault> {
  const reported = new Map<string, readonly WatchedChange[]>();
  for (const step of steps) {
    if (step.event !== 'batch') continue;
    for (const [path, events] of groupByPath(step.events)) reported.set(changeKey({ zxid: step.zxid, path }), events);
  }
  for (const [after, upTo] of rangesOf(steps, opened)) {
    for (let at = firstAfter(happened, after); at < happened.length && happened[at]!.zxid <= upTo; at++) {
      const one = happened[at]!;
      const isDue = one.changes.some(({ type }) => isDelivered(opened, one.path, type) && isWanted(opened, type));
      if (!isDue) continue;
      const events = reported.get(changeKey(one));
      const by = one.source === undefined ? '' : ', which another watch tells';
      if (events === undefined) {
        const message = `watch ${name} leaves out ${one.path} at ${formatZxidNumber(one.zxid)}${by}: ${JSON.stringify(one.changes)}`;
        yield { property: 'watch-slice', message };
      } else if (one.source !== undefined) {
        const problem = differs(opened, events, one);
        if (problem !== undefined)
          yield slice(
            name,
            `tells of ${one.path} at ${formatZxidNumber(one.zxid)} otherwise than another watch: ${problem}`,
            one.source,
          );
      }
    }
  }
}

/** The zxid ranges that a watch delivered change by change, each as (exclusive, inclusive]. */
function rangesOf(steps: readonly WatchRecord[], opened: Opened): [number, number][] {
  const ranges: [number, number][] = [[opened.since, opened.since]];
  for (const step of steps as readonly Exclude<WatchRecord, Opened>[]) {
    if (step.event === 'reset') ranges.push([step.zxid, step.zxid]);
    else ranges.at(-1)![1] = Math.max(ranges.at(-1)![1], step.zxid);
  }
  return ranges;
}

function firstAfter(happened: readonly Happened[], zxid: number): number {
  let [low, high] = [0, happened.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (happened[middle]!.zxid <= zxid) low = middle + 1;
    else high = middle;
  }
  return low;
}

function isWanted({ types }: Opened, type: WatchedChange['type']): boolean {
  return types === undefined || types.length === 0 || types.includes(type);
}

function differs(opened: Opened, events: readonly WatchedChange[], happened: Happened): string | undefined {
  const own = happened.changes.filter(({ type }) => isWanted(opened, type));
  if (own.length !== events.length) return `${events.length} events for ${JSON.stringify(own)}`;
  for (const [index, event] of events.entries()) {
    const change = own[index]!;
    const isSame =
      event.type === change.type &&
      agree(event.value, change.value) &&
      agree(event.version, change.version) &&
      agree(event.previous, change.previous);
    if (!isSame) return `${JSON.stringify(event)} for ${JSON.stringify(change)}`;
  }
  return undefined;
}

function agree<T>(reported: T | undefined, own: T | undefined): boolean {
  return reported === undefined || own === undefined || reported === own;
}

function slice(name: string, what: string, record: HistoryRecord): HistoryFault {
  return { property: 'watch-slice', message: `watch ${name} ${what}\n    ${describeRecord(record)}` };
}
