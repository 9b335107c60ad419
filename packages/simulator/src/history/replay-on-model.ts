import { compareShown, compareSnapshot, performAndCompare, performSeen } from './compare-response.ts';
import type { Component } from './independent-components.ts';
import { isInScope } from './watch-scope.ts';
import { describeRecord } from './describe-record.ts';
import type { KnownZxids } from './highest-zxid-timeline.ts';
import type { Placement } from './infer-write-zxids.ts';
import {
  formatZxidNumber,
  isAnswered,
  isUnknown,
  isWrite,
  type Call,
  type CreateMode,
  type HistoryRecord,
  type WriteCall,
} from './record.ts';
import type { ScopeSnapshot } from './scope-snapshot.ts';
import { mayWrite, shownWrites, type ShownWrite } from './writes-revealed-by-stats.ts';
import { touchedBy } from './touched-keys.ts';
import { parentOf, TreeModel, type ModelChange } from './tree-model.ts';

export type ReplayVerdict =
  | {
      readonly kind: 'agrees';
      /** The changes that the writes made, with their zxids where those are known. */
      readonly changes: readonly ModelChange[];
      /** Sessions that must have ended at an unknown zxid, each with a call that saw the effect. */
      readonly endedBefore: readonly { readonly session: number; readonly witness: Item }[];
    }
  | { readonly kind: 'fault'; readonly message: string }
  /** Writes of unknown outcome allow too many orders, or a successful write has no zxid. */
  | { readonly kind: 'undecided' };

/** One step of the check that replays a history's writes in zxid order against a model. */
export type Item =
  | {
      readonly kind: 'call';
      readonly call: Call;
      readonly zxid: number;
      readonly isSeenOnly: boolean;
      /** For a write: what the znode stats in other calls' responses reveal about it. */
      readonly shown?: readonly ShownWrite[] | undefined;
    }
  | ({ readonly kind: 'snapshot'; readonly zxid: number } & ScopeSnapshot)
  /** A write that got no response, but that a znode's stat in another response reveals. */
  | ({ readonly kind: 'revealed' } & ShownWrite);

/** What the replay of one independent group of calls needs to know about the whole history. */
export interface ReplayContext {
  readonly placement: Placement;
  readonly known: KnownZxids;
  readonly snapshots: readonly ScopeSnapshot[];
  /** The zxids that are known to belong to a write, so that no other write can be placed there. */
  readonly taken: ReadonlySet<number>;
}

interface Choice {
  readonly at: number;
  readonly mark: number;
  readonly insertions: Iterator<readonly WriteCall[]>;
  inserted: readonly WriteCall[];
}

/** The most orders of writes with an unknown outcome that the replay tries before it gives up. */
const TRIES_MAX = 20_000;
/**
 * The most writes of unknown outcome that are tried in every order to explain one response. The
 * replay therefore always decides a znode that has no more of them, if each is a create, set or
 * delete of that znode alone, and the znode cannot expire.
 */
export const UNKNOWN_WRITES_MAX = 3;

/**
 * Replays a component's calls on a model in zxid order, and compares every response with it. A read
 * of any consistency is compared with the state at its zxid.
 *
 * Writes of unknown outcome are placed as follows, but never before a zxid that was already known
 * when they began.
 *
 * - If a client saw the write's value, it goes to the zxid at which it was seen.
 * - If a stat shows a czxid or mzxid that no known write has, a fitting write goes there.
 * - Any other goes before the first response that it explains. If there are several explanations,
 *   the replay backtracks through them, up to a limit.
 */
export function replayComponent(component: Component, context: ReplayContext): ReplayVerdict {
  const items = itemsOf(component, context);
  return items === undefined ? { kind: 'undecided' } : new Replay(component, items, context).run();
}

/** The steps of the replay, in zxid order. Undefined if a write has a response but no zxid. */
function itemsOf(component: Component, { placement, snapshots, taken }: ReplayContext): Item[] | undefined {
  const { calls, keys } = component;
  const items: Item[] = [];
  const shown = shownWrites(component, snapshots);
  for (const call of calls) {
    const placed = withZxid(call, placement);
    if (placed === undefined && isWrite(call) && isAnswered(call)) return undefined;
    if (placed?.zxid === undefined) continue;
    const { zxid } = placed;
    const isSeenOnly = !isAnswered(call);
    items.push({ kind: 'call', call: placed, zxid, isSeenOnly, shown: isWrite(call) ? shown.get(zxid) : undefined });
  }
  for (const { reset, opened } of snapshots) {
    if ([...keys].some((key) => isInScope(opened, key)))
      items.push({ kind: 'snapshot', zxid: reset.zxid, reset, opened });
  }
  for (const [zxid, writes] of shown) {
    if (!taken.has(zxid)) for (const write of writes) items.push({ kind: 'revealed', ...write });
  }
  const rank = (item: Item): number =>
    item.kind === 'revealed' || (item.kind === 'call' && isWrite(item.call)) ? 0 : 1;
  return items.sort((a, b) => a.zxid - b.zxid || rank(a) - rank(b));
}

/**
 * Returns the call with its zxid, if that is known. For a write of unknown outcome, the zxid comes
 * from the recorder or from a client that saw the write.
 */
function withZxid<C extends Call>(call: C, placement: Placement): C | undefined {
  if (call.zxid !== undefined) return isAnswered(call) || isWrite(call) ? call : undefined;
  const seen = isWrite(call) && isUnknown(call) ? placement.sightingOf(call) : undefined;
  if (seen === undefined) return undefined;
  return call.kind === 'create' && seen.name !== undefined
    ? { ...call, zxid: seen.zxid, name: seen.name }
    : { ...call, zxid: seen.zxid };
}

class Replay {
  readonly #component: Component;
  readonly #items: readonly Item[];
  readonly #known: KnownZxids;
  readonly #model: TreeModel;
  /**
   * The writes of unknown outcome that nobody saw: clients' calls first, then the cluster's own.
   */
  readonly #open: readonly WriteCall[];
  /** The paths that the cluster may delete by itself. */
  readonly #expiring: ReadonlySet<string>;
  readonly #used = new Set<WriteCall>();
  readonly #choices: Choice[] = [];
  #tries = TRIES_MAX;
  #isCut = false;

  constructor(component: Component, items: readonly Item[], { placement, known }: ReplayContext) {
    this.#component = component;
    this.#items = items;
    this.#known = known;
    this.#model = new TreeModel(component.creatable);
    const open = component.calls.filter(
      (call): call is WriteCall => isWrite(call) && isUnknown(call) && withZxid(call, placement) === undefined,
    );
    this.#open = open.sort((a, b) => Number(a.client === 'cluster') - Number(b.client === 'cluster'));
    this.#expiring = new Set(
      open.flatMap((call) => (call.kind === 'delete' && call.client === 'cluster' ? [call.path] : [])),
    );
  }

  run(): ReplayVerdict {
    let fault: { at: number; message: string } | undefined;
    for (let at = 0; at < this.#items.length;) {
      const mark = this.#model.mark();
      const alternatives = this.#setsHiddenBy(this.#items[at]!);
      const problem = this.#do(this.#items[at]!);
      if (problem === undefined) {
        if (alternatives !== undefined) this.#choices.push({ at, mark, insertions: alternatives, inserted: [] });
        at++;
        if (this.#choices.length === 0) this.#model.forget();
        continue;
      }
      this.#model.undo(mark);
      if (fault === undefined || at > fault.at) fault = { at, message: this.#describeFault(this.#items[at]!, problem) };
      this.#choices.push({ at, mark, insertions: this.#insertionsBefore(this.#items[at]!), inserted: [] });
      const resumed = this.#chooseAgain();
      if (resumed === undefined) {
        return this.#isCut || this.#isAmbiguous(this.#items[fault.at]!)
          ? { kind: 'undecided' }
          : { kind: 'fault', message: fault.message };
      }
      at = resumed;
    }
    return { kind: 'agrees', changes: this.#model.changes, endedBefore: this.#endedBefore() };
  }

  #do(item: Item): string | undefined {
    if (item.kind === 'revealed') return compareShown(this.#model, item.path, item.after);
    if (item.kind === 'call') {
      const problem = item.isSeenOnly
        ? performSeen(this.#model, item.call as WriteCall)
        : performAndCompare(this.#model, item.call, { withZxids: true });
      return problem ?? this.#misses(item.shown);
    }
    const { keys } = this.#component;
    return compareSnapshot(this.#model, keys, (path) => isInScope(item.opened, path), item.reset.nodes);
  }

  #describeFault(item: Item, problem: string): string {
    const by = `\n    ${describeRecord(witnessOf(item).record)}`;
    if (item.kind !== 'revealed') return `the order of the zxids has ${problem}${by}`;
    return `no write can have ${item.what} ${item.path} at ${formatZxidNumber(item.zxid)}, where this shows one${by}`;
  }

  /** Describes a stat that shows this write differently than the model does, if there is one. */
  #misses(shown: readonly ShownWrite[] | undefined): string | undefined {
    for (const { path, after, witness } of shown ?? []) {
      const problem = compareShown(this.#model, path, after);
      if (problem !== undefined)
        return `${path}: ${problem} there, and not what was shown\n    ${describeRecord(witness)}`;
    }
    return undefined;
  }

  /**
   * Backtracks to the latest choice that has another option. Returns the index at which to resume.
   */
  #chooseAgain(): number | undefined {
    for (let choice = this.#choices.at(-1); choice !== undefined; choice = this.#choices.at(-1)) {
      this.#model.undo(choice.mark);
      for (const call of choice.inserted) this.#used.delete(call);
      choice.inserted = [];
      for (let insertion = choice.insertions.next(); insertion.done !== true; insertion = choice.insertions.next()) {
        if (this.#tries-- <= 0) {
          this.#isCut = true;
          return undefined;
        }
        if (!this.#insert(insertion.value, this.#items[choice.at]!, choice.mark)) continue;
        choice.inserted = insertion.value;
        for (const call of insertion.value) this.#used.add(call);
        return choice.at + 1;
      }
      this.#choices.pop();
    }
    return undefined;
  }

  #insert(calls: readonly WriteCall[], item: Item, mark: number): boolean {
    for (const call of calls) {
      const before = this.#model.mark();
      // Only the last inserted write has the revealed zxid. Those before it have unknown ones.
      const isShown = item.kind === 'revealed' && call === calls.at(-1);
      const problem = this.#perform(call, isShown ? item.zxid : undefined);
      if (problem !== undefined || this.#model.mark() === before) {
        this.#model.undo(mark);
        return false;
      }
    }
    if (this.#do(item) === undefined) return true;
    this.#model.undo(mark);
    return false;
  }

  /**
   * Performs an inserted write. If its session has ended, a sequential ephemeral znode may have
   * been created and deleted earlier, which only uses up its number.
   */
  #perform(call: WriteCall, zxid: number | undefined): string | undefined {
    const isOver = call.session !== undefined && this.#model.hasEnded(call.session);
    if (!isOver || call.kind !== 'create' || call.mode !== 'ephemeralSequential')
      return performSeen(this.#model, { ...call, zxid });
    this.#model.skipNumber(parentOf(call.path));
    return undefined;
  }

  /**
   * Yields the sequences of writes that could be inserted before an item, shortest first. If there
   * are too many to try every order, it also tries all of them by start time, and a failure then
   * counts as undecided.
   */
  *#insertionsBefore(item: Item): Generator<readonly WriteCall[], undefined> {
    const candidates = this.#candidatesFor(item);
    const fits = (insertion: readonly WriteCall[]): boolean =>
      item.kind !== 'revealed' || mayWrite(insertion.at(-1)!, item.path, item.what);
    const extend = function* (
      insertion: readonly WriteCall[],
      left: number,
    ): Generator<readonly WriteCall[], undefined> {
      if (left === 0) {
        if (fits(insertion)) yield insertion;
        return;
      }
      for (const call of candidates) if (!insertion.includes(call)) yield* extend([...insertion, call], left - 1);
    };
    const closes = this.#closesShownBy(item, candidates);
    if (closes.length > 1) yield closes;
    for (let length = 1; length <= Math.min(UNKNOWN_WRITES_MAX, candidates.length); length++) yield* extend([], length);
    if (candidates.length <= UNKNOWN_WRITES_MAX) return;
    this.#isCut = true;
    if (item.kind === 'revealed') return;
    yield candidates.sort((a, b) => a.start - b.start);
  }

  /**
   * The insertions to try later before a write that needs none, if that ends the version which an
   * unused conditional set expects. A write need not show its version, so only a later response may
   * reveal that set, which then no longer fits.
   */
  #setsHiddenBy(item: Item): Choice['insertions'] | undefined {
    if (item.kind !== 'call' || !isWrite(item.call)) return undefined;
    const fits = (call: WriteCall): boolean =>
      call.kind === 'set' && call.expected !== undefined && call.expected === this.#model.get(call.path)?.version;
    return this.#open.some(fits) && this.#candidatesFor(item).some(fits) ? this.#insertionsBefore(item) : undefined;
  }

  /**
   * The ends of the sessions whose ephemeral znodes a list or snapshot lacks, unless another write
   * may have deleted them. An outage can end too many sessions at once to try them in every order.
   */
  #closesShownBy(item: Item, candidates: readonly WriteCall[]): WriteCall[] {
    if (candidates.some(({ kind }) => kind !== 'sessionClose' && kind !== 'create' && kind !== 'set')) return [];
    const closes = new Map<number, WriteCall>();
    for (const call of candidates) {
      if (call.kind !== 'sessionClose' || closes.has(call.session)) continue;
      if (this.#model.ownedBy(call.session).some((path) => lacks(item, path))) closes.set(call.session, call);
    }
    return [...closes.values()];
  }

  /** The unused writes that concern the item's keys, and whose timing allows them to precede it. */
  #candidatesFor(item: Item): WriteCall[] {
    const keys = keysOf(item);
    const { at: latest } = witnessOf(item);
    return this.#open.filter((call) => {
      if (this.#used.has(call) || call.start > latest) return false;
      if ((this.#known.before(call.start)?.zxid ?? -1) >= item.zxid) return false;
      return call.kind === 'sessionClose' ? !this.#model.hasEnded(call.session) : isRelated(call, keys);
    });
  }

  /**
   * Whether a mismatch could be caused by inserting an unobserved write too late, and so proves
   * nothing. That is possible for a sequential create, which may get another number; for a write to
   * several znodes, some of whose effects may have been overwritten; and for a znode that expires,
   * whose re-creation a later write may have hidden. Stats reveal the zxids of all other hidden
   * writes.
   */
  #isAmbiguous(item: Item): boolean {
    const keys = keysOf(item);
    return this.#open.some(
      (call) =>
        isRelated(call, keys) &&
        (isSequential(call) || hasSeveralSteps(call) || createsExpiringZnode(call, this.#expiring)),
    );
  }

  #endedBefore(): { session: number; witness: Item }[] {
    return this.#choices.flatMap(({ at, inserted }) =>
      inserted.flatMap((call) =>
        call.kind === 'sessionClose' && call.client === 'cluster'
          ? [{ session: call.session, witness: this.#items[at]! }]
          : [],
      ),
    );
  }
}

/** Whether an item is a snapshot or a complete list that would show this znode, and does not. */
function lacks(item: Item, path: string): boolean {
  if (item.kind === 'snapshot')
    return isInScope(item.opened, path) && !item.reset.nodes.some((node) => node.path === path);
  if (item.kind !== 'call' || item.call.kind !== 'children') return false;
  const { path: parent, startAfter = '', more = false } = item.call;
  return parent === parentOf(path) && startAfter === '' && !more && !keysOf(item).includes(path);
}

function hasSeveralSteps(call: WriteCall): boolean {
  if (call.kind === 'transaction') return Math.max(call.then.length, call.else?.length ?? 0) > 1;
  return call.kind === 'deleteRecursive' || call.kind === 'sessionClose';
}

function isSequential(call: WriteCall): boolean {
  return modesOf(call).some((mode) => mode.endsWith('Sequential'));
}

function createsExpiringZnode(call: WriteCall, expiring: ReadonlySet<string>): boolean {
  const isEphemeral = modesOf(call).some((mode) => mode.startsWith('ephemeral'));
  const mayExpire = modesOf(call).some((mode) => !mode.startsWith('persistent'));
  return isEphemeral || (mayExpire && touchedBy(call).created.some((path) => expiring.has(path)));
}

function modesOf(call: WriteCall): CreateMode[] {
  const steps = call.kind === 'transaction' ? [...call.then, ...(call.else ?? [])] : [call];
  return steps.flatMap((step) => (step.kind === 'create' ? [step.mode ?? 'persistent'] : []));
}

function keysOf(item: Item): readonly string[] {
  if (item.kind === 'call') return touchedBy(item.call).keys;
  return [item.kind === 'snapshot' ? item.opened.path : item.path];
}

/** The record that showed an item, and its time. Writes that began later cannot explain it. */
export function witnessOf(item: Item): { readonly record: HistoryRecord; readonly at: number } {
  if (item.kind === 'call') return { record: item.call, at: item.call.end ?? Infinity };
  return item.kind === 'snapshot' ? { record: item.reset, at: item.reset.at } : { record: item.witness, at: item.at };
}

function isRelated(call: Call, keys: readonly string[]): boolean {
  return touchedBy(call).keys.some((own) =>
    keys.some((key) => own === key || own.startsWith(`${key}/`) || key.startsWith(`${own}/`) || key === '/'),
  );
}
