import type { ChangeType, WatchOptions as WireOptions } from '@zkl/wire';
import { attempt } from '../calls/attempt.js';
import type { Caller } from '../client/caller.js';
import { deadlineError, historyOfRead } from '../errors/call-failure.js';
import { toZxid } from '../codec/zxid.js';
import { isZklError, makeError, type ZklError } from '../api/zkl-error.js';
import { requirePath } from '../options/path.js';
import { requireTimeout } from '../options/resolve-options.js';
import { badArguments, flag, onlyKnown, show, wholeNumber, zxid } from '../options/validate.js';
import { onAbort } from '../signals/on-abort.js';
import { ListenerDelivery } from './listener-delivery.js';
import type { GroupMember, ListenerGroup } from './listener-group.js';
import { WatchIterator, type WatchIteratorEvents } from './watch-iterator.js';
import type { SharedBatch } from './shared-batch.js';
import { Standing } from './standing.js';
import { StepBuffer } from './step-buffer.js';
import { WatchBatches } from './watch-batches.js';
import type { OperationPipeline } from '../stream/operation-pipeline.js';
import type { StreamWatch } from '../stream/wire-watch.js';
import type { ReadyOptions, Watch, WatchEvent, WatchOptions, WatchStep } from '../api/watch.js';

const OPTION_NAMES = ['scope', 'types', 'from', 'data', 'stat', 'previousData', 'snapshot', 'bufferMax', 'signal'];

const CHANGE_TYPES: ReadonlySet<unknown> = new Set<ChangeType>(['created', 'set', 'deleted']);

/** {@link Watch} */
export class ZklWatch implements Watch, StreamWatch, GroupMember, WatchIteratorEvents {
  wire: StreamWatch['wire'];
  place = 0;
  readonly #caller: Caller;
  readonly #path: string;
  readonly #options: Omit<WireOptions, 'id' | 'from' | 'withSnapshot'>;
  readonly #signal: AbortSignal | undefined;
  #leaveSignal: (() => void) | undefined;
  readonly #buffer: StepBuffer;
  readonly #batches: WatchBatches;
  /** Where its batches come from, once it has begun. */
  #pipeline: OperationPipeline | undefined;
  /** While it is in one, that knows how far its listener has come. */
  #run: ListenerGroup | undefined;
  #isSuspended = false;
  /** A snapshot is to come first. */
  #wantsSnapshot: boolean;
  /** As of what it was told: see {@link Histories.changes}. */
  #changes: number;
  /** What comes first is of other data. */
  #isOfOther = false;
  /** Everything up to it is in the buffer, or was. */
  #buffered: bigint | undefined;
  #handedOut = 0n;
  #callout: ListenerDelivery<WatchEvent> | undefined;
  #iterated = false;
  #ended = false;
  #endedBy: ZklError | undefined;
  /** It began after the end of what it is of: that is a mistake, and no end that was wanted. */
  #isLate = false;
  readonly #standing = new Standing();

  constructor(caller: Caller, path: string, options: WatchOptions) {
    onlyKnown('watch', options, OPTION_NAMES);
    requirePath(path);
    const { scope = 'node', signal } = options;
    const types: readonly ChangeType[] = options.types ?? [];
    if (!['node', 'children', 'subtree'].includes(scope)) {
      throw badArguments(`Invalid scope: ${show(scope)}`, 'Valid scopes: node, children, subtree');
    }
    if (!Array.isArray(types) || !types.every((type: unknown) => CHANGE_TYPES.has(type))) {
      throw badArguments('types is not an array of event types', 'Valid types: created, set, deleted');
    }
    const carried = {
      data: flag('data', options.data, false),
      stat: flag('stat', options.stat, false),
      previousData: flag('previousData', options.previousData, false),
      root: caller.root,
    };
    this.#caller = caller;
    this.#changes = caller.clusterAccess.histories.changes;
    this.#path = path;
    this.#signal = signal;
    this.#options = {
      path: caller.rooted(path),
      scope,
      types,
      withData: carried.data,
      withStat: carried.stat,
      withPreviousData: carried.previousData,
    };
    this.#wantsSnapshot = flag('snapshot', options.snapshot, false);
    if (options.from !== undefined) this.#buffered = zxid('from', options.from);
    this.#batches = new WatchBatches(carried);
    const bufferMax = wholeNumber('bufferMax', options.bufferMax, 1, 1_000_000, 10_000);
    this.#buffer = new StepBuffer(bufferMax, caller.clusterAccess.options.bounds.watchBytesMax, {
      onFull: () => {
        this.#isSuspended = true;
        this.#pipeline?.removeWatch(this);
      },
      onRoom: () => {
        this.#isSuspended = false;
        // Under another id: what was on its way under the one before may leave something out.
        if (!this.#ended) this.#pipeline?.addWatch(this);
      },
    });
  }

  get zxid(): bigint {
    return this.#run?.handedOut(this.place) ?? this.#handedOut;
  }

  ready(options: ReadyOptions = {}): Promise<bigint> {
    onlyKnown('ready', options, ['timeoutMs']);
    const timeoutMs = requireTimeout('timeoutMs', options.timeoutMs, this.#caller.clusterAccess.options.timeoutMs);
    this.#start();
    return this.#standing.wait(timeoutMs, () => this.#onLate(timeoutMs));
  }

  steps(): AsyncIterableIterator<WatchStep, undefined, undefined> {
    return this.#handout((step) => [step]);
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<WatchEvent, undefined, undefined> {
    return this.#handout(eventsOf);
  }

  forEach(listener: (event: WatchEvent) => void | PromiseLike<void>): Promise<void> {
    return attempt(() => {
      if (typeof listener !== 'function')
        throw badArguments(`Invalid listener: ${show(listener)}`, 'Pass a function', this.#path);
      this.#consume();
      this.#callout = new ListenerDelivery(this.#buffer, eventsOf, listener, this);
      this.#start();
      return this.#callout.over;
    });
  }

  close(): void {
    this.#end(undefined);
  }

  /** Why it has ended; undefined while it has not. */
  get endedBy(): ZklError | undefined {
    if (!this.#ended) return undefined;
    // An error costs more than the rest of a short watch, and few ask for this one.
    const left = { code: 'ABORTED', message: 'The watch has ended', outcome: 'rejected', path: this.#path } as const;
    return (this.#endedBy ??= makeError(left));
  }

  #handout<T>(itemsOf: (step: WatchStep) => readonly T[]): WatchIterator<T> {
    this.#consume();
    const handout = new WatchIterator(this.#buffer, itemsOf, this);
    this.#start();
    return handout;
  }

  #consume(): void {
    if (this.#iterated) throw badArguments('A watch can be consumed only once', 'Create another watch', this.#path);
    this.#iterated = true;
  }

  // As whoever hands out wants it.

  onHandedOut(zxid: bigint): void {
    this.#handedOut = zxid;
  }

  onLeft(): void {
    this.#end(undefined);
  }

  // As the pipeline wants it.

  get sameKey(): string {
    const { path, scope, types } = this.#options;
    return `${this.#batches.key} ${scope} ${[...new Set(types)].sort().join()} ${path}`;
  }

  request(): Omit<WireOptions, 'id'> | undefined {
    if (this.#ended || this.#isSuspended) return undefined;
    this.#followHistory();
    const from = this.#buffered === undefined ? undefined : toZxid(this.#buffered);
    return { ...this.#options, from, withSnapshot: this.#wantsSnapshot };
  }

  onStanding(at: bigint): void {
    this.#buffered ??= at;
    this.#standing.reached(at);
  }

  onBatch(batch: SharedBatch): void {
    if (this.#ended || this.#isSuspended) return;
    // Until its snapshot has come, nothing was told.
    const step = this.#batches.step(batch, this.#wantsSnapshot ? undefined : this.#buffered);
    if (step === undefined) return;
    this.#buffered = step.zxid;
    if (step.kind !== 'reset') return this.#buffer.push(step);
    this.#wantsSnapshot = false;
    const { reset } = step;
    this.#buffer.push(this.#isOfOther ? { ...step, reset: { ...reset, reason: 'otherHistory' } } : step);
    this.#isOfOther = false;
  }

  /** After other data have taken the place of those that it was told of, the present state comes first. */
  #followHistory(): void {
    const { changes } = this.#caller.clusterAccess.histories;
    if (changes === this.#changes) return;
    this.#changes = changes;
    if (this.#buffered === undefined) return;
    this.#buffered = undefined;
    this.#wantsSnapshot = true;
    this.#isOfOther = true;
  }

  joinRun(run: ListenerGroup): boolean {
    // Only where all that came was handed out is there one place to write down.
    if (this.#ended || this.#wantsSnapshot || this.#buffered !== this.#handedOut) return false;
    const listener = this.#callout?.idle;
    if (listener === undefined || !run.add(this, listener, this.zxid)) return false;
    this.#run = run;
    return true;
  }

  leaveRun(): void {
    this.#run?.remove(this.place);
  }

  stepOf(batch: SharedBatch, told: bigint): WatchStep | undefined {
    return this.#batches.step(batch, told);
  }

  onSingle(handedOut: bigint, isCalled: boolean): void {
    this.#run = undefined;
    this.wire?.singly.add(this);
    this.#buffered = handedOut;
    this.#handedOut = handedOut;
    if (isCalled) this.#callout?.onCalled();
  }

  onAnswer(answer: unknown): void {
    this.#callout?.onAnswer(answer);
  }

  onThrown(error: unknown): void {
    this.#callout?.onThrown(error);
  }

  onCut(): void {
    this.#batches.cut();
    this.#followHistory();
  }

  onEnd(error: unknown): void {
    // Streams do not come through: it goes on by requests.
    if (!isZklError(error)) return this.#join();
    this.#end(error.path === undefined ? aboutPath(error, this.#path) : error, this.#caller.isClosed && !this.#isLate);
  }

  #start(): void {
    if (this.#pipeline !== undefined || this.#ended) return;
    if (this.#signal !== undefined) this.#leaveSignal = onAbort(this.#signal, () => this.#onAbort());
    if (this.#ended) return;
    this.#isLate = this.#caller.isClosed;
    this.#join();
  }

  #join(): void {
    this.#pipeline = this.#caller.watchPipeline;
    this.#pipeline.addWatch(this);
  }

  #onAbort(): void {
    const cause: unknown = this.#signal?.reason;
    const error = { code: 'ABORTED', message: 'The watch was aborted', outcome: 'rejected', path: this.#path } as const;
    this.#end(makeError({ ...error, cause }), true);
  }

  /** Nobody watches yet. One that has a consumer goes on all the same: it bears outages. */
  #onLate(timeoutMs: number): ZklError {
    const error = deadlineError(historyOfRead(this.#path), { timeoutMs }, this.#pipeline?.problem);
    if (!this.#iterated) this.#end(error);
    return error;
  }

  #end(error: ZklError | undefined, isWanted = false): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#endedBy = error;
    this.#leaveSignal?.();
    this.#pipeline?.removeWatch(this);
    this.#buffer.end(error, isWanted);
    this.#standing.end(() => this.endedBy);
  }
}

/** What ends many watches at once knows the path of none. */
function aboutPath(error: ZklError, path: string): ZklError {
  const { code, message, outcome, retryable, zxid, attempts, cause } = error;
  return makeError({ code, message, outcome, retryable, zxid, attempts, cause, path });
}

function eventsOf(step: WatchStep): readonly WatchEvent[] {
  if (step.kind === 'events') return step.events;
  return step.kind === 'reset' ? [step.reset] : [];
}
