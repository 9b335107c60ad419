/**
 * A server with a full, hung or very slow disk still answers pings, so its peers cannot tell that
 * it has failed. It has to find that out itself. A fixed timeout would make all servers withdraw
 * when all disks are slow, so it compares its disk with those of the others: a block that is
 * committed, but not durable here, proves that a quorum can write without this server.
 */

import { weightOfAll } from './block.ts';
import type { PersistBatch } from './core-io.ts';
import { dropFirst } from './drop-first.ts';
import { stallTicksOf, type Ticks } from './tick-timeouts.ts';
import { compareZxid, ZXID_ZERO, type Zxid } from './zxid.ts';

/**
 * How many times longer than a commit a write may take. Equal disks differ too: their writes start
 * at different moments, and a write that opens a log segment needs several syncs.
 */
const COMMITS_PER_WRITE_MAX = 6;
/** The log store writes two copies of the hard state, one after the other. */
const SYNCS_PER_HARD_STATE = 2;
/** An idle server forgets a slow write after this many synchronization timeouts. */
const SAMPLE_TIMEOUTS = 5;

/** The clock and the log positions of a server. */
export interface LogProgress {
  readonly now: number;
  readonly ticks: Ticks;
  readonly last: Zxid;
  readonly durable: Zxid;
  readonly committed: Zxid;
}

/** Measures this server's disk writes, and decides whether its disk has failed. */
export class DiskHealth {
  readonly #log: LogProgress;
  /** The writes that are not durable yet, oldest first. */
  readonly #writes: { readonly batch: number; readonly at: number; readonly syncs: number; readonly bytes: number }[] =
    [];
  #unwrittenBytes = 0;
  /** The end of the log at each tick at which it had grown, until that zxid is committed. */
  #uncommitted: { readonly zxid: Zxid; readonly at: number }[] = [];
  #committed: Zxid = ZXID_ZERO;
  #syncTicks = 0;
  /** How long a quorum has recently needed to store a block. */
  #commitTicks = 0;
  /** For how long a committed block has been waiting for this disk without any write finishing. */
  #lateTicks = 0;
  #writtenAt = 0;
  #isFailed = false;

  constructor(log: LogProgress) {
    this.#log = log;
  }

  /** Whether this server cannot write its log, although a quorum could when it last served. */
  get isFailed(): boolean {
    return this.#isFailed;
  }

  /** Whether a write has been pending for longer than a healthy disk stalls. */
  get isOverdue(): boolean {
    return this.#pendingTicks >= stallTicksOf(this.#log.ticks);
  }

  get unwrittenBytes(): number {
    return this.#unwrittenBytes;
  }

  get isWriting(): boolean {
    return this.#writes.length > 0;
  }

  /** Whether a write has been pending for an election timeout. Other disks may be as slow. */
  get isStalled(): boolean {
    return this.#pendingTicks >= this.#log.ticks.election;
  }

  /** How long a sync took in the latest write. */
  get syncTicks(): number {
    return this.#syncTicks;
  }

  /** How long this server may stay behind the quorum. */
  get allowanceTicks(): number {
    return this.#allowanceFor(Math.max(this.#commitTicks, this.#uncommittedTicks));
  }

  /** How long a quorum of disks like this one may take to commit a block. */
  get commitTicksMax(): number {
    return this.#allowanceFor(this.#syncTicks);
  }

  /** Whether a block has been waiting for a quorum for an election timeout. */
  get isQuorumStalled(): boolean {
    return this.#uncommittedTicks >= this.#log.ticks.election;
  }

  /** Whether to write something, because an idle server would not notice that its disk is back. */
  get needsProbe(): boolean {
    return this.#isFailed && !this.isWriting && this.#log.now - this.#writtenAt >= this.#log.ticks.election;
  }

  onWrite({ batch, blocks, truncateTo, hardState }: PersistBatch): void {
    const syncs = (blocks.length > 0 || truncateTo ? 1 : 0) + (hardState ? SYNCS_PER_HARD_STATE : 0);
    const bytes = weightOfAll(blocks);
    this.#unwrittenBytes += bytes;
    this.#writes.push({ batch, at: this.#log.now, syncs, bytes });
  }

  onPersisted(batch: number): void {
    let done = 0;
    while (done < this.#writes.length && this.#writes[done]!.batch <= batch) {
      const { at, syncs, bytes } = this.#writes[done++]!;
      this.#unwrittenBytes -= bytes;
      // A batch that only releases messages can wait for the disk, but does not measure it.
      if (syncs === 0) continue;
      const { now } = this.#log;
      // Batches that finish in the same tick count as one write, which began with the first.
      if (now > this.#writtenAt) this.#syncTicks = (now - Math.max(at, this.#writtenAt)) / syncs;
      this.#writtenAt = now;
      this.#lateTicks = 0;
    }
    dropFirst(this.#writes, done);
  }

  /** Starts the comparison with a new quorum. A failed server is elected only if it is needed. */
  onServing(isLeader: boolean): void {
    if (isLeader) this.#isFailed = false;
    // Until a commit shows otherwise, assume that the other disks are like this one.
    if (!this.#isFailed) this.#expectCommitsIn(this.#syncTicks);
    this.#uncommitted = [];
    this.#lateTicks = 0;
  }

  /** Compares this disk with the quorum. Only a serving server sees the commits of a quorum. */
  onServingTick(): void {
    this.#measureCommits();
    const { now, ticks, durable, committed } = this.#log;
    if (!this.isWriting && !this.#isFailed && now - this.#writtenAt > SAMPLE_TIMEOUTS * ticks.sync) this.#syncTicks = 0;
    this.#lateTicks = compareZxid(durable, committed) < 0 ? this.#lateTicks + 1 : 0;
    // If no quorum can write either, clients have no better server. This one can serve reads: it
    // has an uncommitted block, and therefore all committed ones.
    if (this.#uncommittedTicks >= this.#allowanceFor(this.#commitTicks)) this.#isFailed = false;
    else if (this.#lateTicks >= this.allowanceTicks || this.#fallsBehind) this.#isFailed = true;
    // The lower threshold keeps a disk near the limit from failing and returning with each write.
    else if (Math.max(this.#syncTicks, this.#pendingTicks) <= this.allowanceTicks / 2) this.#isFailed = false;
  }

  /** Whether writes finish, but so much more slowly than on the quorum that they pile up. */
  get #fallsBehind(): boolean {
    const quorumTicks = Math.max(1, this.#commitTicks, this.#uncommittedTicks);
    return this.#pendingTicks >= 2 * this.allowanceTicks && this.#lateTicks > (COMMITS_PER_WRITE_MAX / 2) * quorumTicks;
  }

  #measureCommits(): void {
    const { now, last, committed } = this.#log;
    if (compareZxid(committed, this.#committed) > 0) {
      this.#committed = committed;
      // The estimate falls gradually, because after a pause a block and its commit arrive together.
      this.#expectCommitsIn(Math.max(this.#uncommittedTicks, this.#commitTicks / 2));
      this.#uncommitted = this.#uncommitted.filter(({ zxid }) => compareZxid(zxid, committed) > 0);
    }
    const measured = this.#uncommitted.at(-1)?.zxid ?? committed;
    if (compareZxid(last, measured) > 0) this.#uncommitted.push({ zxid: last, at: now });
  }

  /** Without a limit, a long outage of all disks would excuse the one that does not recover. */
  #expectCommitsIn(ticks: number): void {
    this.#commitTicks = Math.min(ticks, this.#log.ticks.sync);
  }

  #allowanceFor(commitTicks: number): number {
    return Math.max(stallTicksOf(this.#log.ticks), COMMITS_PER_WRITE_MAX * commitTicks);
  }

  get #pendingTicks(): number {
    return this.#log.now - (this.#writes[0]?.at ?? this.#log.now);
  }

  get #uncommittedTicks(): number {
    return this.#log.now - (this.#uncommitted[0]?.at ?? this.#log.now);
  }
}
