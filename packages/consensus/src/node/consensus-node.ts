import { ConsensusCore } from '../core/consensus-core.js';
import type { MemberChange, RefusalReason } from '../core/core-io.js';
import type { Remembered } from '../core/remembered.js';
import type { ServerId } from '../core/server-id.js';
import { maxZxid, ZXID_ZERO, type Zxid } from '../core/zxid.js';
import { copySourceOf, type CopySource } from './copy-source.js';
import { MembershipError, type MembershipErrorCode } from './membership-error.js';
import type { NodeStatus } from './node-status.js';
import {
  DEFAULT_LIMITS,
  DEFAULT_TIMING,
  ticksOf,
  type NodeLimits,
  type NodeOptions,
  type TimingOptions,
} from './options.js';
import type { Done } from './pending-writes.js';
import type { ReadDone } from './read-queue.js';
import { TurnLoop } from './turn-loop.js';

type Lifecycle = 'new' | 'running' | 'stopping' | 'stopped' | 'failed';

/**
 * One member of a consensus cluster: connects the core to a log store, a transport, a state machine
 * and a clock. This class is the API and the lifecycle; `TurnLoop` runs the core.
 *
 * Callbacks run inside a turn and must not throw.
 */
export class ConsensusNode<R> {
  readonly #options: NodeOptions<R>;
  readonly #timing: TimingOptions;
  readonly #limits: NodeLimits;
  readonly #loop: TurnLoop<R>;
  #lifecycle: Lifecycle = 'new';
  #stopTicking: () => void = () => undefined;
  #onRetired: () => void = () => undefined;

  constructor(options: NodeOptions<R>) {
    this.#options = options;
    this.#timing = { ...DEFAULT_TIMING, ...options.timing };
    this.#limits = { ...DEFAULT_LIMITS, ...options.limits };
    this.#loop = new TurnLoop(options, this.#timing, this.#limits, {
      onRetired: () => this.#onRetired(),
      onFatal: (error) => this.#fail(error),
    });
  }

  /**
   * Opens the log, restores the state, starts the transport and joins the leader election. If the
   * log cannot be opened, it rejects and leaves nothing running.
   */
  async start(): Promise<void> {
    if (this.#lifecycle !== 'new') throw new Error('a consensus node can be started only once');
    this.#lifecycle = 'running';
    this.#loop.isAlive = true;
    const { logStore, transport, clock } = this.#options;
    const recovered = (this.#loop.status.recovered = await logStore.open());
    this.#loop.snapshots.newest = recovered.snapshotZxid;
    await this.#loop.applier.restore();
    const forgotten = await this.#options.beforeVoting?.(recovered);
    if (forgotten !== undefined) this.#loop.status.recovered = { ...recovered, damage: recovered.damage ?? forgotten };
    this.#loop.core = new ConsensusCore(
      {
        id: this.#options.id,
        voters: this.#options.voters,
        joinsExisting: this.#options.joinsExisting,
        mayAdmit: this.#options.mayAdmit,
        ticks: ticksOf(this.#timing),
        random: this.#options.random,
        windowBytes: this.#limits.windowBytes,
        recentBytes: this.#limits.recentBytes,
        inflightBytes: this.#limits.inflightBytes,
        appendBytes: this.#limits.blockBytesMax,
        emptyFolderVotes: this.#options.emptyFolderVotes ?? 'auto',
      },
      {
        ...recovered.hardState,
        lastZxid: recovered.lastZxid,
        committed: maxZxid(recovered.snapshotZxid ?? ZXID_ZERO, recovered.committedZxid),
        damaged: this.#loop.status.recovered.damage !== undefined,
        memberLists: recovered.memberLists,
      },
    );
    await transport.start(this.#loop.peerEvents());
    this.#stopTicking = clock.every(this.#timing.tickMs, () => this.#loop.onTick());
    this.#loop.schedule();
  }

  /**
   * Stops the node. In a graceful stop (the default), a leader first commits its pending writes and
   * asks its followers to elect a new leader, for at most `timeoutMs` (default 2,000). Writes that
   * are still pending after that finish with the outcome `unknown`.
   */
  async stop(options: { readonly graceful?: boolean; readonly timeoutMs?: number } = {}): Promise<void> {
    if (this.#lifecycle === 'stopped' || this.#lifecycle === 'new') {
      this.#lifecycle = 'stopped';
      return;
    }
    if (this.#lifecycle === 'running') {
      this.#lifecycle = 'stopping';
      if (options.graceful !== false && this.#loop.core !== undefined) await this.#retire(options.timeoutMs ?? 2_000);
    }
    this.#halt('stopped');
    await this.#loop.snapshots.stop();
    await this.#options.transport.stop();
    await this.#loop.persister.drain();
    await this.#options.logStore.close();
  }

  /**
   * Submits a write. The leader proposes it together with the other writes of this turn; any other
   * server rejects it with `notLeader`. `done` is called exactly once. The outcome `applied` means
   * that the write is durable on a quorum and that the local state machine has applied it. The
   * caller must not modify `operation` afterwards.
   */
  propose(operation: Uint8Array, done: Done<R>): void {
    const refusal = this.#refusal(operation.byteLength);
    if (refusal !== undefined) {
      done({ kind: 'refused', reason: refusal });
      return;
    }
    this.#loop.writes.push(operation, done);
    // Other servers refuse the write, and an immediate retry must not block their event loop.
    this.#loop.schedule(this.#loop.pending.count === 0 && this.#loop.core?.status.role === 'leading');
  }

  /**
   * Waits until a linearizable read is safe: calls `done` once this server has applied every write
   * that was acknowledged to any client before this call. If that cannot be confirmed, `done`
   * receives the reason. All reads of a turn share one round trip to a quorum.
   */
  readBarrier(done: ReadDone): void {
    if (this.#lifecycle !== 'running') {
      done('leaving');
      return;
    }
    this.#loop.reads.push(done);
    this.#loop.schedule();
  }

  /**
   * Changes the members. Only the leader accepts it, and one change at a time; writes continue
   * meanwhile. Resolves with the zxid of the final member list, once that is committed and applied
   * on this server. A leader that is not a voter in that list then transfers leadership.
   *
   * Every server must support member lists first: see `LogStore.storesMemberLists`.
   *
   * @throws MembershipError, whose `outcome` says whether the change may still take effect.
   */
  async changeMembers(change: MemberChange): Promise<Zxid> {
    const unsupported = this.#options.logStore.storesMemberLists === true ? undefined : 'unsupportedStore';
    const refusal = unsupported ?? this.#requestRefusal() ?? (this.#loop.isDiskFull ? 'diskFull' : undefined);
    if (refusal !== undefined) throw new MembershipError('membership change', refusal);
    this.#loop.schedule();
    return this.#loop.requests.change(change);
  }

  /**
   * Transfers leadership to the voter `to` or, by default, to the most up-to-date other voter. Only
   * the leader accepts it. Pending writes are completed first, and new ones are rejected with
   * `leaving` meanwhile, so they are safe to retry. Resolves with the id of the new leader, which
   * serves a few round trips later. Servers of release 0.2 do not understand a transfer.
   *
   * @throws MembershipError, whose `outcome` says whether the successor may still take over.
   */
  async transferLeadership(to?: ServerId): Promise<ServerId> {
    const refusal = this.#requestRefusal();
    if (refusal !== undefined) throw new MembershipError('leadership transfer', refusal);
    this.#loop.schedule();
    return this.#loop.requests.transfer(to);
  }

  /**
   * The time since this leader last received a message from a peer, connected or not, or else since
   * it was elected. Undefined in other roles.
   */
  silentMs(peer: ServerId): number | undefined {
    const ticks = this.#loop.core?.silentTicks(peer);
    return ticks === undefined ? undefined : ticks * this.#timing.tickMs;
  }

  /**
   * Calls `done` once this server has applied `zxid`, synchronously if it already has. Returns a
   * function that cancels the wait.
   */
  whenApplied(zxid: Zxid, done: () => void): () => void {
    return this.#loop.whenApplied(zxid, done);
  }

  /**
   * What a peer is known to have promised and stored. It is sent to that peer when it reconnects,
   * so that the peer can detect that it has lost data.
   */
  remembered(server: ServerId): Remembered | undefined {
    return this.#loop.core?.remembered(server);
  }

  /** Discards what is remembered about a peer, because its data directory has been replaced. */
  forget(server: ServerId): void {
    this.#loop.core?.forget(server);
  }

  /** Records that a peer has durably stored the log of `epoch` up to the zxid `durable`. */
  onDurable(server: ServerId, epoch: number, durable: Zxid): void {
    this.#loop.core?.onDurable(server, epoch, durable);
  }

  /** The total size of the writes that were accepted but are not applied yet. */
  get pendingBytes(): number {
    return this.#loop.pending.bytes + this.#loop.writes.bytes;
  }

  /**
   * The state of replication, for callers that batch writes. `due`: writes are queued for the next
   * turn, and a new write would join their batch. `underWay`: a batch is being replicated, and a
   * new write would start another. `none`: no writes are pending.
   */
  get round(): 'due' | 'underWay' | 'none' {
    if (this.#loop.writes.count > 0) return 'due';
    return this.#loop.pending.count > 0 ? 'underWay' : 'none';
  }

  /** True once the log has been recovered and this server takes part in the protocol. */
  get isTakingPart(): boolean {
    return this.#loop.core !== undefined;
  }

  /**
   * Access to the snapshot and the committed log, for backups. Available once `isTakingPart` is
   * true.
   */
  get copySource(): CopySource {
    return copySourceOf(this.#loop.core!, this.#options.logStore, this.#loop.snapshots, this.#loop.pacer);
  }

  /** The last zxid in the log when it was opened. */
  get recoveredEnd(): Zxid {
    return this.#loop.status.recovered?.lastZxid ?? ZXID_ZERO;
  }

  get status(): NodeStatus {
    return this.#loop.status.current;
  }

  /**
   * Calls `listener` whenever the role, serving state, epoch, leader, voting status, disk-full
   * state, `members` or `appliedMembers` changes. Returns a function that removes the listener.
   */
  onStatus(listener: (status: NodeStatus) => void): () => void {
    return this.#loop.status.subscribe(listener);
  }

  #refusal(bytes: number): RefusalReason | undefined {
    if (this.#lifecycle !== 'running') return 'leaving';
    if (this.#loop.isDiskFull) return 'diskFull';
    const { pendingBytesMax, pendingWritesMax } = this.#limits;
    if (this.#loop.pending.bytes + this.#loop.writes.bytes + bytes > pendingBytesMax) return 'overloaded';
    return this.#loop.pending.count + this.#loop.writes.count >= pendingWritesMax ? 'overloaded' : undefined;
  }

  #requestRefusal(): MembershipErrorCode | undefined {
    if (this.#lifecycle !== 'running' && this.#lifecycle !== 'new') return 'leaving';
    return this.#loop.core === undefined ? 'noQuorum' : undefined;
  }

  async #retire(timeoutMs: number): Promise<void> {
    const { clock } = this.#options;
    await new Promise<void>((resolve) => {
      const until = clock.monotonicMs() + timeoutMs;
      const stopWaiting = clock.every(this.#timing.tickMs, () => {
        if (clock.monotonicMs() >= until || !this.#loop.isAlive) this.#onRetired();
      });
      this.#onRetired = () => {
        stopWaiting();
        resolve();
      };
      this.#loop.input({ kind: 'retire' });
    });
    // Wait one more event loop iteration, so that the sockets can send the last turn's messages.
    await new Promise<void>((resolve) => clock.nextTurn(resolve));
  }

  #fail(error: Error): void {
    if (!this.#loop.isAlive) return;
    this.#halt('failed');
    this.#options.onFatal(error);
  }

  #halt(lifecycle: 'stopped' | 'failed'): void {
    this.#lifecycle = lifecycle;
    this.#stopTicking();
    this.#loop.halt();
  }
}
