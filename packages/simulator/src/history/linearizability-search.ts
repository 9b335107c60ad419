import { performAndCompare } from './compare-response.ts';
import type { Component } from './independent-components.ts';
import { isAnswered, isLinearizable, type Call } from './record.ts';
import { TreeModel } from './tree-model.ts';

export type Verdict =
  | { readonly kind: 'linearizable' }
  /** `longest` is the most calls that any order explains, and `stuck` a call that cannot follow. */
  | { readonly kind: 'violation'; readonly longest: number; readonly stuck: Call | undefined }
  /** The linearizability search reached its work limit without a result. */
  | { readonly kind: 'undecided' };

/** The start or the response of a call, in a doubly linked list that is sorted by time. */
interface Entry {
  readonly call: Call;
  readonly index: number;
  /** For the start of a call: the entry of its response, if it has one. */
  answer: Entry | undefined;
  readonly isCall: boolean;
  before: Entry | undefined;
  after: Entry | undefined;
}

/** The default work limit, in characters of fingerprints: seconds, and tens of megabytes. */
const WORK_MAX = 20_000_000;

/**
 * Searches for an order of a component's calls that respects real time and the sequential
 * specification, and ignores their zxids. This is the algorithm of Wing and Gong (1993) with Lowe's
 * cache of configurations ("Testing for linearizability", 2017): each set of calls with its
 * resulting state is tried only once. A call without a response may be placed anywhere after its
 * start, or left out.
 */
export function searchOrder(component: Component, workMax = WORK_MAX): Verdict {
  const calls = component.calls.filter(isLinearizable).sort((a, b) => a.start - b.start);
  return new Search(calls, new TreeModel(component.creatable), workMax).run();
}

class Search {
  readonly #head: Entry;
  readonly #calls: readonly Call[];
  readonly #model: TreeModel;
  readonly #answered: number;
  readonly #placed: Uint8Array;
  readonly #tried = new Set<string>();
  readonly #stack: {
    readonly entry: Entry;
    readonly mark: number;
    readonly firstOpen: number;
    readonly last: number;
  }[] = [];
  #work: number;
  /** All calls before this index are part of the linearization that is being tried. */
  #firstOpen = 0;
  /** No call after this index is part of the linearization that is being tried. */
  #last = -1;
  #answeredPlaced = 0;
  #longest = 0;
  #stuck: Call | undefined;

  constructor(calls: readonly Call[], model: TreeModel, workMax: number) {
    this.#calls = calls;
    this.#model = model;
    this.#work = workMax;
    this.#head = listOf(calls);
    this.#answered = calls.filter(isAnswered).length;
    this.#placed = new Uint8Array(calls.length);
  }

  run(): Verdict {
    let entry = this.#head.after;
    while (this.#work-- > 0) {
      if (this.#answeredPlaced === this.#answered) return { kind: 'linearizable' };
      if (entry === undefined || !entry.isCall) {
        this.#note(entry);
        const undone = this.#undo();
        if (undone === undefined) return { kind: 'violation', longest: this.#longest, stuck: this.#stuck };
        entry = undone.after;
      } else entry = this.#place(entry) ? this.#head.after : entry.after;
    }
    return { kind: 'undecided' };
  }

  /**
   * Appends the call to the linearization that is being tried, if its response allows that and the
   * result is new.
   */
  #place(entry: Entry): boolean {
    const { call, index } = entry;
    const mark = this.#model.mark();
    const problem = performAndCompare(this.#model, call, { withZxids: false });
    // A call with neither a response nor an effect explains nothing, so it is not placed here.
    const isIdle = !isAnswered(call) && this.#model.mark() === mark;
    if (problem !== undefined || isIdle) {
      this.#model.undo(mark);
      return false;
    }
    this.#placed[index] = 1;
    const last = Math.max(this.#last, index);
    const { fingerprint, next } = this.#configuration(last);
    this.#work -= fingerprint.length;
    if (this.#tried.has(fingerprint)) {
      this.#placed[index] = 0;
      this.#model.undo(mark);
      return false;
    }
    this.#tried.add(fingerprint);
    this.#stack.push({ entry, mark, firstOpen: this.#firstOpen, last: this.#last });
    this.#last = last;
    this.#firstOpen = next;
    if (isAnswered(call)) this.#answeredPlaced++;
    unlink(entry);
    if (entry.answer !== undefined) unlink(entry.answer);
    return true;
  }

  /**
   * Identifies the model's state and the set of placed calls: all before `next`, and some after.
   */
  #configuration(last: number): { fingerprint: string; next: number } {
    let next = this.#firstOpen;
    while (this.#placed[next] === 1) next++;
    let text = `${next}`;
    for (let at = next; at <= last; at += 16) {
      let word = 0;
      for (let i = at; i < at + 16 && i <= last; i++) word |= this.#placed[i]! << (i - at);
      text += `,${word.toString(36)}`;
    }
    return { fingerprint: `${text}|${this.#model.fingerprint()}`, next };
  }

  /** Records where the search got stuck, if no earlier attempt got further. */
  #note(entry: Entry | undefined): void {
    if (this.#stack.length < this.#longest) return;
    this.#longest = this.#stack.length;
    this.#stuck = entry?.call ?? this.#calls.find((_, index) => this.#placed[index] === 0);
  }

  #undo(): Entry | undefined {
    const last = this.#stack.pop();
    if (last === undefined) return undefined;
    const { entry, mark, firstOpen } = last;
    this.#last = last.last;
    this.#model.undo(mark);
    this.#placed[entry.index] = 0;
    this.#firstOpen = firstOpen;
    if (isAnswered(entry.call)) this.#answeredPlaced--;
    if (entry.answer !== undefined) relink(entry.answer);
    relink(entry);
    return entry;
  }
}

/**
 * Builds the list of events. At equal times starts come first, since the calls may have overlapped.
 */
function listOf(calls: readonly Call[]): Entry {
  const entries: { at: number; entry: Entry }[] = [];
  const make = (call: Call, index: number, isCall: boolean): Entry => ({
    call,
    index,
    isCall,
    answer: undefined,
    before: undefined,
    after: undefined,
  });
  for (const [index, call] of calls.entries()) {
    const entry = make(call, index, true);
    entries.push({ at: call.start, entry });
    if (!isAnswered(call)) continue;
    entry.answer = make(call, index, false);
    entries.push({ at: call.end!, entry: entry.answer });
  }
  entries.sort((a, b) => a.at - b.at || Number(b.entry.isCall) - Number(a.entry.isCall));
  const head = make(calls[0]!, -1, true);
  let last = head;
  for (const { entry } of entries) {
    last.after = entry;
    entry.before = last;
    last = entry;
  }
  return head;
}

function unlink({ before, after }: Entry): void {
  before!.after = after;
  if (after !== undefined) after.before = before;
}

/** Undoes `unlink`. Entries must be relinked in the reverse order of their removal. */
function relink(entry: Entry): void {
  entry.before!.after = entry;
  if (entry.after !== undefined) entry.after.before = entry;
}
