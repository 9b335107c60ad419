import { compareZxid, sameZxid, type Zxid } from '@zkl/consensus';
import { LOCK_ENTRY_PREFIX, type Compare, type TransactionOperation } from '@zkl/wire';
import { formatEntryName, IMPLICIT_MARKER } from '@zkl/wire/internal';
import { badArguments, rejected } from '../../base/errors/request-failure.ts';
import type { QueuedEntry } from '../lock-queue/entry-queue.ts';
import { isQueued, type Entry, type QueueView } from '../lock-queue/lock-queues.ts';
import { secretHashOf } from '../session/session-access.ts';
import { parentOf } from '../watch/watch-spec.ts';
import { secretOf, validMs, WAIT_TTLS_MAX, type Lease } from './lease.ts';
import { failIf, LockError, type LockCall } from './lock-call.ts';
import { entryPrefixOf, ID_IN_USE, isRepeat } from './repeated-acquire.ts';

/** The validated fields of an `AcquireRequest`. */
export interface AcquireParameters {
  readonly path: string;
  readonly id: string;
  readonly ttlMs: number;
  readonly waitMs: number;
  /** Off by default, or callers would time out behind each other's abandoned entries. */
  readonly keepPlace: boolean;
  readonly data: Uint8Array;
}

/** The lock, or else its holder, and the lease of a caller that is still in the queue. */
export type AcquireOutcome =
  | { readonly acquired: true; readonly lease: Lease; readonly token: Zxid; readonly validMs: number }
  | {
      readonly acquired: false;
      readonly lease: Lease | undefined;
      readonly holder: { readonly token: Zxid; readonly data: Uint8Array } | undefined;
    };

/** The leader will not expire this session within `ttlMs` of `atMs`. */
interface Confirmation {
  readonly session: Zxid;
  readonly atMs: number;
  readonly ttlMs: number;
}

type Joined = Pick<Entry, 'path' | 'czxid' | 'session'>;

const HEARTBEATS_PER_TTL = 4;
/** After this many lost races a join has no condition, so that a busy lock cannot starve it. */
const RACES_MAX = 3;
const MISSING_ZNODES_MAX = 64;
/** A wait ends before the deadline, by a quarter of the time or by this, to leave the queue. */
const RESERVE_MS_MAX = 500;
/** A day, which keeps `valid_ms` within its 32 bits. */
const WAIT_MS_MAX = 86_400_000;

/**
 * One call of `Acquire`: ZooKeeper's lock recipe, run by a server on behalf of its client.
 *
 * A repeat may reach any server, even while the first call still runs. Write ids cannot deduplicate
 * it, because one for each acquisition would fill the exactly-once table. Instead the session's
 * secret is derived from the caller's id, and a call adopts the oldest entry that has that secret.
 * If that entry has another caller or other data, the call is refused instead.
 *
 * So any entry may have been granted by another call, and any write of this call may be applied
 * much later. Three rules keep such a write from removing a held lock:
 *
 * 1. Only the call that opened a session creates an entry with it, and only one.
 * 2. A call closes a session only if it certainly has no entry.
 * 3. A call deletes an entry only on condition that an older one still exists.
 */
export class Acquisition {
  readonly #call: LockCall;
  readonly #parameters: AcquireParameters;
  readonly #secret: Uint8Array;
  readonly #secretHash: Uint8Array;
  readonly #prefix: string;
  /** Sessions whose heartbeat was refused. Their entries remain until they expire. */
  readonly #ending: Zxid[] = [];
  #confirmed: Confirmation | undefined;
  /** A session that this call has opened, and that certainly has no entry. */
  #unused: Zxid | undefined;
  /** The entry that this call has created. */
  #joined: Joined | undefined;
  #joins = 0;
  #waitUntilMs: number;

  constructor(call: LockCall, parameters: AcquireParameters) {
    this.#call = call;
    this.#parameters = parameters;
    this.#secret = secretOf(parameters.path, parameters.id);
    this.#secretHash = secretHashOf(this.#secret);
    this.#prefix = entryPrefixOf(parameters.path, call.client.permit?.callerName ?? '');
    const { arrivedAtMs, deadlineMs } = call;
    const reserveMs = Math.min(RESERVE_MS_MAX, (deadlineMs - arrivedAtMs) / 4);
    this.#waitUntilMs = Math.min(arrivedAtMs + Math.min(parameters.waitMs, WAIT_MS_MAX), deadlineMs - reserveMs);
  }

  async run(): Promise<AcquireOutcome> {
    try {
      for (;;) {
        const outcome = await this.#awaitTurn(await this.#enterQueue());
        // Otherwise the entry was removed during the wait, maybe by an earlier call that timed out.
        if (outcome.acquired || this.#parameters.keepPlace || this.#isOver()) return outcome;
      }
    } catch (error) {
      // If this fails, the duplicate ends with its TTL.
      await this.#withdrawDuplicate().catch(() => undefined);
      throw error;
    } finally {
      await this.#closeUnused();
    }
  }

  /** Finds or creates the caller's entry, unless the lock is taken and the caller does not wait. */
  async #enterQueue(): Promise<QueueView> {
    const mayWait = this.#parameters.waitMs > 0 || this.#parameters.keepPlace;
    // This server may lag. Opening a session brings it up to date, so a free lock needs no barrier.
    for (let linearizable = false; ;) {
      const queue = await this.#readQueue(linearizable, ({ session }) => !this.#isEnding(session));
      const { own, holder } = queue;
      const joined = this.#joined;
      const wasLinearizable = linearizable;
      linearizable = false;
      if (own === undefined) {
        if (mayWait || holder === undefined) await this.#prepareOrJoin(queue);
        else if (wasLinearizable) return queue;
        else linearizable = true;
      } else if (joined && compareZxid(own.czxid, joined.czxid) < 0) await this.#withdraw(joined, own);
      else if (this.#confirmed && sameZxid(own.session, this.#confirmed.session)) return queue;
      else if (!this.#isRepeatOf(own)) {
        // A lagging server may still have an entry that was released.
        if (wasLinearizable && isQueued(this.#call.state, own)) throw new LockError(ID_IN_USE);
        linearizable = true;
      } else {
        await this.#closeUnused();
        if (!(await this.#confirm(own.session))) this.#ending.push(own.session);
        linearizable = true;
      }
    }
  }

  /** Waits until the caller's entry is the first, and keeps the session alive meanwhile. */
  async #awaitTurn(first: QueueView): Promise<AcquireOutcome> {
    const call = this.#call;
    const { state, arrivedAtMs } = call;
    const { ttlMs } = this.#confirmed ?? this.#parameters;
    this.#waitUntilMs = Math.min(this.#waitUntilMs, arrivedAtMs + WAIT_TTLS_MAX * ttlMs);
    const heartbeatAtMs = (): number => this.#confirmed!.atMs + ttlMs / HEARTBEATS_PER_TTL;
    for (let queue = first; ;) {
      const { own, holder } = queue;
      if (own === undefined) return this.#notAcquired(holder, undefined);
      const isAlive = performance.now() < heartbeatAtMs() || (await this.#confirm(own.session));
      call.authorize(this.#parameters.path);
      const lease = { session: own.session, secret: this.#secret };
      const readAgain = (): Promise<QueueView> =>
        this.#readQueue(false, ({ czxid }) => isAlive && sameZxid(czxid, own.czxid));
      if (!isAlive || !isQueued(state, own) || (holder && !isQueued(state, holder))) queue = await readAgain();
      else if (holder === undefined)
        return {
          acquired: true,
          lease,
          token: own.czxid,
          validMs: validMs(ttlMs, this.#confirmed!.atMs - arrivedAtMs),
        };
      else if (!this.#isOver()) {
        await call.untilTurn(this.#parameters.path, own, Math.min(this.#waitUntilMs, heartbeatAtMs()));
        queue = await readAgain();
      } else if (this.#parameters.keepPlace) return this.#notAcquired(holder, lease);
      else {
        call.failIfEnded();
        await this.#withdraw(own, holder);
      }
    }
  }

  #isOver(): boolean {
    return performance.now() >= this.#waitUntilMs;
  }

  #notAcquired(holder: Entry | undefined, lease: Lease | undefined): AcquireOutcome {
    const found = holder && this.#call.state.get(holder.path);
    if (found?.kind !== 'node') return { acquired: false, lease, holder: undefined };
    return { acquired: false, lease, holder: { token: found.stat.czxid, data: found.data ?? new Uint8Array() } };
  }

  #readQueue(linearizable: boolean, isOwn: (entry: QueuedEntry) => boolean): Promise<QueueView> {
    this.#call.authorize(this.#parameters.path);
    return this.#call.read(linearizable, () => this.#call.queues.read(this.#parameters.path, this.#secretHash, isOwn));
  }

  #isEnding(session: Zxid): boolean {
    return this.#ending.some((ending) => sameZxid(ending, session));
  }

  #isRepeatOf({ path, name }: Entry): boolean {
    const found = this.#call.state.get(path);
    return (
      found.kind === 'node' &&
      isRepeat({ prefix: this.#prefix, data: this.#parameters.data }, { name, data: found.data })
    );
  }

  async #confirm(session: Zxid): Promise<boolean> {
    const atMs = performance.now();
    const ttlMs = await this.#call.heartbeat(session);
    this.#confirmed = ttlMs === undefined ? undefined : { session, atMs, ttlMs };
    return ttlMs !== undefined;
  }

  /** Opens a session, or joins with the one that was opened before `queue` was read. */
  async #prepareOrJoin(queue: QueueView): Promise<void> {
    if (this.#unused !== undefined) return this.#join(this.#unused, queue);
    const atMs = performance.now();
    const opened = await this.#call.write({
      kind: 'sessionOpen',
      timeoutMs: this.#parameters.ttlMs,
      secretHash: this.#secretHash,
    });
    if (opened?.kind !== 'sessionOpened') throw new LockError(rejected('SYSTEM_ERROR'));
    this.#unused = opened.session;
    this.#confirmed = { session: opened.session, atMs, ttlMs: opened.timeoutMs };
  }

  async #join(session: Zxid, { nextNumber }: QueueView): Promise<void> {
    const { path, data } = this.#parameters;
    const prefix = `${path}/${this.#prefix}`;
    // Whoever has joined since the read may be a repeat of this request.
    const nobodyJoined = [...new Set([this.#prefix, LOCK_ENTRY_PREFIX])].map((each): Compare => ({
      path: `${path}/${formatEntryName(each, nextNumber)}`,
      target: 'exists',
      operator: '=',
      operand: false,
    }));
    const isConditional = this.#joins++ < RACES_MAX;
    const then: TransactionOperation[] = [
      ...this.#parentSteps(),
      { kind: 'create', path: prefix, data: data.length > 0 ? data : null, mode: 'ephemeralSequential' },
    ];
    this.#unused = undefined;
    const result = await this.#call
      .write({ kind: 'transaction', compares: isConditional ? nobodyJoined : [], then, else: [] }, session)
      .catch((error: unknown) => {
        if (error instanceof LockError && error.failure.outcome === 'rejected') this.#unused = session;
        throw error;
      });
    if (result?.kind !== 'transaction') return;
    const step = result.results.find(({ kind }) => kind === 'error') ?? result.results.at(-1);
    if (step?.kind === 'created') this.#joined = { path: step.path, czxid: result.zxid, session };
    else this.#unused = session;
    // NO_NODE means that an empty container was deleted meanwhile.
    if (step?.kind === 'error' && (step.code !== 'NO_NODE' || this.#joins > 2 * RACES_MAX))
      failIf(rejected(step.code, { path: step.path }));
  }

  /** Creates only what is missing, because the caller may have no right to the other ancestors. */
  #parentSteps(): TransactionOperation[] {
    const steps: TransactionOperation[] = [];
    for (let { path } = this.#parameters; ; path = parentOf(path)!) {
      const found = this.#call.state.exists(path);
      if (found.kind === 'error' || found.stat !== undefined)
        return steps.length > 0 ? [...steps, IMPLICIT_MARKER] : [];
      if (steps.length === MISSING_ZNODES_MAX)
        failIf(
          badArguments(
            `More than ${MISSING_ZNODES_MAX} znodes of the lock's path are missing. Create its parent first.`,
          ),
        );
      steps.unshift({ kind: 'create', path, data: null, mode: 'container', ifAbsent: true });
    }
  }

  /** The join of a cancelled call can be applied after that of its repeat, which never sees it. */
  async #withdrawDuplicate(): Promise<void> {
    const joined = this.#joined;
    if (joined === undefined) return;
    const { own } = await this.#call.readEvenIfEnded(false, () =>
      this.#call.queues.read(this.#parameters.path, this.#secretHash, ({ session }) => !this.#isEnding(session)),
    );
    if (own && compareZxid(own.czxid, joined.czxid) < 0) await this.#withdraw(joined, own);
  }

  /** Deletes an entry if `older` still exists, which proves that it was never granted. */
  async #withdraw(joined: Joined, older: Entry): Promise<void> {
    const compares = [joined, older].map(({ path, czxid }): Compare => ({
      path,
      target: 'czxid',
      operator: '=',
      operand: czxid,
    }));
    const then = [{ kind: 'delete', path: joined.path, expectedVersion: -1 } as const];
    await this.#call.write({ kind: 'transaction', compares, then, else: [] });
    if (await this.#call.readEvenIfEnded(false, () => isQueued(this.#call.state, joined))) return;
    this.#joined = undefined;
    this.#unused ??= joined.session;
    await this.#closeUnused();
  }

  async #closeUnused(): Promise<void> {
    const session = this.#unused;
    this.#unused = undefined;
    // If this fails, the session expires, and blocks nobody until then.
    if (session !== undefined) await this.#call.write({ kind: 'sessionClose' }, session).catch(() => undefined);
  }
}
