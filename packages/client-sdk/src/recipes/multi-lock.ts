import type { Session } from '../client/api/session.ts';
import { derivedSignal, withSignal } from '../engine/work/run-user-function.ts';
import type { AcquireOptions, Holding } from './internal/ownership/holding.ts';
import { Lock } from './lock.ts';
import { sendNow } from './internal/ownership/own-znode.ts';
import { waitLimitOf } from './internal/until-aborted.ts';
import { checkArguments } from '../base/options/call-arguments.ts';
import { requirePath } from '../base/options/path.ts';

export type { AcquireOptions, Holding } from './internal/ownership/holding.ts';

/** Ownership of all locks of a {@link MultiLock}. */
export interface MultiHolding extends AsyncDisposable {
  /** The fencing token of each lock, by path. Each resource checks the token of its own lock. */
  readonly tokens: ReadonlyMap<string, bigint>;
  /** Aborted as soon as any of the locks is lost or released. */
  readonly signal: AbortSignal;
  release(): Promise<void>;
}

/**
 * Acquires several locks together.
 *
 * Guarantees: the caller gets all of the locks or none. Multi-locks cannot deadlock each other,
 * because each acquires its locks in path order.
 *
 * Not guaranteed: the same as for `Lock`. A deadlock is possible with a client that acquires the
 * same locks individually in a different order.
 */
export class MultiLock {
  readonly paths: readonly string[];
  readonly #session: Session;

  constructor(session: Session, paths: Iterable<string>) {
    checkArguments('new MultiLock(session, paths)', undefined, arguments[2]);
    this.#session = session;
    this.paths = [...new Set(paths)].map((path) => requirePath(path)).sort();
  }

  async acquire(options: AcquireOptions = {}): Promise<MultiHolding> {
    checkArguments('acquire(options)', options, arguments[1]);
    using limit = waitLimitOf('acquire', this.paths.join(', '), options, this.#session);
    const { signal } = limit;
    const held = new Map<string, Holding>();
    // Release in reverse order, so that no client gets the first lock while we still hold the last.
    const release = async (): Promise<void> => {
      // The releases start together, so that they wait for the same writes, and are sent in order.
      await Promise.all([...held.values()].reverse().map((holding) => holding.release()));
    };
    try {
      for (const path of this.paths) held.set(path, await new Lock(this.#session, path).acquire({ signal }));
    } catch (error) {
      // Release in the background, so that a caller that has given up does not have to wait.
      sendNow(this.#session, release());
      throw error;
    }
    const tokens = new Map([...held].map(([path, { token }]) => [path, token]));
    const take = derivedSignal(() => [...held.values()].map((holding) => holding.signal));
    return withSignal({ tokens, release, [Symbol.asyncDispose]: release }, take);
  }
}
