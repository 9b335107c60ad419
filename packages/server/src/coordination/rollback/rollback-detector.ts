/**
 * If the data directories of a quorum are replaced by older copies, the cluster loses acknowledged
 * writes and no server can notice. Clients can: they only ever see committed zxids, so a zxid that
 * a client has seen and that the log lacks proves the rollback. Such a client may hold a lock that
 * the cluster has forgotten, or cache data that is gone.
 *
 * Any caller can make up a zxid. A verdict therefore affects only the call that presented the zxid.
 * In particular, a session is not closed: its client receives an expiry error, and stops sending
 * heartbeats.
 */
import { compareZxid, formatZxid, maxZxid, ZXID_ZERO, type RefusalReason, type Zxid } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';
import type { Logger } from '../../base/logging/logger.ts';
import type { ClusterView } from '../../replica/cluster-view.ts';
import { LogThrottle } from '../../replica/identity/log-throttle.ts';
import { EpochGaps } from './epoch-gaps.ts';

/** The server components that `RollbackDetector` needs. */
export interface RollbackDetectorDependencies {
  readonly state: Pick<ZnodeStateMachine, 'appliedZxid'>;
  readonly view: Pick<ClusterView, 'ready' | 'epoch' | 'otherThan' | 'onChange'>;
  readonly whenApplied: (zxid: Zxid, done: () => void) => () => void;
  readonly readBarrier: (done: (refusal: RefusalReason | undefined) => void) => void;
  /** Has the leader commit a write that changes nothing. */
  readonly writeNothing: (done: (isApplied: boolean) => void) => void;
  readonly logger: Pick<Logger, 'warn'>;
}

/** A zxid that a client has seen, and the cluster UUID that the client expects, if any. */
export interface SeenZxid {
  readonly lastSeen: Zxid;
  readonly history: Uint8Array | undefined;
}

/** Checks the zxids that clients present against the log. */
export class RollbackDetector {
  readonly #dependencies: RollbackDetectorDependencies;
  readonly #gaps = new EpochGaps();
  /** The highest zxid that was presented before it was applied, and may belong to a past epoch. */
  #awaited: Zxid = ZXID_ZERO;
  #writtenInEpoch = 0;
  readonly #throttle = new LogThrottle();

  constructor(dependencies: RollbackDetectorDependencies) {
    this.#dependencies = dependencies;
    const onChange = (): void => {
      dependencies.view.onChange(onChange);
      this.#revealGap();
    };
    dependencies.view.onChange(onChange);
  }

  /** Call it after each applied block. Returns true if `isLost` may be true for more zxids. */
  onApplied(): boolean {
    if (!this.#gaps.onApplied(this.#dependencies.state.appliedZxid)) return false;
    if (this.#gaps.contains(this.#awaited)) this.#log(this.#awaited);
    this.#awaited = ZXID_ZERO;
    return true;
  }

  /** Call it after a snapshot has replaced the state. */
  onRestored(): void {
    this.#gaps.onRestored(this.#dependencies.state.appliedZxid);
  }

  /**
   * A gap appears only with the first write of the next epoch. This requests such a write, once per
   * epoch, if a client waits for a zxid that an idle cluster would never pass.
   */
  #revealGap(): void {
    const { state, view, writeNothing } = this.#dependencies;
    const { epoch, ready } = view;
    if (!ready || this.#writtenInEpoch === epoch || this.#awaited.epoch >= epoch) return;
    if (compareZxid(this.#awaited, state.appliedZxid) <= 0) return;
    this.#writtenInEpoch = epoch;
    writeNothing((isApplied) => {
      if (!isApplied) this.#writtenInEpoch = 0;
    });
  }

  /**
   * Whether the log has skipped `zxid`, which is logged. A zxid in the future is not lost, because
   * a read may wait for one.
   */
  isLost(zxid: Zxid): boolean {
    const { state, view } = this.#dependencies;
    if (this.#gaps.contains(zxid)) {
      this.#log(zxid);
      return true;
    }
    if (view.ready && zxid.epoch >= view.epoch) return false;
    if (compareZxid(zxid, state.appliedZxid) <= 0) return false;
    const isOutdated = view.ready && this.#awaited.epoch >= view.epoch;
    this.#awaited = isOutdated ? zxid : maxZxid(this.#awaited, zxid);
    this.#revealGap();
    return false;
  }

  /**
   * Waits until this server has applied a zxid that a client has seen, or knows that it is lost.
   * Calls `done` at most once, possibly synchronously. The returned function cancels the wait.
   */
  whenChecked(seen: SeenZxid, done: (isLost: boolean) => void): () => void {
    const { state, whenApplied, readBarrier } = this.#dependencies;
    const { lastSeen } = seen;
    const isAhead = (): boolean => compareZxid(lastSeen, state.appliedZxid) > 0;
    const isLost = this.isLost(lastSeen);
    if (!isAhead()) {
      done(isLost);
      return () => undefined;
    }
    let isOver = false;
    const stop = whenApplied(lastSeen, () => {
      isOver = true;
      done(this.isLost(lastSeen));
    });
    const cancel = (): void => {
      isOver = true;
      stop();
    };
    // A copy may use an epoch for the second time, and then has no gap. But after a read barrier
    // this server has applied all that any client saw before, unless it saw another cluster.
    if (this.#isOfThisCluster(seen)) {
      readBarrier((refusal) => {
        if (isOver || refusal !== undefined || !isAhead()) return;
        cancel();
        this.#log(lastSeen);
        done(true);
      });
    }
    return cancel;
  }

  /** The failure for a call in a session whose client has seen a lost zxid. */
  sessionFailure(seen: SeenZxid): Failure {
    return this.#failure('SESSION_EXPIRED', seen, 'Give up the locks of this session, and open a new one.');
  }

  /**
   * The failure for a stream without a session whose client has seen a lost zxid, or undefined if
   * the stream may open.
   */
  streamFailure(seen: SeenZxid): Failure | undefined {
    const { state } = this.#dependencies;
    const mustReject = this.#isOfThisCluster(seen) || compareZxid(seen.lastSeen, state.appliedZxid) > 0;
    return mustReject ? this.#failure('NOT_SYNCED', seen, 'If this error persists, restart the client.') : undefined;
  }

  #isOfThisCluster({ history }: SeenZxid): boolean {
    return history !== undefined && history.byteLength > 0 && this.#dependencies.view.otherThan(history) === undefined;
  }

  #failure(code: Failure['code'], seen: SeenZxid, advice: string): Failure {
    const message = `The client has seen zxid ${formatZxid(seen.lastSeen)}, which the cluster has lost: its data was replaced by an older copy. ${advice}`;
    return rejected(code, { message, rolledBack: this.#isOfThisCluster(seen) });
  }

  #log(lost: Zxid): void {
    if (!this.#throttle.isDue('rollback_detected')) return;
    const zxid = formatZxid(lost);
    this.#dependencies.logger.warn(
      { event: 'rollback_detected', zxid },
      `a client presented zxid ${zxid}, which is not in the log. If data directories were replaced by copies, acknowledged writes are lost: restart all clients, and use zkl-server restore for copies`,
    );
  }
}
