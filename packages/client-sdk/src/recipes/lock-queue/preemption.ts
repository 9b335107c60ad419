import { parseEntryName } from '@zkl/wire/internal';
import { makeError, type ZklError } from '../../base/api/zkl-error.ts';
import type { Session } from '../../client/api/session.ts';
import { RECIPE_CALL_OPTIONS, type OwnZnode } from '../internal/ownership/own-znode.ts';

/**
 * Keeps a preempting call from running after a newer one. A call that has lost its entry cannot be
 * cancelled, and a newer call may come and go meanwhile. So it may only rejoin as the very next.
 */
export class Preemption {
  #last: { readonly czxid: bigint; readonly number: number } | undefined;

  get hasJoined(): boolean {
    return this.#last !== undefined;
  }

  /** Refuses a rejoin early, because its entry would make the newest call fail this check too. */
  async checkRejoin(session: Session, lock: string): Promise<void> {
    const last = this.#last!;
    const stat = await session.exists(lock, RECIPE_CALL_OPTIONS);
    if (stat === undefined || stat.czxid > last.czxid) throw overtakenError(lock);
    // Each child adds one to `cversion` when it is created, and one when it is deleted.
    const created = ((stat.cversion >>> 0) + stat.numChildren) / 2;
    if (created > last.number + 1) throw overtakenError(lock);
  }

  afterJoin({ path, czxid }: OwnZnode, lock: string): void {
    const { number } = parseEntryName(path.slice(lock.length + 1))!;
    if (this.#last !== undefined && number !== this.#last.number + 1) throw overtakenError(lock);
    this.#last = { czxid, number };
  }
}

function overtakenError(path: string): ZklError {
  return makeError({
    code: 'LOCK_LOST',
    message: `The preempting call for the lock ${path} lost its place in the queue, and a newer call may have come`,
    outcome: 'rejected',
    path,
    hint: 'Its function was not called: repeat the call only if its work is still the newest',
  });
}
