import { LOCK_ENTRY_PREFIX } from '@zkl/wire';
import type { Calls } from '../client/api/calls.ts';
import type { DataInput } from '../base/api/call-options.ts';
import { decodeText, requireData } from '../engine/codec/znode-data.ts';
import type { ZklErrorCode } from '../base/api/error-code.ts';
import { makeError } from '../base/api/zkl-error.ts';
import type { Session } from '../client/api/session.ts';
import { dispose, joinSignals } from '../base/signals/join-signals.ts';
import { SignalCarrier } from '../engine/work/run-user-function.ts';
import { SessionHolding, type AcquireOptions, type Holding } from './internal/ownership/holding.ts';
import { Contender } from './lock-queue/contender.ts';
import {
  ensureParent,
  releaseZnode,
  RECIPE_CALL_OPTIONS,
  sendNow,
  withParent,
  type OwnZnode,
} from './internal/ownership/own-znode.ts';
import { diagnosticsOf } from './internal/internals-of.ts';
import { pause } from './internal/retry.ts';
import { DeletionWatch, type OnLoss } from './internal/ownership/deletion-watch.ts';
import { Taker, type Claim } from './queue/taker.ts';
import { ITEM_PREFIX } from './queue/znode-layout.ts';
import { pageOf, QUEUE_PAGE_SIZE, queueOf } from './lock-queue/entries-ahead.ts';
import { waitLimitOf, reasonOf, untilAborted } from './internal/until-aborted.ts';
import { IMPLICIT_CONTAINER } from '../base/call-markers/implicit-container.ts';
import { WITH_CONTAINERS } from '../base/call-markers/with-containers.ts';
import { IGNORED_BY_HANDOVERS } from '../base/call-markers/ignored-by-handovers.ts';
import { handOver, recipeWrite, takeOver } from './internal/handover.ts';
import { checkArguments, refuseArguments } from '../base/options/call-arguments.ts';
import { requirePath } from '../base/options/path.ts';
import { failAs } from './internal/reword-error.ts';

export type { AcquireOptions, Holding } from './internal/ownership/holding.ts';

/**
 * A claimed item. Unless it was acknowledged, releasing or disposing of it returns it to the queue.
 */
export interface QueueItem extends Holding {
  readonly data: Uint8Array | null;
  /** The data as UTF-8. */
  text(): string;
  /**
   * Marks the work as done, and removes the item from the queue.
   *
   * @throws {@link ZklError} `NO_NODE` if the claim was lost: another consumer may have the item.
   */
  acknowledge(): Promise<void>;
}

/** The delay after a refused claim doubles between these limits. */
const RETRY_MS_MIN = 10;
const RETRY_MS_MAX = 250;
const PAGE_SIZE_MAX = 1_000;
/**
 * The reply to a claim contains the item, and counts towards the cluster's data until the session's
 * next write. This limits the items of one pipeline, and a larger reply is followed by a write.
 */
const KEPT_BYTES_MAX = 64 * 1_024;
const TAKERS = { call: 'take', prefix: LOCK_ENTRY_PREFIX, isInternal: true, checksOwnEntry: true };

interface FreeItem {
  readonly name: string;
  readonly bytes: number;
}

/** The unclaimed items of one page, oldest first. */
interface FreeItems {
  readonly free: readonly FreeItem[];
  readonly lacksClaims: boolean;
  readonly zxid: bigint;
  /** The name after which the next page starts, if there is one. */
  readonly next: string | undefined;
}

/** Why a pass over the queue has claimed nothing. Without either field, it has lost a race. */
interface NoClaim {
  readonly refusal?: ZklErrorCode | undefined;
  /** No item was free, and a watch from this zxid reports the next one. */
  readonly emptyAt?: bigint;
}

interface FailedClaim {
  readonly code: ZklErrorCode;
  /** False if the claim of any other item would fail too. */
  readonly isOfItem: boolean;
}

/** Appends an item to a queue. Needs no session. Resolves when the item is stored durably. */
export async function enqueue(calls: Calls, path: string, data: DataInput): Promise<void> {
  checkArguments('enqueue(calls, path, data)', undefined, arguments[3]);
  requirePath(path);
  requireData(data, path);
  // The caller may reuse its buffer during the wait.
  const copy = data instanceof Uint8Array ? Uint8Array.prototype.slice.call(data) : data;
  const prefix = path + ITEM_PREFIX;
  const create = (): Promise<unknown> => calls.create(prefix, copy, { ...WITH_CONTAINERS, sequential: true });
  using _ = recipeWrite(calls);
  await handOver(calls, path, () => withParent(calls, prefix, create), { isItem: true }).catch(failAs('enqueue'));
}

/**
 * A work queue: one consumer claims an item, and the item is removed when that consumer
 * acknowledges it.
 *
 * Guarantees: no item is lost once `put` has resolved. At most one live consumer holds an item at a
 * time. The item returns to the queue if it is released or its consumer's session ends. Items are
 * delivered first in, first out, except for returned items. Consumers are served in order of
 * arrival, and a new item wakes only one of them. Consecutive calls of `take` on one session are
 * served together, whereas different sessions take turns.
 *
 * Not guaranteed: that an item is processed only once. Delivery is at least once: if a consumer
 * dies after the work but before `acknowledge`, the next consumer gets the item. `acknowledge`
 * fails if the claim was lost, so make the effect of the work depend on it, or on the fencing
 * token. For many thousands of items, use a message broker.
 */
export class Queue {
  readonly path: string;
  readonly #session: Session;
  /** The number of calls of `take` in progress. */
  #takes = 0;
  /** The number of claims, as far as it is known. A page must reach beyond their items. */
  #claims = 0;

  constructor(session: Session, path: string) {
    checkArguments('new Queue(session, path)', undefined, arguments[2]);
    this.path = requirePath(path);
    this.#session = session;
  }

  put(data: DataInput): Promise<void> {
    return refuseArguments('put(data)', undefined, arguments[1]) ?? enqueue(this.#session, this.path, data);
  }

  /** Waits for an item, and claims it. It also waits while a quota has no space for the claim. */
  async take(options: AcquireOptions = {}): Promise<QueueItem> {
    checkArguments('take(options)', options, arguments[1]);
    using limit = waitLimitOf('take', this.path, options, this.#session, 'event');
    const { signal } = limit;
    // Consumers queue for a lock, and only its holder watches the items. A new item therefore wakes
    // one consumer.
    const takers = { ...TAKERS, parentPath: `${this.path}/takers` };
    const join = (): Promise<Contender> => Contender.join(this.#session, takers, signal, true);
    const joining = join();
    // This listing saves a round trip if the lock is free. After a wait it would be out of date.
    const early = this.#takes++ === 0 ? this.#look(undefined) : undefined;
    early?.catch(() => undefined);
    using _ = { [dispose]: () => (this.#takes -= 1) };
    using either = joinSignals([signal, this.#session.signal]);
    let item: ClaimedItem | undefined;
    try {
      item = await this.#takeWith(await joining, either.signal, early);
      while (item === undefined) item = await this.#takeWith(await join(), either.signal, undefined);
      await takeOver(this.#session, this.path, { signal });
      return item;
    } catch (error) {
      item?.release().catch(() => undefined);
      throw reasonOf(error, signal, this.#session.signal);
    }
  }

  /** Undefined if another client has deleted the entry. */
  async #takeWith(
    entry: Contender,
    signal: AbortSignal,
    early: Promise<FreeItems> | undefined,
  ): Promise<ClaimedItem | undefined> {
    using taker = new Taker(this.#session, this.path, entry, signal);
    // Another call may send the claim, but the item belongs to the async context of this one.
    const taking = taker.result.promise.then((claim) => claim && new ClaimedItem(this.#session, claim));
    this.#serve(taker, entry.countBefore === 0 ? early : undefined).catch(taker.result.reject);
    try {
      return await untilAborted(taking, signal);
    } catch (error) {
      entry.abandon();
      taking.then((late) => late?.release()).catch(() => undefined);
      throw error;
    }
  }

  /** Settles the taker's result, or throws while no claim of the taker is in flight. */
  async #serve(taker: Taker, early: Promise<FreeItems> | undefined): Promise<void> {
    const { entry, signal } = taker;
    if (await taker.wasServed) return;
    signal.throwIfAborted();
    if (!(await entry.untilFree(signal))) return taker.result.resolve(undefined);
    let delayMs = RETRY_MS_MIN;
    for (let firstPage = early; ; firstPage = undefined) {
      const found = await this.#claimOldest(taker, firstPage);
      if (found === undefined) return;
      const { refusal, emptyAt } = found;
      if (emptyAt !== undefined) await this.#untilChange(emptyAt, signal);
      if (refusal === undefined) continue;
      // No watch reports that a quota has space again, since it may be that of any ancestor.
      await pause(signal, delayMs);
      if (delayMs === RETRY_MS_MAX) continue;
      delayMs = Math.min(2 * delayMs, RETRY_MS_MAX);
      if (delayMs === RETRY_MS_MAX) this.#reportRefusal(refusal);
    }
  }

  #reportRefusal(code: ZklErrorCode): void {
    const { path } = this;
    const err = makeError({ code, path, outcome: 'rejected', message: `The claim was refused with ${code}` });
    diagnosticsOf(this.#session).report(
      { event: 'recipe_failed', path, err },
      `The client cannot claim an item of ${path}, and keeps trying`,
    );
  }

  /** Undefined if the taker has its result. */
  async #claimOldest(taker: Taker, firstPage: Promise<FreeItems> | undefined): Promise<NoClaim | undefined> {
    const { signal } = taker;
    let firstZxid: bigint | undefined;
    let failure: NoClaim | undefined;
    let startAfter: string | undefined;
    do {
      signal.throwIfAborted();
      const { free, lacksClaims, zxid, next } = await ((startAfter === undefined ? firstPage : undefined) ??
        this.#look(startAfter));
      // An item of the first page can be released while the later pages are read.
      firstZxid ??= zxid;
      for (const [at, { name }] of free.entries()) {
        signal.throwIfAborted();
        const claiming = this.#claim(taker, name, lacksClaims);
        this.#claimForFollowers(taker, free, at);
        const claim = await claiming;
        if (claim === undefined) return undefined;
        const isRace = claim.code === 'NO_NODE' || claim.code === 'NODE_EXISTS';
        failure = { refusal: isRace ? failure?.refusal : claim.code };
        if (!claim.isOfItem) return failure;
      }
      startAfter = next;
    } while (startAfter !== undefined);
    return failure ?? { emptyAt: firstZxid };
  }

  /** Pipelines claims of the items after `free[firstAt]`, for the takers that follow `first`. */
  #claimForFollowers(first: Taker, free: readonly FreeItem[], firstAt: number): void {
    let total = free[firstAt]!.bytes;
    for (let at = firstAt + 1, taker = first; at < free.length; at++) {
      const { name, bytes } = free[at]!;
      total += bytes;
      if (total > KEPT_BYTES_MAX) return;
      const previous = { entry: taker.entry.path, claim: `${this.path}/claims/${free[at - 1]!.name}` };
      const follower = taker.serveFollower(async (next) => !(await this.#claim(next, name, false, previous)));
      if (follower === undefined) return;
      taker = follower;
    }
  }

  /** Waits until an item has been added or released after the zxid `from`. */
  async #untilChange(from: bigint, signal: AbortSignal): Promise<void> {
    const options = { ...IGNORED_BY_HANDOVERS, scope: 'subtree', types: ['created', 'deleted'], from, signal } as const;
    for await (const event of this.#session.watch(this.path, options)) {
      const isNew = event.type === 'created' && event.path.startsWith(`${this.path}/items/`);
      const isFree = event.type === 'deleted' && event.path.startsWith(`${this.path}/claims/`);
      if (isNew || isFree || event.type === 'reset') break;
    }
  }

  /**
   * Lists a page of the unclaimed items. It creates no missing parent, because the cluster never
   * deletes a container that has had no child.
   */
  async #look(startAfter: string | undefined): Promise<FreeItems> {
    const pageSize = Math.min(this.#claims + QUEUE_PAGE_SIZE, PAGE_SIZE_MAX);
    const reads = [
      { children: `${this.path}/items`, startAfter, pageSize, withStat: true },
      { children: `${this.path}/claims`, startAfter, pageSize },
    ] as const;
    const { answers, zxid } = await this.#session.multiRead(reads, RECIPE_CALL_OPTIONS);
    const [items, claims] = [pageOf(answers[0]), pageOf(answers[1])];
    this.#claims = claims.stat?.numChildren ?? 0;
    // The two listings can be compared only as far as both are complete.
    const [next] = [items, claims].flatMap((page) => (page.more ? page.children.at(-1)!.name : [])).sort();
    const sizes = new Map(items.children.map(({ name, stat }) => [name, stat!.dataLength]));
    for (const { name } of claims.children) sizes.delete(name);
    const free = queueOf([...sizes.keys()])
      .filter(({ name }) => next === undefined || name <= next)
      .map(({ name }) => ({ name, bytes: sizes.get(name)! }));
    return { free, lacksClaims: claims.stat === undefined, zxid, next };
  }

  /**
   * Replaces the taker's entry with a claim, in one write. Undefined if the taker has its result.
   *
   * @param previous - The paths of the claim that was sent just before. Unless that one succeeds,
   *   this one must fail, or it would overtake an earlier consumer or an older item.
   */
  async #claim(
    taker: Taker,
    name: string,
    lacksClaims: boolean,
    previous?: { readonly entry: string; readonly claim: string },
  ): Promise<FailedClaim | undefined> {
    const { path, czxid, countBefore } = taker.entry;
    const item = `${this.path}/items/${name}`;
    const claims = `${this.path}/claims`;
    const claim = `${claims}/${name}`;
    const claiming = this.#session.transaction().when(path, { czxid }).get(item);
    if (lacksClaims) claiming.create(claims, null, { ...IMPLICIT_CONTAINER, ifAbsent: true });
    if (previous !== undefined) claiming.checkAbsent(previous.entry).check(previous.claim);
    claiming.create(claim, null, { mode: 'ephemeral' });
    // The mark of a first entry, as `Contender` sets it, saves a successor that watches it a read.
    if (previous === undefined && countBefore > 0) claiming.set(path, null);
    const result = await claiming.delete(path).otherwise().run(RECIPE_CALL_OPTIONS);
    if (result.branch === 'else') return void taker.result.resolve(undefined);
    const [got] = result.results;
    // If the parent was refused, as by a quota, this throws the reason.
    if (lacksClaims && result.results.findIndex(({ kind }) => kind === 'failed') === 1)
      await ensureParent(this.#session, claims);
    if (result.committed && got?.kind === 'got') {
      this.#claims += 1;
      if (got.stat.dataLength > KEPT_BYTES_MAX) sendNow(this.#session, releaseZnode(this.#session, taker.entry));
      return void taker.result.resolve({ path: claim, czxid: result.zxid, item, data: got.data });
    }
    const code = result.results.find((step) => step.kind === 'failed')?.code ?? 'PROTOCOL';
    return { code, isOfItem: got?.kind === 'failed' || code === 'NODE_EXISTS' };
  }
}

class ClaimedItem extends SignalCarrier implements QueueItem {
  readonly token: bigint;
  readonly data: Uint8Array | null;
  readonly #session: Session;
  readonly #item: string;
  readonly #claim: OwnZnode;
  readonly #holding: SessionHolding;
  #acknowledged = false;

  constructor(session: Session, { item, data, ...claim }: Claim) {
    super(() => this.#holding.signal);
    this.#session = session;
    this.#item = item;
    this.#claim = claim;
    this.token = claim.czxid;
    this.data = data;
    const follow = (callback: OnLoss) => new DeletionWatch(session, claim, claim.czxid).subscribe(callback);
    this.#holding = new SessionHolding(session, claim.czxid, () => this.#putBack(), follow).asHandle(item);
  }

  text(): string {
    return decodeText(this.data);
  }

  async acknowledge(): Promise<void> {
    const { path, czxid } = this.#claim;
    const acknowledging = this.#session.transaction().when(path, { czxid }).delete(path).delete(this.#item);
    const { branch } = await handOver(this.#session, this.#item, () =>
      acknowledging.otherwise().commit(RECIPE_CALL_OPTIONS),
    ).catch(failAs('acknowledge'));
    if (branch === 'else') throw lostClaimError(path);
    this.#acknowledged = true;
    await this.#holding.release();
  }

  release(): Promise<void> {
    return this.#holding.release();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  async #putBack(): Promise<void> {
    if (!this.#acknowledged) await handOver(this.#session, this.#item, () => releaseZnode(this.#session, this.#claim));
  }
}

function lostClaimError(path: string) {
  return makeError({
    code: 'NO_NODE',
    message: `The claim ${path} was lost`,
    outcome: 'rejected',
    path,
    hint: 'Another consumer may have taken the item',
  });
}
