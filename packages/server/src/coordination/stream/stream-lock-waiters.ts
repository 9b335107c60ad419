import { appendReply, decodeResult, type Result, type TurnReply } from '@zkl/wire';
import { NEEDS } from '../../security/auth/required-rights.ts';
import type { Client } from '../client-limits/per-owner-accounting.ts';
import type { TurnWaiter } from '../lock-queue/lock-queues.ts';
import type { SessionStreamDependencies } from './stream-dependencies.ts';
import type { StreamOutput } from './stream-output.ts';

type Dependencies = Pick<SessionStreamDependencies, 'queues' | 'state'>;

/** The lock waiters of one stream. Like a watch, a waiter needs the right to read the lock. */
export class StreamLockWaiters {
  readonly #dependencies: Dependencies;
  readonly #client: Client;
  readonly #onDue: () => void;
  readonly #waiters = new Set<TurnWaiter>();
  #due: Pick<TurnReply, 'id' | 'czxid' | 'isFirst'>[] = [];

  /** @param onDue - Called when there is a reply for `appendDue`. */
  constructor(dependencies: Dependencies, client: Client, onDue: () => void) {
    this.#dependencies = dependencies;
    this.#client = client;
    this.#onDue = onDue;
  }

  /** The number of waiters whose `turn` reply has not been sent. */
  get size(): number {
    return this.#waiters.size + this.#due.length;
  }

  get hasDue(): boolean {
    return this.#due.length > 0;
  }

  /**
   * Registers a waiter, if `join` is the result of joining a queue that was not empty: a
   * transaction of an `exists` and a `create`. Returns whether a `turn` reply will follow.
   */
  add(id: number, join: Result | Uint8Array): boolean {
    const result = ArrayBuffer.isView(join) ? decodeResult(join) : join;
    if (result?.kind !== 'transaction') return false;
    const [found, entry] = result.results;
    if (found?.kind !== 'existed' || found.stat?.numChildren === 0 || entry?.kind !== 'created') return false;
    const slash = entry.path.lastIndexOf('/');
    const czxid = result.zxid;
    const waiter: TurnWaiter = {
      lock: entry.path.slice(0, slash),
      name: entry.path.slice(slash + 1),
      czxid,
      endsOnWrite: true,
      onTurn: (isFirst) => {
        this.#forget(waiter);
        this.#due.push({ id, czxid, isFirst });
        this.#onDue();
      },
    };
    const { owner } = this.#client;
    if (slash === 0 || !owner.fits('watches', 1) || !this.#mayRead(waiter)) return false;
    owner.add('watches', 1);
    this.#waiters.add(waiter);
    const isAdded = this.#dependencies.queues.add(waiter);
    if (!isAdded) this.#forget(waiter);
    return isAdded;
  }

  /** Appends the `turn` replies that are due. Returns whether there were any. */
  appendDue(output: StreamOutput): boolean {
    if (this.#due.length === 0) return false;
    const zxid = this.#dependencies.state.appliedZxid;
    for (const { id, czxid, isFirst } of this.#due)
      appendReply({ kind: 'turn', zxid, id, czxid, isFirst }, output.replies);
    this.#due = [];
    return true;
  }

  /** Gives up on the waiters whose client may no longer read the lock. Their next read fails. */
  recheckAccess(): void {
    for (const waiter of this.#waiters) {
      if (this.#mayRead(waiter)) continue;
      this.#dependencies.queues.remove(waiter);
      waiter.onTurn(false);
    }
  }

  end(): void {
    for (const waiter of this.#waiters) {
      this.#dependencies.queues.remove(waiter);
      this.#forget(waiter);
    }
  }

  #forget(waiter: TurnWaiter): void {
    if (this.#waiters.delete(waiter)) this.#client.owner.add('watches', -1);
  }

  #mayRead({ lock }: TurnWaiter): boolean {
    return this.#client.permit?.check(NEEDS.watch, lock) === undefined;
  }
}
