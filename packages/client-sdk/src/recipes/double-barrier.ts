import type { Session } from '../client/api/session.js';
import { dispose, joinSignals } from '../base/signals/join-signals.js';
import type { WatchEvent } from '../base/api/watch.js';
import { Contender } from './lock-queue/contender.js';
import type { AcquireOptions } from './internal/holding.js';
import { giveBack, PATIENTLY, type OwnZnode } from './internal/own-znode.js';
import { countContenders, readFront } from './lock-queue/queue-front.js';
import { limitOf, reasonOf, untilAborted, untilEvent } from './internal/until-aborted.js';
import { INTERNAL_CALL } from '../base/internal-call.js';
import { handOver, takeOver } from './internal/hand-over.js';
import { checkArguments } from '../base/options/call-arguments.js';
import { MEMBERS, OPEN } from './double-barrier/layout.js';

export type { AcquireOptions } from './internal/holding.js';

/**
 * A double barrier: a fixed number of participants start together and finish together.
 *
 * Guarantees: `enter` resolves only after `size` calls of it are registered. A participant's first
 * `leave` resolves only after every participant has called it or has lost its session. A single
 * write releases all participants from `enter`.
 *
 * Not guaranteed: that the barrier opens if a participant dies before it opens. Another participant
 * must then take its place. The path can be reused only after some call of `leave` has resolved.
 * Until then the round stays open for participants that restart, even if all have died, and `enter`
 * resolves at once. Give a round that must start afresh a new path.
 *
 * Participants have no identity: one that crashes and enters again counts twice until its old
 * session expires, so the barrier can open too early. A repeated `leave`, such as after a timeout,
 * resolves at once, even while others still work. After a `leave` has failed in an outage, the
 * others may wait until this participant's session ends, so close that session.
 */
export class DoubleBarrier {
  readonly path: string;
  readonly size: number;
  readonly #session: Session;
  #own: Contender | undefined;
  /** The `open` znode, whose creation started the current round. */
  #open: OwnZnode | undefined;

  /**
   * @param size - The number of participants, at least 1. All participants must use the same value.
   */
  constructor(session: Session, path: string, size: number) {
    checkArguments('new DoubleBarrier(session, path, size)', undefined, arguments[3]);
    this.#session = session;
    this.path = path;
    this.size = size;
  }

  /** Registers this participant, and waits until all participants have entered. */
  async enter(options: AcquireOptions = {}): Promise<void> {
    checkArguments('enter(options)', options, arguments[1]);
    using limit = limitOf('enter', this.path, options, this.#session, 'event');
    const { signal } = limit;
    const join = (): Promise<Contender> =>
      Contender.join(this.#session, { folder: this.#members, prefix: 'm-' }, signal);
    const own = await handOver(this.#session, this.path, join, { signal });
    using either = joinSignals([signal, this.#session.signal]);
    try {
      this.#open = { path: this.path + OPEN, czxid: await this.#untilOpen(own.czxid, either.signal) };
      await takeOver(this.#session, this.path, { signal });
      this.#own = own;
    } catch (error) {
      own.leave().catch(() => undefined);
      throw reasonOf(error, signal, this.#session.signal);
    }
  }

  /** Reports that this participant is done, and waits until all participants are. */
  async leave(options: AcquireOptions = {}): Promise<void> {
    checkArguments('leave(options)', options, arguments[1]);
    using limit = limitOf('leave', this.path, options, this.#session, 'event');
    const { signal } = limit;
    using either = joinSignals([signal, this.#session.signal]);
    const own = this.#own;
    if (own === undefined) return;
    this.#own = undefined;
    try {
      const options = { ...INTERNAL_CALL, scope: 'children', types: ['deleted'], signal: either.signal } as const;
      const watch = this.#session.watch(this.#members, options);
      using _ = { [dispose]: () => watch.close() };
      const memberZxid = await watch.ready(PATIENTLY);
      const isOver = (): Promise<boolean> => this.#isRoundOver(memberZxid, either.signal);
      const leaving = handOver(this.#session, this.path, () => own.leave());
      await untilAborted(leaving, either.signal);
      if (!(await isOver())) await untilEvent(watch, isOver, signal, this.#session.signal);
      // Close the barrier for the next round. Every participant tries, and one succeeds. The delete
      // is conditional on the czxid, because the next round may already have opened it again.
      if (this.#open !== undefined) await untilAborted(giveBack(this.#session, this.#open), either.signal);
      await takeOver(this.#session, this.path, { signal });
    } catch (error) {
      throw reasonOf(error, signal, this.#session.signal);
    }
  }

  get #members(): string {
    return this.path + MEMBERS;
  }

  /**
   * A faster participant may already have entered the next round, where it waits for this one. It
   * has deleted this round's `open` znode before, which distinguishes it from a late participant.
   *
   * @param memberZxid - A zxid before this participant left. The next round cannot begin earlier.
   */
  async #isRoundOver(memberZxid: bigint, signal: AbortSignal): Promise<boolean> {
    const call = { ...PATIENTLY, signal };
    const { first } = await readFront(this.#session, this.#members, call);
    if (first === undefined) return true;
    const open = this.#open;
    if (open === undefined || first.stat.czxid <= memberZxid) return false;
    return (await this.#session.exists(open.path, call))?.czxid !== open.czxid;
  }

  /**
   * Waits for the `open` znode, which the last participant to arrive creates. Resolves with its
   * czxid.
   */
  async #untilOpen(from: bigint, signal: AbortSignal): Promise<bigint> {
    const open = this.path + OPEN;
    const call = { ...PATIENTLY, signal };
    const { stat } = await this.#session.get(this.#members, call);
    if (
      stat.numChildren >= this.size &&
      (await untilAborted(countContenders(this.#session, this.#members), signal)) >= this.size
    )
      return (await this.#session.create(open, null, { ...call, ifAbsent: true })).stat.czxid;
    const there = await this.#session.exists(open, call);
    if (there !== undefined) return there.czxid;
    let czxid = 0n;
    const isOpen = (event: WatchEvent): boolean => {
      czxid = event.type === 'reset' ? (event.nodes[0]?.stat.czxid ?? 0n) : event.zxid;
      return czxid > 0n;
    };
    await untilEvent(this.#session.watch(open, { ...INTERNAL_CALL, types: ['created'], from, signal }), isOpen, signal);
    return czxid;
  }
}
