import type { Session } from '../client/api/session.js';
import { dispose, joinSignals } from '../base/signals/join-signals.js';
import type { Watch, WatchEvent } from '../base/api/watch.js';
import { Contender } from './lock-queue/contender.js';
import type { AcquireOptions } from './internal/ownership/holding.js';
import { releaseZnode, RECIPE_CALL_OPTIONS, type OwnZnode } from './internal/ownership/own-znode.js';
import { contenderOf } from './lock-queue/entries-ahead.js';
import { readFront } from './lock-queue/queue-front.js';
import { waitLimitOf, reasonOf, untilAborted, untilEvent } from './internal/until-aborted.js';
import { IGNORED_BY_HANDOVERS } from '../base/call-markers/ignored-by-handovers.js';
import { handOver, takeOver } from './internal/handover.js';
import { requirePath } from '../base/options/path.js';
import { badArguments, describeValue } from '../base/options/validate.js';
import { checkArguments } from '../base/options/call-arguments.js';
import { admitLatecomers, ADMITS, untilAdmitted } from './double-barrier/admission.js';
import { MEMBERS, OPEN } from './double-barrier/znode-layout.js';
import { failAs } from './internal/reword-error.js';

export type { AcquireOptions } from './internal/ownership/holding.js';

/** The name prefix of the participants that confirm that they are alive: see `#tryOpen`. */
const PREFIX = 'member-';

/** The part of a participant in a round that has begun. */
interface Round {
  readonly own: Contender;
  /** The `open` znode, whose creation started the round. */
  readonly open: OwnZnode;
  /** Admits the participants that restart during the round. */
  readonly admitting: Watch;
  /** A zxid before this participant first tried to leave. The next round cannot begin earlier. */
  memberZxid?: bigint;
}

/** What a participant has seen while it waits for the barrier to open. */
interface Attendance {
  /** The czxid of `open`, if that exists. */
  readonly czxid: bigint | undefined;
  /** The zxid of the latest change of the members. */
  readonly seenZxid: bigint;
  /** At least this many more participants must arrive. */
  readonly missing: number;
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
 * participant of 0.14 admits at once.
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
    const join = (): Promise<Contender> =>
      Contender.join(this.#session, { call: 'enter', parentPath: this.#members, prefix: PREFIX, data: ADMITS }, signal);
    let own = await handOver(this.#session, this.path, join, { signal });
    using either = joinSignals([signal, this.#session.signal]);
    try {
      let czxid = await this.#untilOpen(own, either.signal);
      while (czxid < own.czxid && !(await untilAdmitted(this.#session, this.path, czxid, own, either.signal))) {
        // Those who are leaving the old round wait for this entry to go.
        await untilAborted(own.leave(), either.signal);
        own = await join();
        czxid = await this.#untilOpen(own, either.signal);
      }
      await takeOver(this.#session, this.path, { signal });
      const open = { path: this.path + OPEN, czxid };
      this.#round?.admitting.close();
      this.#round = { own, open, admitting: admitLatecomers(this.#session, this.path, czxid, own) };
    } catch (error) {
      own.abandon();
      throw reasonOf(error, signal, this.#session.signal);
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
    try {
      const options = {
        ...IGNORED_BY_HANDOVERS,
        scope: 'children',
        types: ['deleted'],
        signal: either.signal,
      } as const;
      const watch = this.#session.watch(this.#members, options);
      using _ = { [dispose]: () => watch.close() };
      const readyZxid = await watch.ready(RECIPE_CALL_OPTIONS);
      round.memberZxid ??= readyZxid;
      let awaited: string | undefined;
      const isOver = async (event?: WatchEvent): Promise<boolean> => {
        if (event?.type === 'deleted' && !event.path.startsWith(awaited!)) return false;
        awaited = await this.#awaited(round, either.signal);
        return awaited === undefined;
      };
      const leaving = handOver(this.#session, this.path, () => round.own.leave());
      await untilAborted(leaving, either.signal);
      if (!(await isOver())) await untilEvent(watch, isOver, signal, this.#session.signal);
      round.admitting.close();
      // Close the barrier for the next round. Every participant tries, and one succeeds. The delete
      // is conditional on the czxid, because the next round may already have opened it again.
      await untilAborted(releaseZnode(this.#session, round.open), either.signal);
      await takeOver(this.#session, this.path, { signal });
      if (this.#round === round) this.#round = undefined;
    } catch (error) {
      throw reasonOf(error, signal, this.#session.signal);
    }
  }

  get #members(): string {
    return this.path + MEMBERS;
  }

  /**
   * The path at or below which an entry must go before the round can be over. Undefined if it is.
   *
   * A faster participant may already have entered the next round, where it waits for this one. It
   * has deleted this round's `open` znode before, which distinguishes it from a late participant.
   */
  async #awaited({ open, memberZxid = 0n }: Round, signal: AbortSignal): Promise<string | undefined> {
    const call = { ...RECIPE_CALL_OPTIONS, signal };
    const { first } = await readFront(this.#session, this.#members, call);
    if (first === undefined) return undefined;
    if (first.stat.czxid <= memberZxid) return `${this.#members}/${first.name}`;
    return (await this.#session.exists(open.path, call))?.czxid === open.czxid ? this.#members : undefined;
  }

  /** Waits for the `open` znode, and resolves with its czxid. */
  async #untilOpen(own: Contender, signal: AbortSignal): Promise<bigint> {
    let { czxid, seenZxid, missing } = await this.#tryOpen(own, signal);
    if (czxid !== undefined) return czxid;
    const isOpen = async (event: WatchEvent): Promise<boolean> => {
      if (event.type === 'created' && event.path === this.path + OPEN) {
        czxid = event.zxid;
        return true;
      }
      const isNew = event.zxid > seenZxid;
      // If all participants read at each arrival, the reads would grow with the square of the size.
      if (isNew && event.type === 'created') missing -= 1;
      if (event.type === 'reset' || (isNew && missing <= 0))
        ({ czxid, seenZxid, missing } = await this.#tryOpen(own, signal));
      return czxid !== undefined;
    };
    const types = ['created', 'deleted'] as const;
    const watch = this.#session.watch(this.path, {
      ...IGNORED_BY_HANDOVERS,
      scope: 'subtree',
      types,
      from: own.czxid,
      signal,
    });
    await untilEvent(watch, isOpen, signal);
    return czxid!;
  }

  /**
   * The entry of a crashed participant stays until its session expires, so counting entries could
   * open the barrier too early. Once there are enough, each participant therefore confirms the
   * latest change of the members by setting its entry, and the last to do so creates `open`. A
   * process that crashed before its successor joined cannot have confirmed that change.
   */
  async #tryOpen(own: Contender, signal: AbortSignal): Promise<Attendance> {
    const [session, call] = [this.#session, { ...RECIPE_CALL_OPTIONS, signal }];
    const open = this.path + OPEN;
    const [{ stat }, there] = await Promise.all([session.get(this.#members, call), session.exists(open, call)]);
    const { pzxid: seenZxid, cversion } = stat;
    const missing = this.size - stat.numChildren;
    if (there !== undefined || missing > 0) return { czxid: there?.czxid, seenZxid, missing };
    if (seenZxid !== own.czxid) {
      const confirming = session.transaction().when(this.#members, { cversion }).when(own.path, { czxid: own.czxid });
      await confirming.set(own.path, ADMITS).otherwise().commit(call).catch(failAs('enter'));
    }
    let count = 0;
    for await (const child of session.children(this.#members, { ...call, withStat: true })) {
      const prefix = contenderOf(child)?.prefix;
      const { czxid, mzxid } = child.stat!;
      // Participants of 0.13 have another prefix, and confirm nothing.
      if (prefix !== undefined && czxid <= seenZxid && (mzxid >= seenZxid || prefix !== PREFIX)) count += 1;
    }
    if (count < this.size) return { czxid: undefined, seenZxid, missing };
    return { czxid: (await session.create(open, null, { ...call, ifAbsent: true })).stat.czxid, seenZxid, missing };
  }
}
