/**
 * How the owner of a lock's queue entry is asked to stop, and how it confirms that. Neither needs a
 * further znode, grant or watch, and other libraries see only writes that change nothing.
 *
 * - The request is a write to the entry that keeps its data. It shows as `mzxid > czxid`, so an
 *   owner that does not watch its entry yet finds it later. A write of other data is no request.
 * - The confirmation is two such writes in one transaction, which nothing else makes.
 */
import { isZklError, makeError, type ZklError } from '../../base/api/zkl-error.ts';
import type { Session } from '../../client/api/session.ts';
import { CancelWatch, type Cancellable } from '../internal/ownership/cancel-watch.ts';
import { RECIPE_CALL_OPTIONS, type OwnZnode } from '../internal/ownership/own-znode.ts';
import type { EntryOptions } from './create-entry.ts';

const reasons = new WeakSet<ZklError>();

/** Whether a signal was aborted because a lock was cancelled, as opposed to a job. */
export function isLockCancellation(reason: unknown): boolean {
  return isZklError(reason) && reasons.has(reason);
}

/** The owner's side of a cancellation. */
export class EntryCancellation implements Cancellable {
  readonly watch: CancelWatch = new CancelWatch(this, this.#onRequest.bind(this));
  touchedAt: bigint;
  reason: ZklError | undefined;
  readonly #session: Session;
  readonly #entry: OwnZnode;
  readonly #options: EntryOptions;
  readonly #abort: (reason: ZklError) => void;
  #confirming: Promise<unknown> | undefined;

  constructor(session: Session, entry: OwnZnode, options: EntryOptions, abort: (reason: ZklError) => void) {
    this.#session = session;
    this.#entry = entry;
    this.#options = options;
    this.#abort = abort;
    this.touchedAt = entry.czxid;
  }

  async isCancelled(): Promise<boolean> {
    const { path, czxid } = this.#entry;
    // The call retries by itself, so a failure means a lost lock, which its watch reports.
    const node = await this.#session.get(path, RECIPE_CALL_OPTIONS).catch(() => undefined);
    if (node === undefined) return false;
    // A confirmation that was taken for a request would be confirmed in turn, without end.
    await this.#confirming;
    const { stat } = node;
    const { data = '' } = this.#options;
    return stat.czxid === czxid && stat.mzxid > this.touchedAt && node.text() === String(data).toWellFormed();
  }

  #onRequest(): void {
    const { path, czxid } = this.#entry;
    const { parentPath, data = null } = this.#options;
    // The confirmation is queued first, so that it precedes the release that the abort causes.
    const confirmation = this.#session.transaction().when(path, { czxid }).set(path, data).set(path, data);
    this.#confirming = confirmation.commit(RECIPE_CALL_OPTIONS).then(
      ({ zxid }) => (this.touchedAt = zxid),
      // The requester then reports that it has no confirmation.
      () => undefined,
    );
    this.reason ??= makeError({
      code: 'CANCELLED',
      message: `The call for the lock ${parentPath} was cancelled by a newer call or by cancelLock`,
      outcome: 'rejected',
      path: parentPath,
    });
    reasons.add(this.reason);
    this.#abort(this.reason);
  }
}
