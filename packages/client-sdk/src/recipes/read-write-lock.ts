import type { Session } from '../client/api/session.ts';
import { acquireIfFree, untilFirst, type QueueOptions } from './lock-queue/contender.ts';
import type { AcquireOptions, Holding } from './internal/ownership/holding.ts';
import { checkArguments, checkTryArguments } from '../base/options/call-arguments.ts';
import { requirePath } from '../base/options/path.ts';

export type { AcquireOptions, Holding } from './internal/ownership/holding.ts';

const READ = 'read-';
const WRITE = 'write-';

/**
 * A read-write lock at a path: many readers, or one writer.
 *
 * Guarantees: the same as for `Lock`. Requests are served in order of arrival, so neither readers
 * nor writers starve: a reader that arrives after a waiting writer waits for that writer. A release
 * wakes only the next writer, or all readers ahead of that writer.
 *
 * Not guaranteed: the same as for `Lock`. The lock is not re-entrant, and a read lock cannot be
 * upgraded to a write lock.
 */
export class ReadWriteLock {
  readonly path: string;
  readonly #session: Session;

  constructor(session: Session, path: string) {
    checkArguments('new ReadWriteLock(session, path)', undefined, arguments[2]);
    this.path = requirePath(path);
    this.#session = session;
  }

  /** Acquires a read lock: waits until no writer is ahead in the queue. */
  async acquireRead(options: AcquireOptions = {}): Promise<Holding> {
    checkArguments('acquireRead(options)', options, arguments[1]);
    return (await untilFirst(this.#session, this.#reader, options)).hold();
  }

  /** Acquires the write lock: waits until no reader or writer is ahead in the queue. */
  async acquireWrite(options: AcquireOptions = {}): Promise<Holding> {
    checkArguments('acquireWrite(options)', options, arguments[1]);
    return (await untilFirst(this.#session, this.#writer, options)).hold();
  }

  /** Acquires a read lock if no writer is in the queue. Otherwise resolves with undefined. */
  async tryAcquireRead(options: Pick<AcquireOptions, 'signal'> = {}): Promise<Holding | undefined> {
    checkTryArguments('tryAcquireRead', options, arguments[1]);
    const { signal } = options;
    return acquireIfFree(this.#session, this.#reader, signal);
  }

  /** Acquires the write lock if the queue is empty. Otherwise resolves with undefined. */
  async tryAcquireWrite(options: Pick<AcquireOptions, 'signal'> = {}): Promise<Holding | undefined> {
    checkTryArguments('tryAcquireWrite', options, arguments[1]);
    const { signal } = options;
    return acquireIfFree(this.#session, this.#writer, signal);
  }

  get #reader(): QueueOptions {
    // Any other prefix blocks a reader, including that of a plain `Lock` on the same path.
    return {
      parentPath: this.path,
      prefix: READ,
      waitsFor: (prefix) => prefix !== READ,
      holder: 'handle',
      isCancellable: true,
    };
  }

  get #writer(): QueueOptions {
    return { parentPath: this.path, prefix: WRITE, holder: 'handle', isCancellable: true };
  }
}
