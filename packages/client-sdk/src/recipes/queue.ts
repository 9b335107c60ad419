/**
 * A queue with claims: one consumer gets an item, and the item is removed when that consumer has
 * acknowledged it.
 *
 * Guarantees: no item is lost once `put` has resolved. An item is with one live consumer at a time.
 * It comes back when its consumer's session ends, or when it is released. First in, first out,
 * except for items that come back. Consumers are served in the order in which they ask, and an item
 * wakes one of them.
 *
 * Not guaranteed: that an item is processed only once. A consumer that dies after the work and
 * before `acknowledge` leaves the item to the next one (at least once). `acknowledge` fails when
 * the claim was lost: make the effect of the work depend on it, or on the token. For many thousands
 * of items use a message broker.
 */
import type { Calls } from '../api/calls.js';
import type { DataInput } from '../api/call-options.js';
import { decodeText } from '../codec/data.js';
import { isZklError, makeError } from '../api/zkl-error.js';
import type { Session } from '../api/session.js';
import { joinSignals } from '../signals/join-signals.js';
import { SessionHolding, type AcquireOptions, type Holding } from './holding.js';
import { Lock } from './lock.js';
import { ensureFolder, giveBack, PATIENTLY, Removal, type OnLoss, type OwnZnode } from './own-znode.js';
import { queueOf } from './places.js';
import { limitOf, reasonOf, untilAborted } from './until-aborted.js';

export type { AcquireOptions, Holding } from './holding.js';

/**
 * A claimed item. `release` puts it back, and so does disposing of it, unless it was acknowledged.
 */
export interface QueueItem extends Holding {
  readonly data: Uint8Array | null;
  /** The data as UTF-8. */
  text(): string;
  /**
   * Removes the item, because the work is done.
   *
   * @throws {@link ZklError} `NO_NODE` when the claim was lost: somebody else may have the item.
   */
  acknowledge(): Promise<void>;
}

/**
 * Puts an item at the end of a queue, also without a session. Resolves when the item is stored
 * durably.
 */
export async function enqueue(calls: Calls, path: string, data: DataInput): Promise<void> {
  for (;;) {
    try {
      await calls.create(`${path}/items/item-`, data, { sequential: true });
      return;
    } catch (error) {
      if (!isZklError(error, 'NO_NODE')) throw error;
      await ensureFolder(calls, `${path}/items`);
    }
  }
}

/** A queue on a path, for its consumers. The header of this file has its guarantees. */
export class Queue {
  readonly path: string;
  readonly #session: Session;

  constructor(session: Session, path: string) {
    this.#session = session;
    this.path = path;
  }

  put(data: DataInput): Promise<void> {
    return enqueue(this.#session, this.path, data);
  }

  /** Waits for an item, and claims it. */
  async take(options: AcquireOptions = {}): Promise<QueueItem> {
    using limit = limitOf('take', options);
    const { signal } = limit;
    // Only the first of those that wait looks at the items: nobody else is woken.
    const first = await new Lock(this.#session, `${this.path}/takers`).acquire({ signal });
    using either = joinSignals([signal, this.#session.signal]);
    const taking = this.#next(either.signal);
    try {
      return await untilAborted(taking, either.signal);
    } catch (error) {
      taking.then((late) => late.release()).catch(() => undefined);
      throw reasonOf(error, signal, this.#session.signal);
    } finally {
      // Nobody waits for that: who gave up does not want to, and who has an item need not.
      first.release().catch(() => undefined);
    }
  }

  async #next(signal: AbortSignal): Promise<QueueItem> {
    for (;;) {
      signal.throwIfAborted();
      const { free, zxid } = await this.#look();
      for (const name of free) {
        const item = await this.#claim(name);
        if (item !== undefined) return item;
      }
      if (free.length > 0) continue;
      const types = ['created', 'deleted'] as const;
      for await (const event of this.#session.watch(this.path, {
        scope: 'subtree',
        types,
        from: zxid,
        signal,
      })) {
        const isNew = event.type === 'created' && event.path.startsWith(`${this.path}/items/`);
        const isFree = event.type === 'deleted' && event.path.startsWith(`${this.path}/claims/`);
        if (isNew || isFree || event.type === 'reset') break;
      }
    }
  }

  /** The items without a claim, the oldest first. */
  async #look(): Promise<{ free: readonly string[]; zxid: bigint }> {
    const reads = [{ children: `${this.path}/items` }, { children: `${this.path}/claims`, pageSize: 10_000 }] as const;
    const { answers, zxid } = await this.#session.multiRead(reads, PATIENTLY);
    const [items, claims] = answers;
    if (items.kind === 'failed' || claims.kind === 'failed') {
      for (const folder of ['items', 'claims']) await ensureFolder(this.#session, `${this.path}/${folder}`);
      return this.#look();
    }
    const claimed = new Set(claims.page.children.map(({ name }) => name));
    return {
      free: queueOf(items.page.children.map(({ name }) => name))
        .map(({ name }) => name)
        .filter((name) => !claimed.has(name)),
      zxid,
    };
  }

  async #claim(name: string): Promise<QueueItem | undefined> {
    const item = `${this.path}/items/${name}`;
    const claim = `${this.path}/claims/${name}`;
    const result = await this.#session
      .transaction()
      .get(item)
      .create(claim, null, { mode: 'ephemeral' })
      .run(PATIENTLY);
    const [got] = result.results;
    if (!result.committed || got?.kind !== 'got') return undefined;
    return new ClaimedItem(this.#session, item, { path: claim, czxid: result.zxid }, got.data);
  }
}

class ClaimedItem implements QueueItem {
  readonly data: Uint8Array | null;
  readonly #session: Session;
  readonly #item: string;
  readonly #claim: OwnZnode;
  readonly #holding: SessionHolding;
  #acknowledged = false;

  constructor(session: Session, item: string, claim: OwnZnode, data: Uint8Array | null) {
    this.#session = session;
    this.#item = item;
    this.#claim = claim;
    this.data = data;
    const follow = (callback: OnLoss) => new Removal(session, claim, claim.czxid).tell(callback);
    this.#holding = new SessionHolding(session, claim.czxid, () => this.#putBack(), follow);
  }

  get token(): bigint {
    return this.#holding.token;
  }

  get signal(): AbortSignal {
    return this.#holding.signal;
  }

  text(): string {
    return decodeText(this.data);
  }

  async acknowledge(): Promise<void> {
    const { path, czxid } = this.#claim;
    const acknowledging = this.#session.transaction().when(path, { czxid }).delete(path).delete(this.#item);
    const { branch } = await acknowledging.commit(PATIENTLY);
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
    if (!this.#acknowledged) await giveBack(this.#session, this.#claim);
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
