import { badArguments } from '../base/options/validate.js';
import type { Session } from '../client/api/session.js';
import { joinSignals } from '../base/signals/join-signals.js';
import { Contender, holdForRecipe } from './lock-queue/contender.js';
import type { AcquireOptions, Holding } from './internal/holding.js';
import { PATIENTLY } from './internal/own-znode.js';
import { countContenders } from './lock-queue/queue-front.js';
import { trackWait } from './lock-queue/self-wait.js';
import { limitOf, reasonOf, untilAborted } from './internal/until-aborted.js';
import { INTERNAL_CALL } from '../base/internal-call.js';
import { takeOver } from './internal/hand-over.js';
import { checkArguments } from '../base/options/call-arguments.js';
import { requirePath } from '../base/options/path.js';

export type { AcquireOptions, Holding } from './internal/holding.js';

/**
 * A counting semaphore at a path: up to `permits` holders at a time.
 *
 * Guarantees: if all clients use the same `permits`, no more than that many holders have a `signal`
 * that is not aborted. Waiters are served in order of arrival. Releasing a permit wakes one waiter.
 *
 * Not guaranteed: the same as for `Lock`. Fencing tokens increase in the order in which permits
 * were granted, but a resource that accepts several holders at once cannot simply reject all tokens
 * below the highest.
 */
export class Semaphore {
  readonly path: string;
  readonly permits: number;
  readonly #session: Session;

  /** @param permits - At least 1. All clients that use the path must pass the same number. */
  constructor(session: Session, path: string, permits: number) {
    checkArguments('new Semaphore(session, path, permits)', undefined, arguments[3]);
    this.path = requirePath(path);
    if (!Number.isInteger(permits) || permits < 1)
      throw badArguments(`Invalid permits: ${permits}`, 'Pass an integer greater than 0');
    this.#session = session;
    this.permits = permits;
  }

  /** Waits for a permit. */
  async acquire(options: AcquireOptions = {}): Promise<Holding> {
    checkArguments('acquire(options)', options, arguments[1]);
    using limit = limitOf('acquire', this.path, options, this.#session);
    const { signal } = limit;
    const terms = { folder: `${this.path}/permits`, prefix: 'permit-', holder: 'handle' } as const;
    using _ = trackWait(this.#session, terms.folder, this.permits);
    // Waiters queue for a lock, and only its holder watches the permits. A release therefore wakes
    // one waiter.
    const first = await holdForRecipe(this.#session, `${this.path}/queue`, signal);
    try {
      await this.#untilFree(signal);
      await takeOver(this.#session, this.path, { signal });
      return (await Contender.join(this.#session, terms, signal)).hold();
    } catch (error) {
      throw reasonOf(error, signal, this.#session.signal);
    } finally {
      // Release in the background: the caller need not wait, whether it got a permit or gave up.
      first.releaseAtOnce().catch(() => undefined);
    }
  }

  async #untilFree(signal: AbortSignal): Promise<void> {
    using either = joinSignals([signal, this.#session.signal]);
    const folder = `${this.path}/permits`;
    for (;;) {
      // The read must be linearizable, to see the permit that the previous waiter took. The parent
      // znode may be missing: taking the first permit creates it.
      const reading = this.#session.multiRead([{ exists: folder }], PATIENTLY);
      const { answers, zxid } = await untilAborted(reading, signal);
      const [found] = answers;
      if (found.kind === 'failed') throw found.error;
      if ((found.stat?.numChildren ?? 0) < this.permits) return;
      if ((await untilAborted(countContenders(this.#session, folder), signal)) < this.permits) return;
      const options = {
        ...INTERNAL_CALL,
        scope: 'children',
        types: ['deleted'],
        from: zxid,
        signal: either.signal,
      } as const;
      const watch = this.#session.watch(folder, options);
      for await (const _ of watch) break;
    }
  }
}
