import { formatSemaphoreNote } from '@zkl/wire/internal';
import { badArguments } from '../../base/options/validate.ts';
import { captureContext, type Context } from '../../base/runtime/async-context.ts';
import { backgroundTimeout } from '../../base/runtime/keep-process-alive.ts';
import { onAbort } from '../../base/signals/on-abort.ts';
import type { Session } from '../../client/api/session.ts';
import { outsideTasks } from '../../engine/work/async-task-context.ts';
import { afterHandovers } from '../internal/handover.ts';
import type { SessionHolding } from '../internal/ownership/holding.ts';
import { internalsOf } from '../internal/internals-of.ts';
import { releaseZnodes, RECIPE_CALL_OPTIONS, sendNow } from '../internal/ownership/own-znode.ts';
import { Contender } from '../lock-queue/contender.ts';
import { observedWait } from '../lock-queue/lock-telemetry.ts';
import { trackWait, type HolderKind } from '../lock-queue/self-deadlock.ts';
import type { OwnEntry } from '../lock-queue/create-entry.ts';
import { BATCH_MAX, numberOf } from './limit.ts';
import { PermitQueue, type Count, type Join, type PermitQueueOptions, type Taking } from './permit-queue.ts';

/** Describes one call's permits. */
export interface PermitRequest extends PermitQueueOptions {
  readonly holder: HolderKind;
  readonly weight: number;
  readonly data?: string | undefined;
  /** The call is a try: it gets no permit unless one is free. */
  readonly ifAvailable?: boolean;
}

interface Call {
  readonly data: string | undefined;
  readonly weight: number;
  /** How many calls came before it. */
  readonly order: number;
  /** Makes the requests for this call a part of its trace. */
  readonly context: Context;
  readonly resolve: (permits: OwnEntry[] | undefined) => void;
  readonly reject: (error: unknown) => void;
}

/** How long a waiting session collects changes before it corrects the note in its entry. */
const NOTE_MS = 2_000;

const callsBySession = new WeakMap<object, Map<string, WaitingCalls>>();

/** Takes the permits of a call. Only a try can resolve with undefined. */
export async function takePermit(
  session: Session,
  options: PermitRequest,
  signal: AbortSignal,
): Promise<SessionHolding | undefined> {
  signal.throwIfAborted();
  // The wrappers of a session share its calls. Those with a number must not see a stored limit.
  const owner = internalsOf(session).session ?? session;
  const known = callsBySession.get(owner) ?? new Map<string, WaitingCalls>();
  const key = typeof options.permits + options.path;
  const calls = known.get(key) ?? new WaitingCalls(session, options, () => known.delete(key));
  callsBySession.set(owner, known.set(key, calls));

  const { permitOptions } = calls.queue;
  const blockers = typeof options.permits === 'number' ? options.permits - options.weight + 1 : Infinity;
  const wait = { permits: blockers, isStuck: calls.isStuck, holder: options.holder };
  using _ = options.ifAvailable ? undefined : trackWait(session, permitOptions.parentPath, wait);
  const granted = calls.add(options, signal);
  const permits = await (options.ifAvailable ? granted : observedWait(session, permitOptions.parentPath, granted));
  if (permits === undefined) return undefined;
  const others = permits.length > 1 ? permits.slice(1) : undefined;
  const contender = new Contender(session, { ...permitOptions, holder: options.holder, others }, permits[0]!);
  try {
    await contender.untilFree(signal);
    session.signal.throwIfAborted();
    return contender.hold();
  } catch (error) {
    contender.abandon();
    throw error;
  }
}

/**
 * The calls of one session that wait for one semaphore, oldest first. While the session waits, it
 * has the entries of one call, so that a dead process occupies few permits. At its turn it also
 * asks for the spare permits, and withdraws the entries for those that another session got first.
 *
 * The entries belong to no call, and a permit goes to whichever call is the oldest when it arrives.
 * In an overloaded process the oldest call is always about to time out. If the entry or the permit
 * were given up with that call, the process would never get any work done.
 */
class WaitingCalls {
  readonly queue: PermitQueue;
  readonly #session: Session;
  readonly #path: string;
  readonly #onEnd: () => void;
  readonly #calls = new Set<Call>();
  /** Those of the calls that are tries. */
  readonly #tries = new Set<Call>();
  /** The numbers or defaults of the calls that no later call has matched, so the largest first. */
  readonly #numbers: { readonly order: number; readonly given: number }[] = [];
  /** Not all calls had the weight 1 and one number, so it matters which of them is the next. */
  #isMixed = false;
  /** What is left of the last join, without the entries whose exchange is in flight. */
  #entries: OwnEntry[] = [];
  /** Nothing has happened to the entries since their join, so its count still describes them. */
  #isJoinNew = false;
  /** The largest weight that was the next since the join. A larger one needs a new join. */
  #weight = 0;
  /** The data of the first entry. */
  #note = '';
  #noteTimer: ReturnType<typeof setTimeout> | undefined;
  /** Ends the wait of the current step. Undefined before the first step. */
  #wake: (() => void) | undefined;

  constructor(session: Session, options: PermitQueueOptions, onEnd: () => void) {
    this.queue = new PermitQueue(session, options);
    this.#session = session;
    this.#path = options.path;
    this.#onEnd = onEnd;
  }

  add({ data, weight, permits, ifAvailable }: PermitRequest, signal: AbortSignal): Promise<OwnEntry[] | undefined> {
    const { promise, resolve, reject } = Promise.withResolvers<OwnEntry[] | undefined>();
    const [given, newest] = [numberOf(permits), this.#numbers.at(-1)];
    const order = newest === undefined ? 0 : newest.order + 1;
    const call = { data, weight, order, context: captureContext(), resolve, reject };
    const isChanged = newest !== undefined && given !== newest.given;
    this.#isMixed ||= isChanged || weight > 1;
    this.#numbers.length = this.#numbers.findLastIndex((earlier) => earlier.given > given) + 1;
    this.#numbers.push({ order, given });
    this.#calls.add(call);
    if (ifAvailable) this.#tries.add(call);
    const stopListening = onAbort(signal, () => {
      this.#remove(call).reject(signal.reason);
      if (this.#isMixed) this.#wake?.();
      this.#noteLater();
    });
    if (this.#wake === undefined) void this.#serve();
    else if (ifAvailable || isChanged || this.#entries.length === 0) this.#wake();
    else this.#noteLater();
    return promise.finally(stopListening);
  }

  /** Whether the session waits for holders that all wait too. A pause is not their fault. */
  readonly isStuck = async (): Promise<boolean> => {
    const [own] = this.#entries;
    return own !== undefined && this.#limitOf(this.#next()) > 0 && (await this.queue.isStuck(own));
  };

  /** A larger number also applies to the earlier calls, which would otherwise starve. */
  #givenOf(call: Call | undefined): number {
    return (call === undefined ? this.#numbers.at(-1) : this.#numbers.find(({ order }) => order >= call.order))!.given;
  }

  #limitOf(call: Call | undefined): number {
    return this.queue.stored?.value ?? this.#givenOf(call);
  }

  /** Whether a call needs more permits than a stored limit has. It may wait in a pause. */
  #isTooHeavy(call: Call): boolean {
    return call.weight > (this.#limitOf(call) || Infinity);
  }

  #next(): Call | undefined {
    return this.#calls.values().next().value;
  }

  /** The last call takes the entries with it, before its caller can continue. */
  #remove(call: Call): Call {
    this.#calls.delete(call);
    this.#tries.delete(call);
    if (this.#calls.size === 0) this.#leave();
    return call;
  }

  #leave(): void {
    this.#release(this.#entries.splice(0));
    this.#wake?.();
  }

  #release(znodes: readonly OwnEntry[]): void {
    if (znodes.length > 0) sendNow(this.#session, releaseZnodes(this.#session, znodes));
  }

  /**
   * Runs until no call is left and no request is in flight. During an outage, later calls thus
   * share the join of a call that has timed out, instead of adding an entry each.
   */
  async #serve(): Promise<void> {
    const step = (): Promise<void> => outsideTasks(() => this.#step());
    try {
      for (let [oldest] = this.#calls; oldest !== undefined; [oldest] = this.#calls)
        await oldest.context.runInAsyncScope(step, undefined);
    } catch (error) {
      for (const call of this.#calls) this.#remove(call).reject(error);
    }
    clearTimeout(this.#noteTimer);
    this.#leave();
    this.#onEnd();
  }

  async #step(): Promise<void> {
    const { queue } = this;
    const woken = Promise.withResolvers<void>();
    this.#wake = woken.resolve;
    const [entries, tries, call] = [[...this.#entries], [...this.#tries], this.#next()!];
    const [own] = entries;
    if (this.#isTooHeavy(call)) return await this.#checkWeights();
    if (entries.length < call.weight && tries.length < this.#calls.size) return await this.#join(call);
    const given = this.#givenOf(call);
    const first = own !== undefined && this.#isJoinNew ? queue.firstCount(entries, given) : undefined;
    this.#isJoinNew = false;
    if (first !== undefined && this.#isDue(first)) return await this.#exchange(first);
    // A try may only be refused by a linearizable count that began after it, and after the releases
    // that the program made before it.
    const count = await (tries.length === 0
      ? queue.count(entries, given, own?.czxid)
      : afterHandovers(this.#session, queue.permitOptions.parentPath, () => queue.count(entries, given)));
    if (this.#entries[0] !== own || this.#calls.size === 0) return;
    if (count === undefined) return this.#leave();
    if (this.#isDue(count)) return await this.#exchange(count);
    const next = this.#next()!;
    if (this.#limitOf(next) !== count.limit || this.#isTooHeavy(next)) return;
    if (next.weight <= count.due) return await this.#join(next);
    // A try may pass one that is refused, but no call that waits.
    const isBlocked = !this.#tries.has(next);
    for (const each of tries) if (isBlocked || each.weight > count.due) this.#remove(each).resolve(undefined);
    if (this.#next() !== next || entries.length < next.weight) return;
    this.#weight = Math.max(this.#weight, next.weight);
    this.#release(this.#entries.splice(this.#weight));
    this.#noteLater();
    await queue.untilChanged(this.#entries[0]!, count, woken.promise);
  }

  /** Only a linearizable read that began after a call may refuse it: the limit may have risen. */
  async #checkWeights(): Promise<void> {
    const calls = [...this.#calls];
    await this.queue.count([], this.#givenOf(undefined));
    this.#isJoinNew = false;
    for (const call of calls) this.#refuseIfTooHeavy(call);
  }

  #isDue({ due }: Count): boolean {
    return (this.#next()?.weight ?? Infinity) <= Math.min(due, this.#entries.length);
  }

  /** Entries cannot be added to a row, so a call that needs more starts again at the end. */
  async #join(next: Call): Promise<void> {
    this.#release(this.#entries.splice(0));
    this.#weight = next.weight;
    const join = { count: next.weight, data: this.#noteOf(next, this.#calls.size) };
    this.#onJoined(await this.queue.join(join), join);
  }

  #onJoined(entries: OwnEntry[], { data }: Join): void {
    this.#entries = entries;
    this.#note = data;
    this.#isJoinNew = true;
  }

  /** Takes the permits that are due, with one transaction for each call. */
  async #exchange(count: Count): Promise<void> {
    const [unused, failures] = [[] as OwnEntry[], new Map<Taking, unknown>()];
    const take = async (taking: Taking): Promise<void> => {
      const taken = await this.queue.take(taking, count).catch((error: unknown) => void failures.set(taking, error));
      if (typeof taken === 'object') {
        if (taken.joined !== undefined) this.#onJoined(taken.joined, taking.join!);
        return this.#grant(taken.permits, taking.data);
      }
      // A call whose extra fails stays in line, and gets the error from an exchange.
      if (taking.isExtra) failures.delete(taking);
      else if (taken === 'limitChanged' || failures.has(taking)) unused.push(...taking.entries);
      else this.#release(taking.entries);
    };
    await Promise.all(this.#plan(count).map(take));
    if (this.#isJoinNew) this.#release(unused);
    else this.#entries = [...unused, ...this.#entries].sort((a, b) => a.number - b.number);
    // The data or the weight may be the cause, so other calls get their own attempt.
    for (const [{ data, weight }, error] of failures)
      for (const call of this.#calls)
        if (call.data === data && call.weight === weight) this.#remove(call).reject(error);
  }

  /**
   * Assigns the entries that are due, and any extras, to the oldest calls. The session keeps
   * entries for the call after those, or else its last exchange joins again.
   */
  #plan(count: Count): Taking[] {
    const [entries, next] = [this.#entries, this.#next()!];
    const extra = { entries: entries.slice(0, 1), isExtra: true };
    const [served, sources] = [[] as Call[], [] as Pick<Taking, 'entries' | 'isExtra'>[]];
    let { spare } = count;
    let due = Math.min(count.due, entries.length);
    let extras = count.aloneAt === undefined ? 0 : Math.min(spare, BATCH_MAX - entries.length);
    let [following, wanted] = [undefined as Call | undefined, 0];
    for (const call of this.#calls) {
      const { weight } = call;
      // Extras must precede the exchanges, so they go to the oldest calls, whose weight they need.
      if (weight !== next.weight) extras = 0;
      if (following !== undefined || weight > Math.max(due, extras) || this.#limitOf(call) < this.#limitOf(next)) {
        following ??= call;
        if ((wanted += weight) >= BATCH_MAX) break;
        continue;
      }
      served.push(call);
      if (weight <= due) {
        due -= weight;
        sources.push({ entries: entries.splice(0, weight), isExtra: false });
      } else {
        extras -= weight;
        spare -= weight;
        sources.unshift(extra);
      }
    }
    this.#weight = following?.weight ?? 0;
    this.#release(entries.splice(entries.length < this.#weight ? 0 : this.#weight));
    const size = Math.max(this.#weight, Math.min(wanted, spare, BATCH_MAX));
    const note = following && entries.length === 0 && this.#noteOf(following, this.#calls.size - served.length);
    this.#note = '';
    return served.map(({ weight, data }, at) => {
      const join = note && at === served.length - 1 ? { count: size, data: note } : undefined;
      return { ...sources[at]!, weight, data, join };
    });
  }

  #grant(permits: OwnEntry[], data: string | undefined): void {
    const next = this.#next();
    if (next === undefined || next.weight > permits.length) return this.#release(permits);
    this.#release(permits.splice(next.weight));
    if (next.data !== data) for (const permit of permits) this.#write(permit, next.data ?? null);
    this.#remove(next).resolve(permits);
  }

  /** If it waited for a raise, it would block those behind it, and keep its outer permits. */
  #refuseIfTooHeavy(call: Call): void {
    if (!this.#isTooHeavy(call)) return;
    const path = this.#path;
    const message = `A call needs ${call.weight} permits of ${path}, whose limit is ${this.#limitOf(call)}`;
    const hint = `Raise the limit, as with \`zkl put ${path} ${call.weight}\`, or pass a smaller weight`;
    this.#remove(call).reject(badArguments(message, hint, path));
  }

  #noteOf(next: Call | undefined, calls: number): string {
    return formatSemaphoreNote(this.#limitOf(next), calls);
  }

  /** Keeps the limit and the number of calls in the first entry roughly right, for `zkl locks`. */
  #noteLater(): void {
    if (this.#entries.length === 0) return;
    this.#noteTimer ??= backgroundTimeout(() => {
      this.#noteTimer = undefined;
      const [[own], note] = [this.#entries, this.#noteOf(this.#next(), this.#calls.size)];
      if (own !== undefined && note !== this.#note) this.#write(own, (this.#note = note));
    }, NOTE_MS);
  }

  #write({ path, czxid }: OwnEntry, data: string | null): void {
    const steps = this.#session.transaction().when(path, { czxid }).set(path, data);
    sendNow(this.#session, steps.commit(RECIPE_CALL_OPTIONS));
  }
}
