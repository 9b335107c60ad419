import { compareZxid, formatZxid, type NodeStatus, type ServerId, type Zxid } from '@zkl/consensus';
import type { Membership } from '../membership.ts';
import type { ResyncOptions } from '../resync.ts';
import type { Logger } from '../../base/logging/logger.ts';
import type { StatePoint, StateVerdict, DigestMessage } from '../../peer/messages/digest-codec.ts';
import type { DigestRing } from './digest-ring.ts';
import { DigestComparator, type ResyncOrder, type ComparisonResult } from './digest-comparator.ts';
import type { Witness } from './independent-state-flag.ts';

/** The leader runs one comparison step for this many peer pings, which is once a second. */
const PINGS_PER_STEP = 2;
/**
 * A server that is about to resync sends no digests for this many pings. It resumes afterwards in
 * case the resync could not start because the disk was full.
 */
const SILENT_PINGS = 40;

/**
 * The last verdict on this server's state. It survives a resync, so that the server can log when it
 * agrees with the majority again.
 */
export interface StateMemory {
  verdict: StateVerdict;
}

/** What `DigestChecker` needs from the rest of the server. */
export interface DigestCheckerDependencies {
  readonly membership: Membership;
  readonly ring: DigestRing;
  readonly witness: Pick<Witness, 'isWitness' | 'confirm' | 'revoke'>;
  readonly memory: StateMemory;
  readonly logger: Logger;
  readonly status: () => NodeStatus;
  readonly send: (to: ServerId, message: DigestMessage) => void;
  /** Sends the leader a digest, and whether the state is a witness. */
  readonly sendReport: (to: ServerId, point: StatePoint, isWitness: boolean) => void;
  /** Notifies a follower that this digest is right. */
  readonly sendConfirmed: (to: ServerId, point: StatePoint) => void;
  /** Reports the zxid up to which the leader's log is durable. Digest messages carry it as well. */
  readonly onDurable: (leader: ServerId, epoch: number, durable: Zxid) => void;
  /**
   * Called with the epoch whose leader found this server's state to have diverged, or with
   * undefined if it agrees.
   */
  readonly onDiverged: (epoch: number | undefined) => void;
  readonly resync: (options: ResyncOptions) => void;
}

/**
 * Detects replicas that have diverged, for example through faulty memory or a bug in the state
 * machine, which consensus cannot notice. The leader regularly asks its followers for their state
 * digest at a given zxid, and orders a server that differs from the majority to resync. This class
 * handles the messages of both roles; `DigestComparator` makes the leader's decisions.
 */
export class DigestChecker {
  readonly #dependencies: DigestCheckerDependencies;
  #pings = 0;
  #silentUntil = 0;
  #comparator: DigestComparator | undefined;
  #comparedEpoch = 0;
  #logged: ComparisonResult | undefined;
  /**
   * The last digest that this server reported. It is kept because the ring may have dropped it by
   * the time the leader's resync order or confirmation refers to it.
   */
  #answer: { readonly zxid: Zxid; readonly digest: string | undefined } | undefined;

  constructor(dependencies: DigestCheckerDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * The servers that had the voters' digest in this leader's last comparison. None while voters
   * disagree, because a change of voters could then give the wrong state a majority.
   */
  get agreeing(): readonly ServerId[] {
    return this.#comparator?.result.undisputed ?? [];
  }

  /** Called on each peer ping interval. It drives the comparison while this server leads. */
  onPing(): void {
    this.#pings += 1;
    if (this.#pings % PINGS_PER_STEP !== 0 || this.#isSilent) return;
    const status = this.#dependencies.status();
    if (status.role !== 'leading' || !status.caughtUp) this.#comparator = undefined;
    else this.#step(status);
  }

  /**
   * True while a resync is pending. If this server kept reporting digests, a new leader could count
   * on its data and order a second server to resync at the same time.
   */
  get #isSilent(): boolean {
    return this.#pings < this.#silentUntil;
  }

  onMessage(from: ServerId, message: DigestMessage): void {
    if (message.kind === 'answer') {
      this.#comparator?.onAnswer(from, message);
      return;
    }
    const { role, leader, epoch } = this.#dependencies.status();
    // Ignore messages that are not from the current leader and epoch.
    if (role !== 'following' || leader !== from || epoch !== message.epoch) return;
    if (message.kind === 'mark') this.#onMark(from, message);
    else this.#onOrder(from, message);
  }

  /** Called on the leader with a follower's digest. */
  onReport(from: ServerId, point: StatePoint, isWitness: boolean): void {
    this.#comparator?.onAnswer(from, { ...point, isWitness });
  }

  /** Called on a follower when the leader has found a digest to be right. */
  onConfirmed(from: ServerId, { zxid, digest }: StatePoint): void {
    const { status, witness } = this.#dependencies;
    if (status().leader === from && this.#answerAt(zxid) === digest) witness.confirm();
  }

  /** Must resolve before a snapshot is received. */
  beforeSnapshot(): Promise<void> {
    this.beforeRestore();
    return this.#dependencies.witness.revoke();
  }

  /** Forgets the reported digest, so that a confirmation of the old state is ignored. */
  beforeRestore(): void {
    this.#answer = undefined;
  }

  #answerAt(zxid: Zxid): string | undefined {
    return this.#answer !== undefined && compareZxid(this.#answer.zxid, zxid) === 0 ? this.#answer.digest : undefined;
  }

  #step({ epoch, durable, peers }: NodeStatus): void {
    const { membership, ring, witness, send } = this.#dependencies;
    if (this.#comparator === undefined || this.#comparedEpoch !== epoch)
      this.#comparator = new DigestComparator(membership, witness);
    this.#comparedEpoch = epoch;
    const comparator = this.#comparator;
    const synced = peers.filter((peer) => peer.synced && membership.members.has(peer.id));
    const before = comparator.result;
    const order = comparator.step(synced, (after) => ring.toCompare(after?.zxid));
    if (comparator.result !== before) this.#confirm(comparator.result);
    this.#report(comparator.result);
    if (order?.to === membership.selfId) this.#resync(order);
    else if (order !== undefined) {
      const { to, point: at, agreeing } = order;
      send(to, { kind: 'resync', epoch, point: at, agreeing });
    }
    const { point } = comparator;
    if (point === undefined) return;
    for (const peer of synced) {
      const verdict = comparator.result.verdicts.get(peer.id) ?? 'unknown';
      send(peer.id, { kind: 'mark', epoch, point, durable, verdict });
    }
  }

  #confirm({ right, unconfirmed }: ComparisonResult): void {
    const { membership, witness, sendConfirmed } = this.#dependencies;
    if (right === undefined) return;
    for (const id of unconfirmed) {
      if (id === membership.selfId) witness.confirm();
      else sendConfirmed(id, right);
    }
  }

  #onMark(from: ServerId, { epoch, point, durable, verdict }: Extract<DigestMessage, { kind: 'mark' }>): void {
    const { ring, witness, onDurable, onDiverged, send, sendReport } = this.#dependencies;
    onDurable(from, epoch, durable);
    this.#setVerdict(verdict);
    if (verdict !== 'unknown') onDiverged(verdict === 'differs' ? epoch : undefined);
    const { zxid } = point;
    ring.whenAt(zxid, (digest) => {
      if (this.#isSilent) return;
      this.#answer = { zxid, digest };
      if (digest === undefined) send(from, { kind: 'answer', zxid, digest });
      else sendReport(from, { zxid, digest }, witness.isWitness === true);
    });
  }

  /**
   * Obeys a resync order only with proof: a quorum of other members has a digest that differs from
   * the one this server reported.
   */
  #onOrder(from: ServerId, { point, agreeing }: Extract<DigestMessage, { kind: 'resync' }>): void {
    const { membership, logger } = this.#dependencies;
    const isQuorum = membership.isQuorum((id) => id !== membership.selfId && agreeing.includes(id));
    const own = this.#answerAt(point.zxid);
    if (isQuorum && own !== undefined && own !== point.digest) {
      this.#resync({ setAside: true, point, agreeing });
      return;
    }
    const at = formatZxid(point.zxid);
    logger.warn(
      { event: 'anew_refused', leader: from, zxid: at },
      `ignoring the leader's order to resync: it does not prove that a majority had a different state at zxid ${at}. This server keeps its data: compare the digests in "zkl status", and report a bug if this repeats`,
    );
  }

  #resync({ point, agreeing, setAside }: Omit<ResyncOrder, 'to'>): void {
    const { memory, resync } = this.#dependencies;
    memory.verdict = 'differs';
    this.#silentUntil = this.#pings + SILENT_PINGS;
    const reason = `this server's state at zxid ${formatZxid(point.zxid)} differed from that of servers ${agreeing.join(', ')}`;
    resync({ reason, setAside, damage: setAside ? `all data was moved aside: ${reason}` : undefined });
  }

  #setVerdict(verdict: StateVerdict): void {
    const { memory, logger } = this.#dependencies;
    if (verdict === 'unknown' || verdict === memory.verdict) return;
    const before = memory.verdict;
    memory.verdict = verdict;
    if (verdict === 'differs') {
      logger.error(
        { event: 'state_diverged' },
        "this server's state has diverged from the majority: it rejects clients, and will resync when the leader orders it. Test its memory and disk",
      );
    } else if (verdict === 'undecided') {
      logger.error(
        { event: 'states_differ' },
        'the servers have diverged and no state has a majority, not counting states that were copied from another server. All of them keep serving: bring back any absent server with its data, compare the digests with zkl status, and see the troubleshooting guide',
      );
    } else if (before !== 'unknown') {
      logger.info({ event: 'state_agrees' }, "this server's state matches the majority again");
    }
  }

  /** Logs, on the leader, the followers that have newly diverged. */
  #report(result: ComparisonResult): void {
    const { membership, logger } = this.#dependencies;
    const id = membership.selfId;
    const before = this.#logged;
    if (result === before) return;
    this.#logged = result;
    this.#setVerdict(result.verdicts.get(id) ?? 'unknown');
    const newIn = (now: readonly ServerId[], then: readonly ServerId[] = []): readonly ServerId[] =>
      now.filter((other) => other !== id && !then.includes(other));
    for (const peer of newIn(result.differing, before?.differing)) {
      logger.error(
        { event: 'peer_state_diverged', peer },
        `server ${peer}'s state has diverged from the majority: test its memory and disk`,
      );
    }
    for (const peer of newIn(result.divergedAgain, before?.divergedAgain)) {
      logger.error(
        { event: 'peer_state_diverged_again', peer },
        `server ${peer} diverged again soon after a resync: stop it, and check its memory and disk`,
      );
    }
  }
}

/** Whether a server's state has diverged, or may have, so that an operator should look at it. */
export function mayHaveDiverged({ verdict }: StateMemory): boolean {
  return verdict === 'differs' || verdict === 'undecided';
}
