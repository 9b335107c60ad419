import type { Watch, WatchEvent } from '../../../base/api/watch.ts';
import type { Session } from '../../../client/api/session.ts';
import { isZklError } from '../../../base/api/zkl-error.ts';
import type { OwnZnode } from './own-znode.ts';
import { IGNORED_BY_HANDOVERS } from '../../../base/call-markers/ignored-by-handovers.ts';
import { deletionPollOf, type PolledZnode } from './deletion-poll.ts';

const DELETED = ['deleted'] as const;
const DELETED_OR_SET = ['deleted', 'set'] as const;

/** Called when a znode was deleted, or with an error when it can no longer be read. */
export type OnLoss = (failure?: Error) => void;

/** Lets a holder learn of writes to its znode without a second watch. */
export interface SetListener {
  /** May also report a write that the holder already knows. */
  onSet(mzxid: bigint): void;
}

/**
 * Watches a holder's znode for deletion, and leaves it to the session's poll while the server has
 * too many watches. Any other failure counts as a loss, because a holder that cannot detect the
 * deletion cannot trust its lock. The state is updated synchronously when the event arrives, before
 * any code resumes that awaits another event of the same message.
 */
export class DeletionWatch {
  readonly #session: Session;
  readonly #znode: OwnZnode;
  readonly #listener: SetListener | undefined;
  #watch: Watch | undefined;
  #polled: PolledZnode | undefined;
  #isIgnored = false;
  #isKnown = false;
  #failure: Error | undefined;
  #callback: OnLoss | undefined;

  /** @param from - The zxid of a state in which the znode existed. */
  constructor(session: Session, znode: OwnZnode, from: bigint, listener?: SetListener) {
    this.#session = session;
    this.#znode = znode;
    this.#listener = listener;
    this.#watchFrom(from);
  }

  get isKnown(): boolean {
    return this.#isKnown;
  }

  /** The error, if a watch has failed. The znode may still exist, and `isKnown` may lag. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  /**
   * Calls `callback` on the loss, or immediately if it has already happened. Returns a function
   * that stops the watch.
   */
  subscribe(callback: OnLoss): () => void {
    this.#callback = callback;
    if (this.#isKnown) callback(this.#failure);
    return this.ignore.bind(this);
  }

  ignore(): void {
    this.#callback = undefined;
    this.#isIgnored = true;
    this.#watch?.close();
    if (this.#polled !== undefined) deletionPollOf(this.#session).delete(this.#polled);
  }

  #watchFrom(from: bigint): Watch {
    const types = this.#listener === undefined ? DELETED : DELETED_OR_SET;
    this.#watch = this.#session.watch(this.#znode.path, { ...IGNORED_BY_HANDOVERS, types, from });
    this.#watch.forEach(this.#onEvent.bind(this)).then(() => this.#onEnd(), this.#onFailure.bind(this));
    return this.#watch;
  }

  #onEvent(event: WatchEvent): void {
    if (event.type === 'set') return this.#listener?.onSet(event.zxid);
    // A reset may show a newer znode with the same path. Ours is gone in that case too.
    const own = event.type === 'reset' ? event.nodes.find(({ stat }) => stat.czxid === this.#znode.czxid) : undefined;
    if (own === undefined) this.#onEnd();
    else this.#listener?.onSet(own.stat.mzxid);
  }

  #onFailure(error: Error): void {
    if (this.#isIgnored || !isZklError(error) || !error.retryable) return this.#onEnd(error);
    this.#failure = error;
    this.#watch = undefined;
    this.#polled ??= {
      path: this.#znode.path,
      czxid: this.#znode.czxid,
      onLoss: (failure) => this.#onEnd(failure),
      listener: this.#listener,
      watchFrom: (zxid) => this.#watchFrom(zxid),
    };
    deletionPollOf(this.#session).add(this.#polled, error);
  }

  #onEnd(failure?: Error): void {
    if (this.#isIgnored) return;
    this.#isKnown = true;
    this.#failure = failure;
    const callback = this.#callback;
    this.ignore();
    callback?.(failure);
  }
}
