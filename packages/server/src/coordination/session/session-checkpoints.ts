import type { Zxid } from '@zkl/consensus';
import type { SessionCheckpoint } from '@zkl/wire';
import { DeadlineWheel, type Due } from './deadline-wheel.ts';
import { SessionMap } from './session-map.ts';
import { TRACKER_TICK_MS, type SessionIdle, type SessionTracker } from './session-tracker.ts';

/** Access to the checkpoints in the log. */
export interface CheckpointLog {
  /** Whether the cluster's feature level has checkpoints. */
  readonly isEnabled: () => boolean;
  /** A session's applied checkpoint or silence count, or 0. Undefined if it is not open. */
  readonly idleMs: (session: Zxid) => number | undefined;
  readonly propose: (checkpoints: readonly SessionCheckpoint[], done: (applied: boolean) => void) => void;
}

/** What this server saw before it became the leader. */
export interface PreviousTerm {
  /** For how long the previous leader served. 0 if this server does not know. */
  readonly servedMs: number;
  /** For how long this server had no leader after that. */
  readonly outageMs: number;
}

/** A leader that serves for less than this, 100 ms, adds nothing to the idle times. */
const FIRST_TICKS = 4;
const SESSIONS_PER_WRITE_MAX = 4_096;
/**
 * Logged values up to this one are silence counts, and this one stands for half the timeout. Higher
 * values are idle times in milliseconds. Stored logs use both ranges, so this cannot change.
 */
const SILENCE_COUNT_MAX = 24;

/** Whether a logged value shortens the session's timeout under the next leader. */
export function isCheckpoint(logged: number | undefined): boolean {
  return logged !== undefined && logged > SILENCE_COUNT_MAX;
}

/**
 * Logs the idle time of sessions during one leader's term, so that elections do not keep a dead
 * client's locks. A checkpoint never exceeds the time since the session's last confirmed heartbeat,
 * because `confirms` withholds the confirmation until the checkpoint is cleared. Time without a
 * leader is not counted.
 *
 * A punctual heartbeat needs no disk, because the first checkpoint is due after half the timeout.
 * Terms can be shorter than that, so after a short term the leaders add up that half in a *silence
 * count*, which they log at growing intervals until the session's first heartbeat. It decides only
 * when checkpoints begin and never becomes part of one, so heartbeats need not wait for its reset.
 */
export class SessionCheckpoints {
  readonly #tracker: SessionTracker;
  readonly #log: CheckpointLog;
  /** When to look at each session again, in running time. */
  readonly #wheel = new DeadlineWheel<Due & { readonly session: Zxid }>();
  readonly #startTick: number;
  readonly #previous: PreviousTerm;
  /** The sessions whose checkpoint is to be written or cleared. */
  readonly #queued = new SessionMap<Zxid>();
  /** The silence counts that earlier leaders have logged. */
  readonly #inheritedCounts = new SessionMap<number>();
  #inFlight: SessionMap<number> | undefined;
  /**
   * The first write is empty. If the followers' disks are full, it never commits, and no heartbeat
   * has to wait for it.
   */
  #hasCommitted = false;

  constructor(tracker: SessionTracker, log: CheckpointLog, previous: PreviousTerm) {
    this.#previous = previous;
    this.#tracker = tracker;
    this.#log = log;
    this.#startTick = tracker.runningTick;
  }

  /**
   * Continues a session's timeout from its checkpoint, which must be the last committed one. After
   * an outage of a whole timeout it restarts instead, since clients then need time to reconnect.
   */
  add(session: Zxid, timeoutMs: number): void {
    const logged = this.#log.idleMs(session) ?? 0;
    if (logged > 0) {
      const continues = this.#previous.outageMs < timeoutMs && this.#tracker.idleOf(session)?.isHeard === false;
      if (!continues) this.#queued.set(session, session);
      else if (isCheckpoint(logged)) this.#tracker.inherit(session, logged);
      else this.#inheritedCounts.set(session, logged);
    }
    this.#wheel.add({ session, dueTick: this.#wheel.tick + FIRST_TICKS });
  }

  /** Whether a heartbeat may be confirmed. If not, the session's checkpoint is being cleared. */
  confirms(session: Zxid): boolean {
    const logged = Math.max(this.#log.idleMs(session) ?? 0, this.#inFlight?.get(session) ?? 0);
    if (logged > 0) this.#queued.set(session, session);
    return !isCheckpoint(logged);
  }

  /** Called after the tracker has advanced. */
  onTick(): void {
    for (const entry of this.#wheel.advance(this.#tracker.runningTick - this.#startTick, () => false)) {
      const { session } = entry;
      const idle = this.#tracker.idleOf(session);
      if (idle === undefined || this.#log.idleMs(session) === undefined) continue;
      const leftTicks = this.#ticksUntilDue(session, idle);
      const stepTicks = Math.max(FIRST_TICKS, Math.floor(Math.min(idle.ticks / 2, idle.timeoutTicks / 4)));
      entry.dueTick = this.#wheel.tick + (leftTicks > 0 ? leftTicks : stepTicks);
      this.#wheel.add(entry);
      if (leftTicks <= 0 && this.#log.isEnabled()) this.#queued.set(session, session);
    }
    this.#write();
  }

  #ticksUntilDue(session: Zxid, { ticks, inheritedTicks, timeoutTicks, isHeard }: SessionIdle): number {
    const wasSilent = inheritedTicks > 0 || this.#inheritedCounts.get(session) !== undefined;
    const isAfterShortTerm = wasSilent || this.#previous.servedMs < timeoutTicks * TRACKER_TICK_MS;
    return !isHeard && isAfterShortTerm ? 0 : Math.ceil(timeoutTicks / 2) - ticks;
  }

  /** The checkpoint or silence count that the log should have now, or 0. */
  #valueOf(session: Zxid): number {
    const idle = this.#tracker.idleOf(session);
    // A heartbeat may have arrived since the session was queued.
    if (idle === undefined || this.#ticksUntilDue(session, idle) > 0) return 0;
    const { ticks, inheritedTicks, timeoutTicks, isHeard } = idle;
    const count = (this.#inheritedCounts.get(session) ?? 0) + (2 * SILENCE_COUNT_MAX * ticks) / timeoutTicks;
    const isLate = isHeard || inheritedTicks > 0 || (ticks > 0 && count >= SILENCE_COUNT_MAX);
    // The count is rounded up, or terms shorter than its unit would add nothing.
    return isLate ? (inheritedTicks + ticks) * TRACKER_TICK_MS : Math.ceil(count);
  }

  #write(): void {
    if (this.#inFlight !== undefined || this.#queued.size === 0) return;
    const checkpoints = this.#hasCommitted ? this.#take() : [];
    if (this.#hasCommitted && checkpoints.length === 0) return;
    this.#inFlight = new SessionMap();
    for (const { session, idleMs } of checkpoints) this.#inFlight.set(session, idleMs);
    // A rejected write needs no retry: the next heartbeat or interval queues the session again.
    this.#log.propose(checkpoints, (applied) => {
      this.#inFlight = undefined;
      this.#hasCommitted = applied;
    });
  }

  #take(): SessionCheckpoint[] {
    const checkpoints: SessionCheckpoint[] = [];
    for (const session of this.#queued.values()) {
      if (checkpoints.length === SESSIONS_PER_WRITE_MAX) break;
      this.#queued.delete(session);
      const idleMs = this.#valueOf(session);
      if (idleMs !== (this.#log.idleMs(session) ?? idleMs)) checkpoints.push({ session, idleMs });
    }
    return checkpoints;
  }
}
