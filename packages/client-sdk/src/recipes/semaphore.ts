/**
 * A semaphore: as many holders at a time as there are permits.
 *
 * Guarantees: never more holders with a live `signal` than permits, if all use the same number.
 * First come, first served. A permit that is given back wakes one waiter.
 *
 * Not guaranteed: as for `lock`. Tokens grow in the order in which permits were given, but
 * something that accepts several holders at a time cannot refuse by the highest token alone.
 */
import { badArguments } from '../options/validate.js';
import type { Session } from '../api/session.js';
import { joinSignals } from '../signals/join-signals.js';
import { Contender } from './contender.js';
import type { AcquireOptions, Holding } from './holding.js';
import { Lock } from './lock.js';
import { PATIENTLY } from './own-znode.js';
import { limitOf, reasonOf, untilAborted } from './until-aborted.js';

export type { AcquireOptions, Holding } from './holding.js';

/** A semaphore on a path. The header of this file has its guarantees. */
export class Semaphore {
  readonly path: string;
  readonly permits: number;
  readonly #session: Session;

  /** @param permits - 1 or more. All users of the path must give the same number. */
  constructor(session: Session, path: string, permits: number) {
    if (!Number.isInteger(permits) || permits < 1)
      throw badArguments(`Invalid permits: ${permits}`, 'Pass an integer greater than 0');
    this.#session = session;
    this.path = path;
    this.permits = permits;
  }

  /** Waits for a permit. */
  async acquire(options: AcquireOptions = {}): Promise<Holding> {
    using limit = limitOf('acquire', options);
    const { signal } = limit;
    // Only the first in the queue looks at the permits: that is why nobody else is woken.
    const first = await new Lock(this.#session, `${this.path}/queue`).acquire({ signal });
    try {
      await this.#untilFree(signal);
      const terms = { folder: `${this.path}/permits`, prefix: 'permit-' };
      return (await Contender.join(this.#session, terms, signal)).hold();
    } catch (error) {
      throw reasonOf(error, signal, this.#session.signal);
    } finally {
      // Nobody waits for that: who gave up does not want to, and who has a permit need not.
      first.release().catch(() => undefined);
    }
  }

  async #untilFree(signal: AbortSignal): Promise<void> {
    using either = joinSignals([signal, this.#session.signal]);
    const folder = `${this.path}/permits`;
    for (;;) {
      // Linearizable: a permit that was given by the one before in the queue must be seen. The
      // first one brings the folder.
      const reading = this.#session.multiRead([{ exists: folder }], PATIENTLY);
      const { answers, zxid } = await untilAborted(reading, signal);
      const [found] = answers;
      if (found.kind === 'failed') throw found.error;
      if ((found.stat?.numChildren ?? 0) < this.permits) return;
      const options = { scope: 'children', types: ['deleted'], from: zxid, signal: either.signal } as const;
      const watch = this.#session.watch(folder, options);
      for await (const _ of watch) break;
    }
  }
}
