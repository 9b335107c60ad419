// The consensus core is a pure function that does no I/O. This loop feeds it with messages, ticks
// and writes, and performs the resulting disk writes, sends and state machine calls in an order
// that is safe. Queues, persisting, applying and snapshots have their own files.
import type { ConsensusCore } from '../core/consensus-core.js';
import type { Input, PersistBatch, Ready, RefusalReason } from '../core/core-io.js';
import type { LoggedMemberList } from '../core/member-list.js';
import { compareZxid, ZXID_ZERO, type Zxid } from '../core/zxid.js';
import { AppliedWaiters } from './applied-waiters.js';
import { Applier } from './applier.js';
import { asError } from './as-error.js';
import { InputQueue } from './input-queue.js';
import { MembershipRequests } from './membership-requests.js';
import type { NodeLimits, NodeOptions, TimingOptions } from './options.js';
import { Pacer } from './pacer.js';
import { joinOperations } from './payload.js';
import { PendingWrites } from './pending-writes.js';
import { Persister, releasedBy } from './persister.js';
import type { LogRead, PeerEvents } from './ports.js';
import { ReadQueue } from './read-queue.js';
import { SnapshotReceiver } from './snapshot-receiver.js';
import { Snapshots } from './snapshots.js';
import { StatusReporter } from './status-reporter.js';
import { LIGHT_WRITES_MAX, TurnScheduler } from './turn-scheduler.js';
import { WriteQueue } from './write-queue.js';

/** Callbacks from a `TurnLoop` to the node that owns it. */
export interface TurnLoopEvents {
  /** Called when a graceful stop has finished its pending writes and given up its role. */
  readonly onRetired: () => void;
  readonly onFatal: (error: Error) => void;
}

/**
 * Queues the core's inputs, and processes them together in one turn. All writes that are waiting at
 * that moment are proposed as one batch, so batching needs no timer and adds no delay.
 */
export class TurnLoop<R> {
  readonly persister: Persister;
  readonly applier: Applier<R>;
  readonly pacer: Pacer;
  readonly snapshots: Snapshots;
  readonly status: StatusReporter;
  readonly pending = new PendingWrites<R>();
  /** After adding to one of these three queues, call `schedule`. */
  readonly writes = new WriteQueue<R>();
  readonly reads = new ReadQueue();
  readonly requests = new MembershipRequests((zxid, done) => this.whenApplied(zxid, done));
  /** Set once the log has been recovered. No turn runs before that. */
  core: ConsensusCore | undefined;
  /** Whether turns may run: true from the start of the node until it stops or fails. */
  isAlive = false;
  isDiskFull = false;
  readonly #options: NodeOptions<R>;
  readonly #timing: TimingOptions;
  readonly #limits: NodeLimits;
  readonly #events: TurnLoopEvents;
  readonly #receiver: SnapshotReceiver;
  readonly #scheduler: TurnScheduler;
  readonly #waiters = new AppliedWaiters();
  readonly #inputs = new InputQueue();
  #tickDue = false;
  #frozen = false;
  /** Set by a finished disk write or a tick: the next turn must apply the committed blocks. */
  #applyDue = false;

  constructor(options: NodeOptions<R>, timing: TimingOptions, limits: NodeLimits, events: TurnLoopEvents) {
    this.#options = options;
    this.#timing = timing;
    this.#limits = limits;
    this.#events = events;
    this.status = new StatusReporter(this, options.logStore);
    const { onFatal } = events;
    const { logStore, stateMachine, clock, transport } = options;
    this.#scheduler = new TurnScheduler(clock, () => this.#turn());
    this.persister = new Persister(logStore, {
      onPersisted: (batches) => this.#onPersisted(batches),
      onDiskFull: (full) => {
        this.isDiskFull = full;
        this.status.announce();
      },
      onFatal,
    });
    this.applier = new Applier<R>({
      stateMachine,
      logStore,
      clock,
      fromMemory: (after, maxBytes) => this.core!.blocksAfter(after, maxBytes),
      memoryStart: () => this.core!.memoryStart,
      resultsWanted: (block) => this.pending.awaits(block),
      onResults: (block, results) => this.pending.settle(block, results),
      onApplied: (applied) => this.#onApplied(applied),
      onRestored: (sizeBytes) => {
        this.snapshots.newestBytes = sizeBytes;
      },
      onFatal,
    });
    const bytesPerSecond = limits.snapshotBytesPerSecond;
    this.pacer = new Pacer({ clock, bytesPerSecond, logBytes: () => logStore.bytesSinceSnapshot });
    this.snapshots = new Snapshots({
      stateMachine,
      logStore,
      transport,
      clock,
      random: options.random,
      everyBytes: limits.snapshotEveryBytes,
      pacer: this.pacer,
      applied: () => this.applier.applied,
      memberList: () => this.applier.memberList,
      durable: () => this.core?.durable ?? ZXID_ZERO,
      isSynchronising: (learner, attempt) => this.core?.isSynchronising(learner, attempt) === true,
      onProgress: (peer, attempt) => this.input({ kind: 'snapshotProgress', peer, attempt }),
      onSent: (to, attempt, zxid) => this.input({ kind: 'snapshotSent', to, attempt, zxid }),
      onRoom: () => this.status.announce(),
      onFatal,
    });
    this.#receiver = new SnapshotReceiver({
      logStore,
      wanted: (from, attempt) => this.core?.awaitsSnapshot(from, attempt) === true,
      holdWrites: async () => {
        await this.snapshots.abandon();
        await this.persister.hold();
      },
      resumeWrites: () => this.persister.resume(),
      freeze: () => {
        this.#frozen = true;
      },
      onProgress: (peer, attempt) => this.input({ kind: 'snapshotProgress', peer, attempt }),
      onMemberList: () => this.#requireMemberListSupport(),
      onInstalled: (attempt, zxid, memberList) => this.#onInstalled(attempt, zxid, memberList),
      onFailed: (error) => this.#onInstallFailed(error),
    });
  }

  /** Calls `done` once `zxid` is applied here. Returns a function that cancels the wait. */
  whenApplied(zxid: Zxid, done: () => void): () => void {
    if (compareZxid(zxid, this.applier.applied) <= 0) {
      done();
      return () => undefined;
    }
    // Applying committed blocks may have been deferred because nothing was waiting for them.
    if (this.applier.isBehind) this.schedule();
    return this.#waiters.add(zxid, done);
  }

  /** Stops all turns, and finishes every pending request. */
  halt(): void {
    this.isAlive = false;
    this.applier.stop();
    this.pending.abandon();
    this.writes.refuseAll();
    this.reads.endAll('leaving');
    this.requests.endAll();
    this.status.announce();
  }

  peerEvents(): PeerEvents {
    return {
      onMessage: (from, message) => this.input({ kind: 'message', from, message }),
      onPeerUp: (peer) => this.input({ kind: 'peerUp', peer }),
      onPeerLost: (peer) => this.input({ kind: 'peerLost', peer }),
      onSnapshot: (from, attempt, zxid, chunks) => this.#receiver.receive(from, attempt, zxid, chunks),
    };
  }

  input(input: Input): void {
    this.#inputs.push(input);
    this.schedule(input.kind === 'message' && this.pending.count <= LIGHT_WRITES_MAX);
  }

  onTick(): void {
    // The application also writes to the store. An idle leader would not notice that such a write
    // has failed, and would keep leading although it cannot send a snapshot.
    const { failure } = this.#options.logStore;
    if (failure !== undefined) return this.#events.onFatal(failure);
    this.#tickDue = true;
    this.#applyDue = true;
    this.persister.retry();
    this.schedule();
  }

  /** A single voter never hurries: it needs no peer to commit, so it could starve its sockets. */
  schedule(isUrgent = false): void {
    const { core } = this;
    if (core === undefined || !this.isAlive) return;
    this.#scheduler.schedule(isUrgent && core.status.serving && core.quorums.voters.length > 1);
  }

  #turn(): void {
    this.#scheduler.onTurn();
    if (!this.isAlive || this.#frozen) return;
    const isTick = this.#tickDue;
    try {
      this.#stepAll(this.core!);
      this.#handOut(this.core!.takeReady());
      if (isTick) this.snapshots.takeIfDue();
    } catch (error) {
      this.#events.onFatal(asError(error));
    }
  }

  /**
   * Processes messages before the tick. After a stall of the event loop, heartbeats that waited in
   * the sockets are then seen before any peer is timed out.
   */
  #stepAll(core: ConsensusCore): void {
    for (const input of this.#inputs.take()) core.step(input);
    if (this.#tickDue) {
      this.#tickDue = false;
      core.step({ kind: 'tick' });
    }
    this.#proposeAll(core);
    for (let input = this.requests.next(); input !== undefined; input = this.requests.next()) core.step(input);
    const ticket = this.reads.takeTicket();
    if (ticket !== undefined) core.step({ kind: 'read', ticket });
  }

  #proposeAll(core: ConsensusCore): void {
    const timeMs = this.#options.clock.wallMs();
    if (core.beginsHistory) this.#proposeFirst(core, timeMs);
    for (const { dones, payload, bytes } of this.writes.take(this.#limits.blockBytesMax)) {
      const ticket = this.pending.add(dones, bytes);
      core.step({ kind: 'propose', ticket, count: dones.length, payload, timeMs });
    }
  }

  /**
   * Proposes `options.firstWrite` ahead of the queued writes, so that it is the first entry in the
   * log of a new cluster.
   */
  #proposeFirst(core: ConsensusCore, timeMs: number): void {
    const operation = this.#options.firstWrite?.();
    if (operation === undefined) return;
    const ticket = this.pending.add([() => undefined], operation.byteLength);
    const payload = joinOperations([operation], operation.byteLength);
    core.step({ kind: 'propose', ticket, count: 1, payload, timeMs });
  }

  #handOut(ready: Ready): void {
    if (this.core!.memberList !== undefined) this.#requireMemberListSupport();
    if (ready.status?.serving === true) this.status.servesFrom = this.core!.committed;
    for (const { to, message } of ready.send) this.#options.transport.send(to, message);
    if (ready.persist !== undefined) this.persister.add(ready.persist);
    if (ready.persist !== undefined) this.#scheduler.onBlocks(ready.persist.blocks);
    for (const { ticket, block } of ready.assigned) this.pending.assign(ticket, block);
    for (const { ticket, reason } of ready.refused) this.#refuse(ticket, reason);
    this.#apply(ready);
    // Handle a role change after this turn's commits, so that committed writes get their results
    // instead of the outcome `unknown`.
    if (ready.status !== undefined) this.#onRoleChanged();
    this.requests.settle(ready);
    for (const { ticket, zxid } of ready.reads) this.#serveRead(ticket, zxid);
    for (const request of ready.readHistory) this.#readHistory(request);
    for (const { to, attempt } of ready.sendSnapshot) this.snapshots.send(to, attempt);
    this.#receiver.check();
    if (ready.retired) this.#events.onRetired();
    this.status.announce();
  }

  /**
   * Decides when to apply committed blocks. Applying costs as much as the rest of a turn, so work
   * that other servers are waiting for goes first.
   *
   * - A leader with new blocks applies in the next turn, after the blocks have been sent to its
   *   followers.
   * - A follower applies after its pending disk write has finished, because the leader is waiting
   *   for that ack. It applies sooner if a local caller is waiting, and at the next tick at the
   *   latest.
   */
  #apply({ committed, persist, status }: Ready): void {
    if (committed !== undefined) this.applier.commitTo(committed);
    const mayWait = !this.#applyDue && this.#waiters.size === 0 && this.persister.isBusy;
    this.#applyDue = false;
    if (status !== undefined) this.applier.run();
    else if (mayWait && this.core!.status.role === 'following') return;
    else if (persist !== undefined) this.applier.runInNextTurn();
    else this.applier.run();
  }

  #release(batches: readonly PersistBatch[]): void {
    for (const { to, message } of releasedBy(batches)) this.#options.transport.send(to, message);
  }

  #serveRead(ticket: number, zxid: Zxid): void {
    this.whenApplied(zxid, () => this.reads.end(ticket, undefined));
  }

  #onRoleChanged(): void {
    if (this.core!.status.role === 'leading' && this.core!.status.serving) return;
    this.pending.abandon(this.core!.committed);
    this.snapshots.abortSending();
  }

  #refuse(ticket: number, reason: RefusalReason): void {
    if (ticket < 0) this.reads.end(ticket, reason);
    else this.pending.refuse(ticket, reason);
  }

  #readHistory({ to, attempt, after, maxBytes }: Ready['readHistory'][number]): void {
    this.#readAtAPace(after, maxBytes).then(
      (result) => this.input({ kind: 'history', to, attempt, result }),
      (error: unknown) => this.#events.onFatal(asError(error)),
    );
  }

  /**
   * Reads the log for a learner that is catching up, at the same limited rate as snapshots, so that
   * client writes are not slowed down. The limit is lifted while this server is not serving: there
   * are no writes then, and the quorum may be waiting for this learner.
   */
  async #readAtAPace(after: Zxid, maxBytes: number): Promise<LogRead> {
    const read = await this.#options.logStore.read(after, maxBytes);
    if (read.kind !== 'blocks' || this.core?.status.serving !== true) return read;
    const bytes = read.blocks.reduce((sum, block) => sum + block.payload.byteLength, 0);
    // Learners share the rate. If they timed out waiting for it, their retries would use all of it.
    await this.pacer.pay(bytes, 0, this.#timing.syncTimeoutMs / 2);
    return read;
  }

  #onPersisted(batches: readonly PersistBatch[]): void {
    if (!this.isAlive) return;
    this.#release(batches);
    const input = { kind: 'persisted', batch: batches[batches.length - 1]!.batch } as const;
    const core = this.core!;
    const { role, serving } = core.status;
    if (role === 'leading' && serving && this.#inputs.isEmpty && this.requests.isEmpty) {
      // A serving leader's own write needs a turn only if it completes a quorum.
      const { committed } = core;
      try {
        core.step(input);
      } catch (error) {
        return this.#events.onFatal(asError(error));
      }
      if (core.committed !== committed) this.schedule(this.pending.count <= LIGHT_WRITES_MAX);
      return;
    }
    this.#applyDue = true;
    this.input(input);
  }

  #onApplied(applied: Zxid): void {
    this.core?.step({ kind: 'applied', zxid: applied });
    this.#waiters.onApplied(applied);
    // Schedule a turn, because status changes such as `caughtUp` are announced only at the end of
    // one.
    if (this.status.isOutdatedByApply) this.schedule();
  }

  #onInstalled(attempt: number, zxid: Zxid, memberList: LoggedMemberList | undefined): void {
    this.#frozen = false;
    // The snapshot replaces the blocks whose results these writes are waiting for.
    this.pending.abandon();
    this.snapshots.newest = zxid;
    this.#inputs.push({ kind: 'snapshotInstalled', attempt, zxid, memberList });
    this.#turn();
  }

  /**
   * A disk failure during the installation of a snapshot is fatal. After any other error, such as a
   * corrupt snapshot, nothing was replaced and the node continues.
   */
  #onInstallFailed(error: unknown): void {
    this.#frozen = false;
    const code = typeof error === 'object' && error !== null && 'code' in error ? error.code : undefined;
    if (code === 'DISK_FAILED') this.#events.onFatal(error as Error);
    else this.schedule();
  }

  /** A server that forgot its member list at a restart would count quorums by the wrong voters. */
  #requireMemberListSupport(): void {
    if (this.#options.logStore.storesMemberLists === true) return;
    const error = new Error(
      "The cluster's members have changed, but this server's log store cannot store member lists: use one that sets storesMemberLists.",
    );
    this.#events.onFatal(error);
    throw error;
  }
}
