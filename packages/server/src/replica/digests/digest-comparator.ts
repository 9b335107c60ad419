import { compareZxid, type ServerId } from '@zkl/consensus';
import type { StatePoint, StateVerdict } from '../../peer/messages/digest-codec.ts';
import type { Membership } from '../membership.ts';
import type { Witness } from './independent-state-flag.ts';

/**
 * After this many steps (seconds), a round ends without the followers that have not answered, since
 * they lag too far to be compared.
 */
const ROUND_STEPS_MAX = 10;
/**
 * For this many steps (seconds), the leader waits for a resync to finish and does not order the
 * same server to resync again.
 */
const RESYNC_STEPS_MAX = 600;
/**
 * After this many steps (seconds), an order that had no effect is repeated: the message was lost,
 * or the server's disk was full.
 */
const REPEAT_ORDER_STEPS = 20;

/** A follower that is synchronized with the leader. */
export interface ComparedPeer {
  readonly id: ServerId;
  /** Whether the follower's log counts towards the quorum. That of a recovering member does not. */
  readonly counts: boolean;
}

/** A server's digest at one zxid. */
export interface DigestResponse {
  readonly zxid: StatePoint['zxid'];
  /** Undefined if the server has no digest for that zxid. */
  readonly digest: string | undefined;
  /** Undefined in an `answer`, which has no digest. */
  readonly isWitness?: boolean;
}

/** The result of the leader's latest comparison of state digests. */
export interface ComparisonResult {
  /** The verdict for each server whose digest was compared, the leader included. */
  readonly verdicts: ReadonlyMap<ServerId, StateVerdict>;
  /** The servers whose digest differs from that of the majority. */
  readonly differing: readonly ServerId[];
  /** The servers that diverged again soon after a resync. They get no further order. */
  readonly divergedAgain: readonly ServerId[];
  /** The digest that was found to be right, if any. */
  readonly right: StatePoint | undefined;
  /** The servers that have the right digest, and reported that they are no witnesses. */
  readonly unconfirmed: readonly ServerId[];
  /**
   * The servers with the digest that a quorum of voters has, if no voter has reported another. It
   * needs no witnesses: while a voter is lost, a copy cannot be confirmed.
   */
  readonly undisputed: readonly ServerId[];
}

/** An order for one server to resync, with the evidence: the majority's digest and who has it. */
export interface ResyncOrder {
  readonly to: ServerId;
  /**
   * False if a diverged leader must keep its data for now, and only restarts so that another server
   * leads.
   */
  readonly setAside: boolean;
  readonly point: StatePoint;
  readonly agreeing: readonly ServerId[];
}

const NOTHING: ComparisonResult = {
  verdicts: new Map(),
  differing: [],
  divergedAgain: [],
  right: undefined,
  unconfirmed: [],
  undisputed: [],
};

/**
 * Decides, on the leader, which replicas have diverged, from their digests at one zxid. The
 * leader's own digest is not enough: if the leader were the faulty one, both followers would
 * discard their data, and no quorum with data would be left.
 *
 * A resync therefore requires a majority of all voters, each with a complete log, that share one
 * digest. They form a quorum without the diverged server, and none of them is ever ordered to
 * resync. Each must be a `Witness`, or one wrong state and its copy would outvote the right one.
 *
 * Only one server resyncs at a time. A new leader does not know what its predecessor ordered, so it
 * orders nothing while another member lacks a complete log or has not reported a digest. A member
 * that is merely unreachable is waited for for at most ten minutes.
 *
 * Observers are repaired too, but their digests prove nothing, and no voter waits for them.
 */
export class DigestComparator {
  readonly #id: ServerId;
  readonly #membership: Membership;
  readonly #own: Pick<Witness, 'isWitness'>;
  /** The voters that lack a complete log or a digest, with the step at which that began. */
  #missing = new Map<ServerId, number>();
  #hasSteppedDown = false;
  readonly #answers = new Map<ServerId, DigestResponse>();
  /**
   * The servers that differed in the previous round. A server must differ twice in a row to get an
   * order.
   */
  #suspects: readonly ServerId[] = [];
  /** The servers that were ordered to resync, with the step of the order. */
  readonly #ordered = new Map<ServerId, number>();
  #awaited: ServerId | undefined;
  /**
   * Whether the awaited server has left the quorum since its order, which shows that its resync has
   * started.
   */
  #hasResyncStarted = false;
  #point: StatePoint | undefined;
  #pointStep = 0;
  #step = 0;
  #result = NOTHING;

  constructor(membership: Membership, own: Pick<Witness, 'isWitness'>) {
    this.#own = own;
    this.#id = membership.selfId;
    this.#membership = membership;
  }

  get result(): ComparisonResult {
    return this.#result;
  }

  /** The zxid and the leader's digest that the current round compares. */
  get point(): StatePoint | undefined {
    return this.#point;
  }

  /**
   * Records a follower's digest. A report is not replaced by a later `answer`, which only says
   * that the follower no longer has that digest.
   */
  onAnswer(from: ServerId, answer: DigestResponse): void {
    if (this.#point === undefined || compareZxid(answer.zxid, this.#point.zxid) !== 0) return;
    if (answer.isWitness !== undefined || this.#answers.get(from)?.isWitness === undefined)
      this.#answers.set(from, answer);
  }

  /**
   * Advances the comparison by one step. Call it once a second while this server leads. Returns an
   * order if a server must resync.
   *
   * @param nextPoint - Chooses the zxid and digest for the next round.
   */
  step(
    peers: readonly ComparedPeer[],
    nextPoint: (after: StatePoint | undefined) => StatePoint | undefined,
  ): ResyncOrder | undefined {
    this.#step += 1;
    const awaited = this.#awaited;
    if (awaited !== this.#id && !peers.some(({ id, counts }) => id === awaited && counts))
      this.#hasResyncStarted = true;
    const isOver = peers.every(({ id }) => this.#answers.has(id)) || this.#step - this.#pointStep >= ROUND_STEPS_MAX;
    if (this.#point !== undefined && !isOver) return undefined;
    const order = this.#point === undefined ? undefined : this.#compare(peers, this.#point);
    this.#point = nextPoint(this.#point);
    this.#pointStep = this.#step;
    this.#answers.clear();
    return order;
  }

  #noteMissing(peers: readonly ComparedPeer[]): void {
    const isWhole = ({ id, counts }: ComparedPeer): boolean => counts && this.#answers.get(id)?.digest !== undefined;
    const whole = new Set(peers.filter(isWhole).map(({ id }) => id));
    const missing = this.#membership.voters.filter((id) => id !== this.#id && !whole.has(id));
    this.#missing = new Map(missing.map((id) => [id, this.#missing.get(id) ?? this.#step]));
  }

  /** Whether a member other than `than` may be resyncing already, or may be about to. */
  #isAnotherResyncing(peers: readonly ComparedPeer[], than: ServerId): boolean {
    const recovering = new Set(peers.filter(({ counts }) => !counts).map(({ id }) => id));
    return [...this.#missing].some(
      ([id, since]) => id !== than && (recovering.has(id) || this.#step - since < RESYNC_STEPS_MAX),
    );
  }

  #compare(peers: readonly ComparedPeer[], point: StatePoint): ResyncOrder | undefined {
    this.#noteMissing(peers);
    const votes = new Map([[this.#id, point.digest]]);
    for (const { id, counts } of peers) {
      const digest = this.#answers.get(id)?.digest;
      if (digest !== undefined && counts) votes.set(id, digest);
    }
    const { voters } = this.#membership;
    const digests = new Set(voters.flatMap((id) => votes.get(id) ?? []));
    const having = (digest: string): ServerId[] =>
      [...votes].flatMap(([id, own]) => (own === digest ? [id] : [])).sort((a, b) => a - b);
    // If all voters have one digest, no other state is left, so copies need no witnesses.
    const isRight = (digest: string): boolean =>
      this.#membership.isQuorum((id) => votes.get(id) === digest && this.#isWitness(id) === true) ||
      voters.every((id) => votes.get(id) === digest);
    const right = [...digests].find(isRight);
    const differing = right === undefined ? [] : [...votes.keys()].filter((id) => votes.get(id) !== right);
    const verdictOf = (id: ServerId): StateVerdict => {
      if (right !== undefined) return votes.get(id) === right ? 'agrees' : 'differs';
      return digests.size === 1 ? 'unknown' : 'undecided';
    };
    const verdicts = new Map([...votes.keys()].map((id) => [id, verdictOf(id)]));
    const repeated = differing.filter((id) => this.#suspects.includes(id));
    this.#suspects = differing;
    this.#expireOrders(verdicts);
    const divergedAgain = repeated.filter(
      (id) => this.#ordered.has(id) && (this.#awaited !== id || this.#hasResyncStarted),
    );
    if (divergedAgain.some((id) => id === this.#awaited)) this.#awaited = undefined;
    const rightPoint = right === undefined ? undefined : { zxid: point.zxid, digest: right };
    const agreeing = right === undefined ? [] : having(right);
    const unconfirmed = agreeing.filter((id) => this.#isWitness(id) === false);
    const isUndisputed = digests.size === 1 && this.#membership.isQuorum((id) => votes.has(id));
    const undisputed = isUndisputed ? [...digests].flatMap(having) : [];
    this.#result = { verdicts, differing, divergedAgain, right: rightPoint, unconfirmed, undisputed };
    const order = rightPoint && this.#order(peers, repeated, { point: rightPoint, agreeing });
    // The server may be back before the next round ends, and must not get its old state's verdict.
    if (order?.setAside === true) verdicts.delete(order.to);
    return order;
  }

  #isWitness(id: ServerId): boolean | undefined {
    return id === this.#id ? this.#own.isWitness === true : this.#answers.get(id)?.isWitness;
  }

  /**
   * Chooses the next server to resync. A diverged leader goes first, because a follower would
   * otherwise copy its wrong state.
   */
  #order(
    peers: readonly ComparedPeer[],
    repeated: readonly ServerId[],
    proof: Pick<ResyncOrder, 'point' | 'agreeing'>,
  ): ResyncOrder | undefined {
    const { voters, isSettled } = this.#membership;
    // During a membership change, the server may be needed for a quorum of the next voters.
    if (!isSettled || voters.some((id) => id === this.#awaited)) return undefined;
    const open = repeated.filter((id) => !this.#ordered.has(id));
    const observer = this.#awaited === undefined ? open[0] : undefined;
    const to = open.includes(this.#id) ? this.#id : (open.find((id) => voters.includes(id)) ?? observer);
    if (to === undefined || (repeated.includes(this.#id) && to !== this.#id)) return undefined;
    if (this.#isAnotherResyncing(peers, to)) {
      if (to !== this.#id || this.#hasSteppedDown) return undefined;
      // The leader cannot discard its data yet, but it must step down to stop serving wrong
      // results.
      this.#hasSteppedDown = true;
      return { to, setAside: false, ...proof };
    }
    this.#ordered.set(to, this.#step);
    this.#awaited = to;
    this.#hasResyncStarted = false;
    return { to, setAside: true, ...proof };
  }

  /**
   * Stops waiting for a server that agrees again, and forgets old or ineffective orders so that
   * they can be repeated.
   */
  #expireOrders(verdicts: ReadonlyMap<ServerId, StateVerdict>): void {
    if (this.#awaited !== undefined && verdicts.get(this.#awaited) === 'agrees') this.#awaited = undefined;
    for (const [id, turn] of this.#ordered) {
      const hadNoEffect = this.#awaited === id && !this.#hasResyncStarted;
      if (this.#step - turn < (hadNoEffect ? REPEAT_ORDER_STEPS : RESYNC_STEPS_MAX)) continue;
      this.#ordered.delete(id);
      if (this.#awaited === id) this.#awaited = undefined;
    }
  }
}
