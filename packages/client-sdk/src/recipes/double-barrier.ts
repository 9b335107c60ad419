import type { Session } from '../client/api/session.ts';
import { joinSignals } from '../base/signals/join-signals.ts';
import { Contender } from './lock-queue/contender.ts';
import type { AcquireOptions } from './internal/ownership/holding.ts';
import { RECIPE_CALL_OPTIONS } from './internal/ownership/own-znode.ts';
import { waitLimitOf, reasonOf, untilAborted } from './internal/until-aborted.ts';
import { handOver, takeOver } from './internal/handover.ts';
import { requirePath } from '../base/options/path.ts';
import { badArguments, describeValue } from '../base/options/validate.ts';
import { checkArguments } from '../base/options/call-arguments.ts';
import type { Stat } from '../base/api/results.ts';
import { helpOpen } from './double-barrier/opening.ts';
import { admitLatecomers, followRound } from './double-barrier/round.ts';
import { readState, type BarrierCall } from './double-barrier/state.ts';
import { CALL, MARK, MEMBERS, PREFIX } from './double-barrier/znode-layout.ts';
import { backgroundTimeout } from '../base/runtime/keep-process-alive.ts';
import { diagnosticsOf } from './internal/internals-of.ts';
import { rewordError } from './internal/reword-error.ts';

export type { AcquireOptions } from './internal/ownership/holding.ts';

/** Participants that were restarted together fill the new round in this time, and do not warn. */
const NEW_ROUND_QUIET_MS = 1_000;

/** The part of a participant in a round that has begun. */
interface Round {
  readonly own: Contender;
  /** The czxid of the `open` znode, whose creation started the round. */
  readonly czxid: bigint;
  /** Admits the participants that restart during the round. */
  readonly admitting: AbortController;
}

/**
 * A double barrier: a fixed number of participants start together and finish together.
 *
 * Guarantees: `enter` resolves only after `size` calls of it have been waiting together, so a
 * participant that crashes and enters again counts once. `leave` resolves only after every
 * participant has called it or has lost its session. A single write releases all from `enter`.
 *
 * Not guaranteed: that the barrier opens if a participant dies before it opens. Another participant
 * must then take its place. The path can be reused only after some call of `leave` has resolved.
 * Until then a participant that restarts enters the running round, as soon as a live participant
 * admits it. If none is left, a new round begins once their sessions have ended. A round with a
 * participant of 0.14 admits at once, while any of its sessions lasts.
 *
 * After a `leave` has failed, the others may still wait for this participant. Call it again, or
 * close the session.
 */
export class DoubleBarrier {
  readonly path: string;
  readonly size: number;
  readonly #session: Session;
  #round: Round | undefined;

  /**
   * @param size - The number of participants, at least 1. All participants must use the same value.
   */
  constructor(session: Session, path: string, size: number) {
    checkArguments('new DoubleBarrier(session, path, size)', undefined, arguments[3]);
    this.path = requirePath(path);
    if (!Number.isInteger(size) || size < 1)
      throw badArguments(`Invalid size: ${describeValue(size)}`, 'Pass an integer greater than 0');
    this.#session = session;
    this.size = size;
  }

  /** Registers this participant, and waits until all participants have entered. */
  async enter(options: AcquireOptions = {}): Promise<void> {
    checkArguments('enter(options)', options, arguments[1]);
    using limit = waitLimitOf('enter', this.path, options, this.#session, 'event');
    const { signal } = limit;
    const queue = { call: 'enter', parentPath: this.path + MEMBERS, prefix: PREFIX, data: MARK };
    const join = (): Promise<Contender> => Contender.join(this.#session, queue, signal);
    let own = await handOver(this.#session, this.path, join, { signal });
    using either = joinSignals([signal, this.#session.signal]);
    const call = { session: this.#session, path: this.path, signal: either.signal };
    let warning: ReturnType<typeof setTimeout> | undefined;
    try {
      let open: Stat | undefined;
      while ((open = await this.#untilInRound(call, own)) === undefined) {
        const what = `A new round of ${this.path} has begun, because the last one had no participant left. It waits for all ${this.size}: restart all participants`;
        const warn = (): void => diagnosticsOf(this.#session).report({ event: 'still_waiting', path: this.path }, what);
        warning ??= backgroundTimeout(warn, NEW_ROUND_QUIET_MS);
        // Participants of 0.14 that are leaving the old round wait for this entry to go.
        await untilAborted(own.leave(), either.signal);
        own = await join();
      }
      await takeOver(this.#session, this.path, { signal });
      this.#round?.admitting.abort();
      this.#round = { own, czxid: open.czxid, admitting: admitLatecomers(call, open) };
    } catch (error) {
      own.abandon();
      throw rewordError('enter', reasonOf(error, signal, this.#session.signal));
    } finally {
      clearTimeout(warning);
    }
  }

  /** Reports that this participant is done, and waits until all participants are. */
  async leave(options: AcquireOptions = {}): Promise<void> {
    checkArguments('leave(options)', options, arguments[1]);
    using limit = waitLimitOf('leave', this.path, options, this.#session, 'event');
    const { signal } = limit;
    using either = joinSignals([signal, this.#session.signal]);
    const round = this.#round;
    if (round === undefined) return;
    const call = { session: this.#session, path: this.path, signal: either.signal };
    try {
      const leaving = handOver(this.#session, this.path, () => round.own.leave());
      await untilAborted(leaving, either.signal);
      for (let state = await readState(call); state.open?.czxid === round.czxid; state = await readState(call)) {
        // Once all have left, an arrival replaces nobody.
        if (!state.members?.numChildren) round.admitting.abort();
        await followRound(call, 'leave', state);
      }
      round.admitting.abort();
      await takeOver(this.#session, this.path, { signal });
      if (this.#round === round) this.#round = undefined;
    } catch (error) {
      throw reasonOf(error, signal, this.#session.signal);
    }
  }

  /** Resolves with the `open` znode of the entry's round, or undefined if it missed a round. */
  async #untilInRound(call: BarrierCall, own: Contender): Promise<Stat | undefined> {
    const { session, path, signal } = call;
    let state = await readState(call);
    const missed = state.open !== undefined && state.open.mzxid < own.czxid ? state.open.czxid : undefined;
    // The call asks for admission. At a full barrier it wakes those who wait for an entry's name
    // in vain, because some other child has taken its number.
    if (missed !== undefined || (state.open === undefined && own.countBefore + 1 >= this.size))
      await session
        .transaction()
        .create(path + CALL, null, { mode: 'ephemeral' })
        .delete(path + CALL)
        .commit({ ...RECIPE_CALL_OPTIONS, signal });
    for (; state.open === undefined || state.open.mzxid < own.czxid; state = await readState(call)) {
      if (state.open?.czxid !== missed) return undefined;
      await (missed === undefined ? helpOpen(call, this.size, own, state) : followRound(call, 'enter', state));
    }
    return state.open;
  }
}
