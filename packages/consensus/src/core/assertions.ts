/**
 * The core checks its own work, also in production. A server that is about to break a rule of ZAB
 * stops instead, before anything of that turn is sent or stored. The others then see only a crash,
 * which the protocol tolerates.
 *
 * An assertion may judge only what this server does. If it judged a peer's message, one server
 * could stop all the others. If it judged the disk, it would fail again after every restart.
 * docs/internals/invariants.md argues why each one holds, and lists some that must not be added.
 *
 * These checks run for every write, so they build no string and no closure unless one fails.
 */

import { ConsensusFault } from './assert.ts';
import type { Block } from './block.ts';
import type { PersistBatch, Ready, Role, Status } from './core-io.ts';
import { dropFirst } from './drop-first.ts';
import type { FromLeader, Message } from './messages.ts';
import {
  hasAnsweredAfter,
  hasPromised,
  hasStored,
  isNotAhead,
  isOneStep,
  isQuorum,
  type ServerState,
  type VoterSets,
} from './assertion-quorums.ts';
import type { ServerId } from './server-id.ts';
import { compareZxid, formatZxid, ZXID_ZERO, type Zxid } from './zxid.ts';

type Epochs = NonNullable<PersistBatch['hardState']>;

function isAtMost(a: Zxid, b: Zxid): boolean {
  return compareZxid(a, b) <= 0;
}

/**
 * The `on...` methods check a decision before it takes effect, or record what later checks need.
 * `checkReady` checks the output of a turn.
 *
 * @throws ConsensusFault
 */
export class Assertions {
  readonly #ctx: ServerState;
  readonly #configured: VoterSets;
  #fault: ConsensusFault | undefined;
  #role: Role = 'looking';
  #isServingLeader = false;
  /** The commit point at the end of the previous turn. */
  #committed: Zxid;
  /** The epochs on disk, and the batches with later ones that are not durable yet. */
  #stored: Epochs;
  readonly #storing: { readonly batch: number; readonly epochs: Epochs }[] = [];
  /** As a follower: whether Sync has arrived, and the commit point in the latest message. */
  #hasSync = false;
  #reported: Zxid = ZXID_ZERO;
  /** As the leader: the commit point and the newest ping at the arrival of each waiting read. */
  #readCommits: Zxid[] = [];
  #readPings: number[] = [];

  /** What `ctx` has recovered from disk is accepted as it is. */
  constructor(ctx: ServerState, configuredVoters: readonly ServerId[]) {
    this.#ctx = ctx;
    this.#configured = [[...configuredVoters]];
    this.#committed = ctx.committed;
    this.#stored = { acceptedEpoch: ctx.acceptedEpoch, currentEpoch: ctx.currentEpoch };
  }

  onRole(role: Role): void {
    this.#role = role;
    this.#isServingLeader = this.#hasSync = false;
    this.#readCommits = [];
    this.#readPings = [];
    if (role === 'leading') this.#assert(this.#ctx.standing !== 'damaged', 'a damaged server does not lead');
  }

  onPersisted(batch: number): void {
    while (this.#storing.length > 0 && this.#storing[0]!.batch <= batch) this.#stored = this.#storing.shift()!.epochs;
  }

  onLeaderMessage(message: FromLeader): void {
    if (message.kind === 'sync') this.#hasSync = true;
    this.#reported = commitPointIn(message);
  }

  /** Discovery: the leader chooses its epoch. */
  onPromise(epoch: number): void {
    if (this.#role !== 'leading') return;
    for (const { acceptedEpoch } of this.#ctx.learners.values()) {
      this.#assert(epoch > acceptedEpoch, 'a new epoch is above the promises of all learners');
    }
  }

  /** Synchronization: the leader makes its log the initial history of the epoch. */
  onAdopt(epoch: number): void {
    if (this.#role !== 'leading') return;
    const [ctx, voters] = [this.#ctx, this.#voters];
    this.#assert(this.#stored.acceptedEpoch === epoch, 'a leader adopts an epoch after its own promise is durable');
    this.#assert(isQuorum(ctx, voters, true, hasPromised, 0), 'a leader adopts an epoch that a quorum has promised');
    this.#assert(isQuorum(ctx, voters, true, isNotAhead, ctx), 'a leader has the best history of its quorum');
  }

  /** Broadcast: the leader starts to serve. */
  onEstablished(): void {
    const { acceptedEpoch, last } = this.#ctx;
    if (this.#role !== 'leading') return;
    this.#assert(this.#stored.currentEpoch === acceptedEpoch, 'a leader serves after its own epoch is durable');
    this.#assert(this.#isOnQuorum(last), 'a leader serves after a quorum has stored its history');
    this.#isServingLeader = true;
  }

  onAppend(block: Block): void {
    if (this.#role !== 'leading') return;
    const { id, currentEpoch, committed, memberLists } = this.#ctx;
    const isOwn = this.#isServingLeader && block.epoch === currentEpoch && block.leader === id;
    this.#assert(isOwn, 'a leader proposes only in the epoch that it serves');
    const ahead = block.committedEpoch - committed.epoch || block.committedCounter - committed.counter;
    this.#assert(ahead <= 0, 'a block reports only commits that have happened');
    if (block.members === undefined) return;
    this.#assert(isAtMost(memberLists.zxid, committed), 'a member list is proposed after the last one is committed');
    this.#assert(isOneStep(this.#voters, block.members.voters), 'the voters change only by joint consensus');
  }

  /** The log now ends at `end`. Before, its latest member list was at `list`. */
  onTruncated(end: Zxid, list: Zxid): void {
    if (!isAtMost(list, end)) return;
    this.#assert(isAtMost(list, this.#ctx.memberLists.zxid), 'a member list stays as long as its block', list);
  }

  onCommit(zxid: Zxid): void {
    this.#assert(isAtMost(zxid, this.#ctx.last), 'the commit point is within the log', zxid);
    if (this.#role === 'leading') {
      this.#assert(this.#isServingLeader && this.#isOnQuorum(zxid), 'a leader commits what a quorum has stored', zxid);
    } else if (this.#role === 'following') {
      const isReported = this.#hasSync && isAtMost(zxid, this.#reported);
      this.#assert(isReported, 'a follower commits what its leader reports, after Sync', zxid);
    }
  }

  /** A read, of a client or a follower, starts to wait at the leader. */
  onReadQueued(): void {
    this.#readCommits.push(this.#ctx.committed);
    this.#readPings.push(this.#ctx.lastNumber);
  }

  /** The leader serves the `count` oldest reads at `zxid`. The newest of them needs the most. */
  onReadsServed(count: number, zxid: Zxid): void {
    const committed = this.#readCommits[count - 1] ?? ZXID_ZERO;
    const ping = this.#readPings[count - 1] ?? Infinity;
    dropFirst(this.#readCommits, count);
    dropFirst(this.#readPings, count);
    const isCurrent = isAtMost(committed, zxid) && isAtMost(zxid, this.#ctx.committed);
    this.#assert(isCurrent, 'a read sees all earlier commits, and only commits', zxid);
    const isConfirmed = isQuorum(this.#ctx, this.#voters, true, hasAnsweredAfter, ping);
    this.#assert(isConfirmed, 'a read is served after a quorum has answered a later ping');
  }

  /** After a failure it always throws, because the work of the failed turn is lost. */
  checkReady({ send, persist }: Ready, { role, serving, epoch }: Status): void {
    if (this.#fault !== undefined) throw this.#fault;
    const { committed, durable, last, acceptedEpoch, currentEpoch } = this.#ctx;
    this.#assert(isAtMost(this.#committed, committed), 'the commit point never goes back', this.#committed);
    this.#assert(isAtMost(durable, last), 'the durable part is within the log');
    if (serving && role === 'leading') {
      const isLatest = this.#isServingLeader && epoch === currentEpoch && epoch === acceptedEpoch;
      this.#assert(isLatest, 'a leader serves the last epoch that it has promised');
    }
    for (const { to, message } of send) this.#checkSent(to, message);
    if (persist !== undefined) this.#checkBatch(persist);
    this.#committed = committed;
  }

  /** Checks a message that does not wait for the disk. */
  #checkSent(to: ServerId, message: Message): void {
    const { committed, durable } = this.#ctx;
    switch (message.kind) {
      case 'append':
      case 'commit':
      case 'ping':
      case 'upToDate':
        return this.#assert(
          isAtMost(message.committed, committed),
          'a message reports only commits that have happened',
        );
      case 'ack':
        return this.#assert(isAtMost(message.zxid, durable), 'a block is acknowledged after it is durable');
      case 'ackEpoch':
      case 'ackNewLeader':
        return this.#assert(false, 'an epoch is acknowledged after it is durable');
      case 'leaderInfo':
        return this.#assert(message.epoch <= this.#stored.acceptedEpoch, 'an epoch is announced after it is durable');
      case 'newLeader':
        // With epoch 0 it names an initial member. Those are known before the promise is stored.
        this.#assert(message.epoch > 0, 'initial members are named only when the epoch is chosen');
        return this.#checkAdmission(to);
      case 'notification':
      case 'followerInfo':
        return this.#assert(
          message.standing !== 'voter' || this.#ctx.standing === 'voter',
          'only a voter claims a vote',
        );
      default:
    }
  }

  #checkAdmission(to: ServerId): void {
    const { learners, committed, currentEpoch } = this.#ctx;
    const learner = learners.get(to);
    if (learner?.admission === undefined) return;
    const { admission, recoveringSince } = learner;
    const isNew = admission.epoch === currentEpoch && !isAtMost(admission, recoveringSince);
    this.#assert(isNew && isAtMost(admission, committed), 'a recovering member is admitted after a new commit');
  }

  #checkBatch({ batch, truncateTo, hardState, release }: PersistBatch): void {
    if (truncateTo !== undefined) {
      const { memberLists, last } = this.#ctx;
      this.#assert(isAtMost(this.#committed, truncateTo), 'no committed block is truncated', truncateTo);
      this.#assert(isAtMost(memberLists.zxid, last), 'a member list is truncated with its block');
    }
    for (const { message } of release) this.#checkReleased(message, hardState);
    if (hardState === undefined) return;
    const { acceptedEpoch, currentEpoch } = this.#written;
    const isOnward = hardState.acceptedEpoch >= acceptedEpoch && hardState.currentEpoch >= currentEpoch;
    this.#assert(isOnward, 'the stored epochs never go back');
    this.#storing.push({ batch, epochs: hardState });
  }

  /** Checks a message that is sent once its batch, with these epochs, is durable. */
  #checkReleased(message: Message, epochs: Epochs | undefined): void {
    const { last, acceptedEpoch, currentEpoch } = this.#ctx;
    if (message.kind === 'ack' || message.kind === 'ackNewLeader') {
      this.#assert(isAtMost(message.zxid, last), 'an acknowledged block is in the log', message.zxid);
    } else if (message.kind === 'ackEpoch') {
      this.#assert(message.epoch >= acceptedEpoch, 'a server follows no epoch below its promise');
      const isFirst = epochs?.acceptedEpoch === message.epoch && this.#written.acceptedEpoch < message.epoch;
      this.#assert(isFirst || !message.counts, 'a promise counts only when it is first stored');
    } else if (message.kind === 'newLeader' && message.epoch === 0) {
      this.#assert(currentEpoch === 0 && last.epoch === 0, 'only a leader without a history names initial members');
    }
  }

  /** The epochs that the disk holds once all earlier batches are durable. */
  get #written(): Epochs {
    return this.#storing.at(-1)?.epochs ?? this.#stored;
  }

  get #voters(): VoterSets {
    return this.#ctx.memberLists.latest?.list.voters ?? this.#configured;
  }

  #isOnQuorum(zxid: Zxid): boolean {
    return isQuorum(this.#ctx, this.#voters, isAtMost(zxid, this.#ctx.durable), hasStored, zxid);
  }

  #assert(holds: boolean, rule: string, zxid?: Zxid): void {
    if (!holds) this.#fail(rule, zxid);
  }

  #fail(rule: string, zxid: Zxid | undefined): void {
    const at = zxid === undefined ? '' : `at ${formatZxid(zxid)}, `;
    this.#fault ??= new ConsensusFault(
      `consensus assertion failed (${rule}): ${at}${this.#describeState()}. This is a bug in zkl: please report it ` +
        'with this message. The server stopped before it sent or stored the result, so it is safe to restart it',
    );
    throw this.#fault;
  }

  /** Ids, epochs and zxids only: the text goes into logs and bug reports. */
  #describeState(): string {
    const { id, standing, acceptedEpoch, currentEpoch, last, durable, committed, learners } = this.#ctx;
    return [
      `server ${id} (${standing}, ${this.#role})`,
      `acceptedEpoch ${acceptedEpoch} (stored ${this.#stored.acceptedEpoch})`,
      `currentEpoch ${currentEpoch} (stored ${this.#stored.currentEpoch})`,
      `log ${formatZxid(last)}, durable ${formatZxid(durable)}, committed ${formatZxid(committed)}`,
      `voters ${JSON.stringify(this.#voters)}`,
      ...[...learners.values()].map(
        (peer) =>
          `learner ${peer.id} (${peer.recovering ? 'recovering' : peer.standing}, ` +
          `${peer.synced ? 'synced' : peer.stage}, durable ${formatZxid(peer.durable)})`,
      ),
    ].join(', ');
  }
}

function commitPointIn(message: FromLeader): Zxid {
  const { kind } = message;
  return kind === 'append' || kind === 'commit' || kind === 'ping' || kind === 'upToDate'
    ? message.committed
    : ZXID_ZERO;
}
