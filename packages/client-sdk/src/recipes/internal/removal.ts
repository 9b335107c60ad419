import type { Watch } from '../../base/api/watch.js';
import { backgroundTimeout } from '../../base/process-hold.js';
import type { Calls } from '../../client/api/calls.js';
import { isZklError } from '../../base/api/zkl-error.js';
import { PATIENTLY, type OwnZnode } from './own-znode.js';
import { INTERNAL_CALL } from '../../base/internal-call.js';

/** How often a znode is read while its watch is refused, in milliseconds. */
const POLL_MS = 1_000;

/** Called when a znode was deleted, or with an error when it can no longer be read. */
export type OnLoss = (failure?: Error) => void;

/**
 * Watches a holder's znode for deletion, and polls it while the server has too many watches. Any
 * other failure counts as a loss, because a holder that cannot detect the deletion cannot trust its
 * lock. The state is updated synchronously when the event arrives, before any code resumes that
 * awaits another event of the same message.
 */
export class Removal {
  readonly #calls: Pick<Calls, 'watch' | 'get'>;
  readonly #znode: OwnZnode;
  #watch: Watch | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isIgnored = false;
  #isKnown = false;
  #failure: Error | undefined;
  #callback: OnLoss | undefined;

  /** @param from - The zxid of a state in which the znode existed. */
  constructor(calls: Pick<Calls, 'watch' | 'get'>, znode: OwnZnode, from: bigint) {
    this.#calls = calls;
    this.#znode = znode;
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
  tell(callback: OnLoss): () => void {
    this.#callback = callback;
    if (this.#isKnown) callback(this.#failure);
    return () => this.ignore();
  }

  ignore(): void {
    this.#callback = undefined;
    this.#isIgnored = true;
    this.#watch?.close();
    clearTimeout(this.#timer);
  }

  #watchFrom(from: bigint): void {
    const { path, czxid } = this.#znode;
    const onEnd = (): void => this.#onEnd(undefined);
    this.#watch = this.#calls.watch(path, { ...INTERNAL_CALL, types: ['deleted'], from });
    this.#watch
      .forEach((event) => {
        // A reset may show a newer znode with the same path. Ours is gone in that case too.
        if (event.type !== 'reset' || event.nodes.every(({ stat }) => stat.czxid !== czxid)) onEnd();
      })
      .then(onEnd, (error: Error) => this.#onFailure(error));
  }

  #onFailure(error: Error): void {
    if (this.#isIgnored || !isZklError(error) || !error.retryable) return this.#onEnd(error);
    this.#failure = error;
    this.#timer = backgroundTimeout(() => void this.#poll(), POLL_MS);
  }

  async #poll(): Promise<void> {
    try {
      const { stat, zxid } = await this.#calls.get(this.#znode.path, PATIENTLY);
      if (stat.czxid !== this.#znode.czxid) this.#onEnd(undefined);
      else if (!this.#isIgnored) this.#watchFrom(zxid);
    } catch (error) {
      if (isZklError(error, 'NO_NODE')) this.#onEnd(undefined);
      else this.#onFailure(error as Error);
    }
  }

  #onEnd(failure: Error | undefined): void {
    if (this.#isIgnored) return;
    this.#isKnown = true;
    this.#failure = failure;
    const callback = this.#callback;
    this.ignore();
    callback?.(failure);
  }
}
