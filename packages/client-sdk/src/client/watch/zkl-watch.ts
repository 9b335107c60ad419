/**
 * A watch must deliver every change once and in order, although streams break and consumers can be
 * slow. It remembers the zxid up to which it has received events, and registers again from there on
 * each new stream. Events wait in a limited buffer (`step-buffer.ts`) for an iterator
 * (`watch-iterator.ts`) or a listener (`listener-delivery.ts`). Identical watches share one
 * registration on the server, and their idle listeners are called as a group (`listener-group.ts`).
 */

import { REPORT_GAPS_INTERVAL_MS, type ChangeType, type WatchOptions as WireOptions } from '@zkl/wire';
import { promiseTry } from '../../base/promises/promise-try.ts';
import { asyncDispose } from '../../base/signals/join-signals.ts';
import type { Caller } from '../../engine/caller.ts';
import { deadlineError, attemptsOfRead } from '../../transport/errors/call-failure.ts';
import { toZxid } from '../../base/zxid.ts';
import { makeError, type ZklError } from '../../base/api/zkl-error.ts';
import { requirePath } from '../../base/options/path.ts';
import { requireTimeout } from '../../engine/shared/resolve-options.ts';
import { badArguments, flag, onlyKnown, describeValue, integerOption, zxid } from '../../base/options/validate.ts';
import { onAbort } from '../../base/signals/on-abort.ts';
import { ListenerDelivery } from './listener-delivery.ts';
import type { GroupMember, ListenerGroup } from '../../engine/stream/watches/listener-group.ts';
import { WatchIterator, type WatchIteratorEvents } from './watch-iterator.ts';
import type { SharedBatch } from '../../engine/stream/watches/shared-batch.ts';
import { ReadyWaiters } from './ready-waiters.ts';
import { StepBuffer } from './step-buffer.ts';
import { WatchBatches } from './watch-batches.ts';
import type { OperationPipeline } from '../../engine/stream/operation-pipeline.ts';
import type { StreamWatch } from '../../engine/stream/watches/watch-registration.ts';
import type { ReadyOptions, Watch, WatchEvent, WatchOptions, WatchStep } from '../../base/api/watch.ts';
import { closedError, type Drain } from '../../engine/work/shutdown-drain.ts';
import { interrupt, type Task } from '../../engine/work/async-task-context.ts';
import { isInternalCall } from '../../base/call-markers/ignored-by-handovers.ts';
import { refuseArguments } from '../../base/options/call-arguments.ts';

const OPTION_NAMES = [
  'scope',
  'types',
  'from',
  'data',
  'stat',
  'previousData',
  'snapshot',
  'reportGaps',
  'bufferMax',
  'signal',
];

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
  #leaveDrain: (() => void) | undefined;
  /** The functions that consume the watch, and so stop early if a shutdown ends it. */
  #tasks: readonly Task[] | undefined;
  readonly #buffer: StepBuffer;
  readonly #batches: WatchBatches;
  readonly isInternal: boolean;
  /** The pipeline that delivers the events, once the watch has started. */
  #pipeline: OperationPipeline | undefined;
  /** The listener group that this watch is in, if any. The group then tracks its position. */
  #group: ListenerGroup | undefined;
  #isSuspended = false;
  /** The next step must be a snapshot. */
  #wantsSnapshot: boolean;
  /** The value of `ClusterUuids.changes` when this watch last checked for a new cluster UUID. */
  #changes: number;
  /** The next snapshot is from a new cluster UUID. */
  #isOfOther = false;
  /** All events up to this zxid have been put into the buffer. */
  #buffered: bigint | undefined;
  #handedOut = 0n;
  #delivery: ListenerDelivery<WatchEvent> | undefined;
  #iterated = false;
  #ended = false;
  #endedBy: ZklError | undefined;
  /**
   * The watch was started after its client or session was closed, which is reported as an error.
   */
  #isLate = false;
  readonly #standing = new ReadyWaiters();

  constructor(caller: Caller, path: string, options: WatchOptions) {
    onlyKnown('watch', options, OPTION_NAMES);
    requirePath(path);
    const { scope = 'node', signal } = options;
    const types: readonly ChangeType[] = options.types ?? [];
    if (!['node', 'children', 'subtree'].includes(scope)) {
      throw badArguments(`Invalid scope: ${describeValue(scope)}`, 'Valid scopes: node, children, subtree');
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
    this.isInternal = isInternalCall(options);
    this.#caller = caller;
    this.#changes = caller.clusterAccess.clusterUuids.changes;
    this.#path = path;
    this.#signal = signal;
    this.#options = {
      path: caller.rooted(path),
      scope,
      types,
      withData: carried.data,
      withStat: carried.stat,
      withPreviousData: carried.previousData,
      progressIntervalMs: flag('reportGaps', options.reportGaps, false) ? REPORT_GAPS_INTERVAL_MS : 0,
    };
    this.#wantsSnapshot = flag('snapshot', options.snapshot, false);
    if (options.from !== undefined) this.#buffered = zxid('from', options.from);
    this.#batches = new WatchBatches(carried);
    const bufferMax = integerOption('bufferMax', options.bufferMax, 1, 1_000_000, 10_000);
    this.#buffer = new StepBuffer(bufferMax, caller.clusterAccess.options.bounds.watchBytesMax, this);
  }

  get zxid(): bigint {
    return this.#group?.handedOut(this.place) ?? this.#handedOut;
  }

  get isCurrent(): boolean {
    return this.#pipeline?.isCurrent(this) === true;
  }

  ready(options: ReadyOptions = {}, extra?: unknown): Promise<bigint> {
    const refused = refuseArguments('ready(options)', options, extra);
    if (refused !== undefined) return refused;
    onlyKnown('ready', options, ['timeoutMs']);
    const timeoutMs = requireTimeout('timeoutMs', options.timeoutMs, this.#caller.clusterAccess.options.timeoutMs);
    this.#start();
    return this.#standing.wait(timeoutMs, () => this.#onLate(timeoutMs));
  }

  steps(): AsyncIterableIterator<WatchStep, undefined, undefined> {
    return this.#handout((step) => [step]);
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<WatchEvent, undefined, undefined> {
    const events = this.#handout(eventsOf);
    this.#followDrain();
    return events;
  }

  forEach(listener: (event: WatchEvent) => void | PromiseLike<void>): Promise<void> {
    return promiseTry(() => {
      if (typeof listener !== 'function')
        throw badArguments(`Invalid listener: ${describeValue(listener)}`, 'Pass a function', this.#path);
      this.#consume();
      this.#delivery = new ListenerDelivery(this.#buffer, eventsOf, listener, this);
      this.#start();
      this.#followDrain();
      return this.#delivery.over;
    });
  }

  close(): void {
    this.#end(undefined);
  }

  [asyncDispose](): Promise<void> {
    return Promise.resolve(this.close());
  }

  /** Why the watch has ended; undefined while it is active. */
  get endedBy(): ZklError | undefined {
    if (!this.#ended) return undefined;
    // Create the error lazily: it costs more than the rest of a short watch, and is rarely read.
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
    const tasks = this.#drain.enclosing();
    if (tasks.length > 0) this.#tasks = tasks;
  }

  get #isOfJob(): boolean {
    return this.#tasks?.some(({ isJob }) => isJob) === true;
  }

  get #drain(): Drain {
    return this.#caller.clusterAccess.options.drain;
  }

  /**
   * A closing client waits for its running functions, so it first ends the watches that they wait
   * for. Those of sessions continue, because locks depend on them. A loop over a session's watch
   * outside of functions may keep a handle from being released, so it ends with the timeout.
   */
  #followDrain(): void {
    if (this.#ended || this.#isOfJob) return;
    const end = (): void => this.#end(aboutPath(closedError(), this.#path), true);
    if (this.#tasks === undefined) {
      if (this.#caller.hasSession && !this.isInternal) this.#leaveDrain = this.#drain.onOverdue(end);
    } else if (!this.#caller.hasSession) this.#leaveDrain = onAbort(this.#drain.workSignal('open-ended'), end);
  }

  // Callbacks of the iterator or listener that consumes the events.

  onHandedOut(zxid: bigint): void {
    this.#handedOut = zxid;
  }

  onLeft(): void {
    this.#end(undefined);
  }

  // Callbacks of the buffer.

  onFull(): void {
    // A loop takes its events in promise callbacks, which cannot run while input is processed. A
    // burst thus fills a fast consumer's buffer too, and no handover waits for a paused watch.
    this.#pipeline?.afterInput(() => this.#pauseIfFull());
  }

  onRoom(): void {
    if (!this.#isSuspended) return;
    this.#isSuspended = false;
    // Register under a new id, because batches still in flight for the old id may leave a gap.
    if (!this.#ended) this.#pipeline?.addWatch(this);
  }

  // Callbacks of the pipeline.

  get sameKey(): string {
    const { path, scope, types, progressIntervalMs } = this.#options;
    // V8 stores the result of a template as a tree of its parts, which takes more memory.
    return [this.#batches.key, scope, progressIntervalMs, [...new Set(types)].sort().join(), path].join(' ');
  }

  request(): Omit<WireOptions, 'id'> | undefined {
    if (this.#ended || this.#isSuspended) return undefined;
    this.#followUuidChange();
    const from = this.#buffered === undefined ? undefined : toZxid(this.#buffered);
    return { ...this.#options, from, withSnapshot: this.#wantsSnapshot };
  }

  onStanding(at: bigint): void {
    this.#buffered ??= at;
    this.#standing.reached(at);
  }

  onBatch(batch: SharedBatch): void {
    if (this.#ended || this.#isSuspended) return;
    // A watch that still waits for its snapshot has no position yet.
    const step = this.stepOf(batch, this.#wantsSnapshot ? undefined : this.#buffered);
    if (step === undefined) return;
    if (step.kind === 'reset' && step.reset.reason === 'historyGone') this.#warnIfAhead(step.zxid);
    this.#buffered = step.zxid;
    if (step.kind !== 'reset') return this.#buffer.push(step);
    this.#wantsSnapshot = false;
    const { reset } = step;
    this.#buffer.push(this.#isOfOther ? { ...step, reset: { ...reset, reason: 'otherHistory' } } : step);
    this.#isOfOther = false;
  }

  /** A watch never goes back in time, so a position after its reset is the caller's `from`. */
  #warnIfAhead(last: bigint): void {
    if (this.isInternal || this.#buffered === undefined || this.#buffered <= last) return;
    this.#caller.clusterAccess.options.diagnostics.report(
      { event: 'argument_ignored', path: this.#path },
      `The watch of ${this.#path} starts with a reset, because \`from\` (${this.#buffered}) is beyond the last ` +
        `write (${last}). Pass only zxids that this cluster has returned`,
    );
  }

  /** After a switch to a new cluster UUID, drops the position and requests a snapshot. */
  #followUuidChange(): void {
    const { changes } = this.#caller.clusterAccess.clusterUuids;
    if (changes === this.#changes) return;
    this.#changes = changes;
    if (this.#buffered === undefined) return;
    this.#buffered = undefined;
    this.#wantsSnapshot = true;
    this.#isOfOther = true;
  }

  joinGroup(group: ListenerGroup): boolean {
    // A group tracks one position per member, so everything received must have been delivered.
    if (this.#ended || this.#wantsSnapshot || this.#buffered !== this.#handedOut) return false;
    const listener = this.#delivery?.idle;
    if (listener === undefined || !group.add(this, listener, this.#delivery!.context, this.zxid)) return false;
    this.#group = group;
    return true;
  }

  leaveGroup(): void {
    this.#group?.remove(this.place);
  }

  stepOf(batch: SharedBatch, deliveredZxid: bigint | undefined): WatchStep | undefined {
    const step = this.#batches.step(batch, deliveredZxid);
    if (step !== undefined) this.#caller.clusterAccess.options.observer?.onWatchStep?.(this.#path, step);
    return step;
  }

  onSingle(handedOut: bigint, isCalled: boolean): void {
    this.#group = undefined;
    this.wire?.ungrouped.add(this);
    this.#buffered = handedOut;
    this.#handedOut = handedOut;
    if (isCalled) this.#delivery?.onCalled();
  }

  onAnswer(answer: unknown): void {
    this.#delivery?.onAnswer(answer);
  }

  onThrown(error: unknown): void {
    this.#delivery?.onThrown(error);
  }

  onCut(): void {
    this.#batches.cut();
    this.#followUuidChange();
  }

  register(): void {
    this.#pipeline = this.#caller.watchPipeline;
    this.#pipeline.addWatch(this);
  }

  onEnd(error: ZklError): void {
    const isWanted = this.#caller.isClosed && !this.#isLate && !(this.#isOfJob && this.#drain.closing.aborted);
    this.#end(error.path === undefined ? aboutPath(error, this.#path) : error, isWanted);
  }

  #start(): void {
    if (this.#pipeline !== undefined || this.#ended) return;
    if (this.#signal !== undefined) this.#leaveSignal = onAbort(this.#signal, () => this.#onAbort());
    if (this.#ended) return;
    this.#isLate = this.#caller.isClosed;
    this.register();
  }

  #pauseIfFull(): void {
    if (!this.#buffer.isFull) return;
    this.#isSuspended = true;
    this.#pipeline?.removeWatch(this);
  }

  #onAbort(): void {
    const cause: unknown = this.#signal?.reason;
    const error = { code: 'ABORTED', message: 'The watch was aborted', outcome: 'rejected', path: this.#path } as const;
    this.#end(makeError({ ...error, cause }), true);
  }

  /**
   * Handles a timeout of `ready`. A watch that has a consumer keeps retrying through the outage.
   */
  #onLate(timeoutMs: number): ZklError {
    const error = deadlineError(attemptsOfRead(this.#path), { timeoutMs }, this.#pipeline?.problem);
    if (!this.#iterated) this.#end(error);
    return error;
  }

  #end(error: ZklError | undefined, isWanted = false): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#endedBy = error;
    if (error?.code === 'CLIENT_CLOSED') interrupt(this.#tasks ?? [], error);
    this.#leaveSignal?.();
    this.#leaveDrain?.();
    this.#pipeline?.removeWatch(this);
    this.#buffer.end(error, isWanted);
    this.#standing.end(() => this.endedBy);
  }
}

/** Adds this watch's path to an error that ended many watches at once. */
function aboutPath(error: ZklError, path: string): ZklError {
  const { code, message, outcome, retryable, zxid, attempts, cause } = error;
  return makeError({ code, message, outcome, retryable, zxid, attempts, cause, path });
}

function eventsOf(step: WatchStep): readonly WatchEvent[] {
  if (step.kind === 'events') return step.events;
  return step.kind === 'reset' ? [step.reset] : [];
}
