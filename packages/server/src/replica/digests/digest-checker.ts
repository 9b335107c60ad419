import { compareZxid, formatZxid, type NodeStatus, type ServerId, type Zxid } from '@zkl/consensus';
import type { Membership } from '../membership.js';
import type { ResyncOptions } from '../resync.js';
import type { Logger } from '../../base/logger.js';
import type { StateVerdict, DigestMessage } from '../../peer/digest-codec.js';
import type { DigestRing } from './digest-ring.js';
import { DigestComparator, type ResyncOrder, type ComparisonResult } from './digest-comparator.js';

/** States are compared with every so many pings. */
const PINGS_A_TURN = 2;
/**
 * Who is about to begin anew says nothing for so long. It is still here afterwards if its disk had
 * no room for that.
 */
const SILENT_PINGS = 40;

/** What was said last of this server's state. It outlives a run of its parts, so that who begins anew knows when all is well again. */
export interface StateMemory {
  verdict: StateVerdict;
}

/** What comparing states needs of the server. */
export interface DigestCheckerDependencies {
  readonly membership: Membership;
  readonly ring: DigestRing;
  readonly memory: StateMemory;
  readonly logger: Logger;
  readonly status: () => NodeStatus;
  /** Whether this server understands what is told. */
  readonly understands: (peer: ServerId) => boolean;
  readonly send: (to: ServerId, message: DigestMessage) => void;
  /** The leader's log is durable up to here. */
  readonly onDurable: (leader: ServerId, epoch: number, durable: Zxid) => void;
  /** The leader of this epoch has found that this server's state is wrong; undefined: that it is not. */
  readonly onDiverged: (epoch: number | undefined) => void;
  readonly resync: (options: ResyncOptions) => void;
}

/** Compares this server's state with those of the others, all the time: asks for it while it leads, and answers while it follows. */
export class DigestChecker {
  readonly #parts: DigestCheckerDependencies;
  #pings = 0;
  #silentUntil = 0;
  #judge: DigestComparator | undefined;
  #judgedEpoch = 0;
  #told: ComparisonResult | undefined;
  /** What this server said last of its state. The ring may have forgotten it when the leader comes back to it. */
  #answer: { readonly zxid: Zxid; readonly digest: string | undefined } | undefined;

  constructor(dependencies: DigestCheckerDependencies) {
    this.#parts = dependencies;
  }

  /** To be called whenever the peers are pinged. */
  onPing(): void {
    this.#pings += 1;
    if (this.#pings % PINGS_A_TURN !== 0 || this.#isSilent) return;
    const status = this.#parts.status();
    if (status.role !== 'leading' || !status.caughtUp) this.#judge = undefined;
    else this.#turn(status);
  }

  /**
   * Else another leader would take this server for one that keeps its data, and might tell the next
   * one.
   */
  get #isSilent(): boolean {
    return this.#pings < this.#silentUntil;
  }

  onMessage(from: ServerId, message: DigestMessage): void {
    if (message.kind === 'answer') {
      this.#judge?.onAnswer(from, message);
      return;
    }
    const { role, leader, epoch } = this.#parts.status();
    // One that leads no more has nothing to say.
    if (role !== 'following' || leader !== from || epoch !== message.epoch) return;
    if (message.kind === 'mark') this.#onMark(from, message);
    else this.#onOrder(from, message);
  }

  #turn({ epoch, durable, peers }: NodeStatus): void {
    const { membership, ring, send, understands } = this.#parts;
    if (this.#judge === undefined || this.#judgedEpoch !== epoch) this.#judge = new DigestComparator(membership);
    this.#judgedEpoch = epoch;
    const judge = this.#judge;
    const synced = peers.filter((peer) => peer.synced).map((peer) => ({ ...peer, answers: understands(peer.id) }));
    const asked = synced.filter(({ answers }) => answers);
    const order = judge.turn(synced, (after) => ring.toCompare(after?.zxid));
    this.#report(judge.judgement);
    if (order?.to === membership.selfId) this.#resync(order);
    else if (order !== undefined) {
      const { to, point: at, agreeing } = order;
      send(to, { kind: 'resync', epoch, point: at, agreeing });
    }
    const { point } = judge;
    if (point === undefined) return;
    for (const peer of asked) {
      const verdict = judge.judgement.verdicts.get(peer.id) ?? 'unknown';
      send(peer.id, { kind: 'mark', epoch, point, durable, verdict });
    }
  }

  #onMark(from: ServerId, { epoch, point, durable, verdict }: Extract<DigestMessage, { kind: 'mark' }>): void {
    const { ring, onDurable, onDiverged, send } = this.#parts;
    onDurable(from, epoch, durable);
    this.#learn(verdict);
    if (verdict !== 'unknown') onDiverged(verdict === 'differs' ? epoch : undefined);
    const { zxid } = point;
    ring.whenAt(zxid, (digest) => {
      if (this.#isSilent) return;
      this.#answer = { zxid, digest };
      send(from, { kind: 'answer', zxid, digest });
    });
  }

  /** It is believed only with a proof: more than half of the members, without this one, have a state that this one has not. */
  #onOrder(from: ServerId, { point, agreeing }: Extract<DigestMessage, { kind: 'resync' }>): void {
    const { membership, logger } = this.#parts;
    const isQuorum = membership.isQuorum((id) => id !== membership.selfId && agreeing.includes(id));
    const isKnown = this.#answer !== undefined && compareZxid(this.#answer.zxid, point.zxid) === 0;
    const own = isKnown ? this.#answer?.digest : undefined;
    if (isQuorum && own !== undefined && own !== point.digest) {
      this.#resync({ setAside: true, point, agreeing });
      return;
    }
    const at = formatZxid(point.zxid);
    logger.warn({ event: 'anew_refused', leader: from, zxid: at }, `does not begin anew: no proof for ${at}`);
  }

  #resync({ point, agreeing, setAside }: Omit<ResyncOrder, 'to'>): void {
    const { memory, resync } = this.#parts;
    memory.verdict = 'differs';
    this.#silentUntil = this.#pings + SILENT_PINGS;
    const reason = `its state at ${formatZxid(point.zxid)} was not that of servers ${agreeing.join(', ')}`;
    resync({ reason, setAside, damage: setAside ? `all data were set aside: ${reason}` : undefined });
  }

  #learn(verdict: StateVerdict): void {
    const { memory, logger } = this.#parts;
    if (verdict === 'unknown' || verdict === memory.verdict) return;
    const before = memory.verdict;
    memory.verdict = verdict;
    if (verdict === 'differs') {
      logger.error(
        { event: 'state_diverged' },
        'has another state than most servers: it serves nobody, and begins anew when it is told to',
      );
    } else if (verdict === 'undecided') {
      logger.error(
        { event: 'states_differ' },
        'servers have different states, and none of these has a majority: all go on; compare them with zkl status',
      );
    } else if (before !== 'unknown') {
      logger.info({ event: 'state_agrees' }, 'has the same state as most servers again');
    }
  }

  /** What a leader says of the others, when that changes. */
  #report(judgement: ComparisonResult): void {
    const { membership, logger } = this.#parts;
    const id = membership.selfId;
    const before = this.#told;
    if (judgement === before) return;
    this.#told = judgement;
    this.#learn(judgement.verdicts.get(id) ?? 'unknown');
    const newIn = (now: readonly ServerId[], then: readonly ServerId[] = []): readonly ServerId[] =>
      now.filter((other) => other !== id && !then.includes(other));
    for (const peer of newIn(judgement.differing, before?.differing)) {
      logger.error({ event: 'peer_state_diverged', peer }, `server ${peer} has another state than most servers`);
    }
    for (const peer of newIn(judgement.hopeless, before?.hopeless)) {
      logger.error(
        { event: 'peer_state_diverged_again', peer },
        `server ${peer} began anew, and soon had another state again: look at its memory and its disk, and stop it until then`,
      );
    }
  }
}

/** Whether somebody has to look at a server's state. */
export function isTroubled({ verdict }: StateMemory): boolean {
  return verdict === 'differs' || verdict === 'undecided';
}
