import { compareZxid, type ServerId } from '@zkl/consensus';
import type { StatePoint, StateVerdict } from '../../peer/digest-codec.js';
import type { Membership } from '../membership.js';

/** Turns after which a place is given up that not all have answered: who is so far behind has no vote. */
const ROUND_TURNS_MAX = 10;
/** Turns for which a server that began anew is waited for, and is not told again. */
const PATIENCE_TURNS = 600;
/** Turns after which one that was told, and goes on as before, is told again: it did not hear it, or had no room. */
const AGAIN_TURNS = 20;

/** A server that follows, and is synchronised. */
export interface ComparedPeer {
  readonly id: ServerId;
  /** Whether it can be asked for its state. Release 0.1 cannot, and never begins anew. */
  readonly answers: boolean;
  /** Whether its log counts for the quorum: that of one which is being brought up does not. */
  readonly counts: boolean;
}

/** What a leader has found out about the states of its cluster. */
export interface ComparisonResult {
  /** Of each server that was asked, this one included. */
  readonly verdicts: ReadonlyMap<ServerId, StateVerdict>;
  /** Those whose state is another one than that of most members. */
  readonly differing: readonly ServerId[];
  /** Those that differed again soon after they had begun anew: they are left as they are. */
  readonly hopeless: readonly ServerId[];
}

/** Who is to begin anew, and the proof. */
export interface ResyncOrder {
  readonly to: ServerId;
  /** False: this leader keeps its data for now, and only lets another one lead. */
  readonly setAside: boolean;
  readonly point: StatePoint;
  readonly agreeing: readonly ServerId[];
}

const NOTHING: ComparisonResult = { verdicts: new Map(), differing: [], hopeless: [] };

/**
 * Decides for a leader whose state is wrong, from what all say of theirs at one place. Nobody is told
 * to begin anew on the word of the leader alone:
 *
 * 1. The leader's state is wrong. 2. Both of its followers differ from it, and begin anew. 3. It was
 * the only one left with data, and two that count for nothing are no quorum: nobody ever serves again.
 *
 * So it takes more than half of all members, each with a whole log, that have the same state. They are
 * a quorum without the one that differs, and none of them is ever told.
 *
 * One begins at a time, whoever leads. A leader does not know whom the one before it has told: so
 * it tells nobody while another member is not seen with a whole log and a state of its own. That
 * one may be about to begin, or be brought up; who is only away is waited for no longer than ten
 * minutes.
 */
export class DigestComparator {
  readonly #id: ServerId;
  readonly #membership: Membership;
  /** Who is not seen with all that a member has, and since which turn. */
  readonly #missing = new Map<ServerId, number>();
  #hasStoodDown = false;
  readonly #answers = new Map<ServerId, string | undefined>();
  /** Who differed in the round before. */
  #suspects: readonly ServerId[] = [];
  /** Who was told, and in which turn. */
  readonly #told = new Map<ServerId, number>();
  #awaited: ServerId | undefined;
  /** Whether that one has left since. */
  #hasBegun = false;
  /**
   * Who was brought up while states differed and none had a majority. It may have the leader's own
   * state, right or wrong: as a second word for it, it would have the others begin anew.
   */
  readonly #broughtUp = new Set<ServerId>();
  #point: StatePoint | undefined;
  #pointTurn = 0;
  #turn = 0;
  #judgement = NOTHING;

  constructor(membership: Membership) {
    this.#id = membership.selfId;
    this.#membership = membership;
  }

  get judgement(): ComparisonResult {
    return this.#judgement;
  }

  /** What the others are asked about now. */
  get point(): StatePoint | undefined {
    return this.#point;
  }

  /** A server's state at this place; undefined when it does not know it. */
  onAnswer(from: ServerId, { zxid, digest }: { zxid: StatePoint['zxid']; digest: string | undefined }): void {
    if (this.#point !== undefined && compareZxid(zxid, this.#point.zxid) === 0) this.#answers.set(from, digest);
  }

  /**
   * To be called once a second while this server leads. `nextPoint` tells what others are best asked
   * about next. Returns who is to begin anew, if anybody is.
   */
  turn(
    peers: readonly ComparedPeer[],
    nextPoint: (after: StatePoint | undefined) => StatePoint | undefined,
  ): ResyncOrder | undefined {
    this.#turn += 1;
    for (const { id, counts } of peers) if (!counts && this.#isUndecided) this.#broughtUp.add(id);
    const awaited = this.#awaited;
    if (awaited !== this.#id && !peers.some(({ id, counts }) => id === awaited && counts)) this.#hasBegun = true;
    const isOver =
      peers.every(({ id, answers }) => !answers || this.#answers.has(id)) ||
      this.#turn - this.#pointTurn >= ROUND_TURNS_MAX;
    if (this.#point !== undefined && !isOver) return undefined;
    const order = this.#point === undefined ? undefined : this.#judge(peers, this.#point);
    this.#point = nextPoint(this.#point);
    this.#pointTurn = this.#turn;
    this.#answers.clear();
    return order;
  }

  get #isUndecided(): boolean {
    return this.#judgement.verdicts.get(this.#id) === 'undecided';
  }

  #noteMissing(peers: readonly ComparedPeer[]): void {
    const isWhole = ({ id, counts, answers }: ComparedPeer): boolean =>
      counts && (!answers || this.#answers.get(id) !== undefined);
    const whole = new Set(peers.filter(isWhole).map(({ id }) => id));
    for (const id of this.#membership.ids) {
      if (id === this.#id || whole.has(id)) this.#missing.delete(id);
      else if (!this.#missing.has(id)) this.#missing.set(id, this.#turn);
    }
  }

  /** Whether another one than this may be without its data, or soon will be. */
  #isAnotherBegun(peers: readonly ComparedPeer[], than: ServerId): boolean {
    const guests = new Set(peers.filter(({ counts }) => !counts).map(({ id }) => id));
    return [...this.#missing].some(
      ([id, since]) => id !== than && (guests.has(id) || this.#turn - since < PATIENCE_TURNS),
    );
  }

  #judge(peers: readonly ComparedPeer[], point: StatePoint): ResyncOrder | undefined {
    this.#noteMissing(peers);
    const votes = new Map([[this.#id, point.digest]]);
    for (const { id, counts } of peers) {
      const digest = this.#answers.get(id);
      if (digest !== undefined && counts && !this.#broughtUp.has(id)) votes.set(id, digest);
    }
    const digests = new Set(votes.values());
    const having = (digest: string): ServerId[] =>
      [...votes].flatMap(([id, own]) => (own === digest ? [id] : [])).sort((a, b) => a - b);
    const right = [...digests].find((digest) => this.#membership.isQuorum((id) => votes.get(id) === digest));
    const differing = right === undefined ? [] : [...votes.keys()].filter((id) => votes.get(id) !== right);
    if (digests.size === 1 || right !== undefined) this.#broughtUp.clear();
    const verdictOf = (id: ServerId): StateVerdict => {
      if (right !== undefined) return votes.get(id) === right ? 'agrees' : 'differs';
      return digests.size === 1 ? 'unknown' : 'undecided';
    };
    const verdicts = new Map([...votes.keys()].map((id) => [id, verdictOf(id)]));
    const confirmed = differing.filter((id) => this.#suspects.includes(id));
    this.#suspects = differing;
    this.#forgive(verdicts);
    const hopeless = confirmed.filter((id) => this.#told.has(id) && (this.#awaited !== id || this.#hasBegun));
    if (hopeless.some((id) => id === this.#awaited)) this.#awaited = undefined;
    this.#judgement = { verdicts, differing, hopeless };
    if (right === undefined) return undefined;
    return this.#order(peers, confirmed, { point: { zxid: point.zxid, digest: right }, agreeing: having(right) });
  }

  /** The leader first: whoever is brought up by it gets its state. */
  #order(
    peers: readonly ComparedPeer[],
    confirmed: readonly ServerId[],
    proof: Pick<ResyncOrder, 'point' | 'agreeing'>,
  ): ResyncOrder | undefined {
    if (this.#awaited !== undefined) return undefined;
    const open = confirmed.filter((id) => !this.#told.has(id));
    const to = open.includes(this.#id) ? this.#id : open[0];
    if (to === undefined || (confirmed.includes(this.#id) && to !== this.#id)) return undefined;
    if (this.#isAnotherBegun(peers, to)) {
      if (to !== this.#id || this.#hasStoodDown) return undefined;
      // It would go on giving wrong answers.
      this.#hasStoodDown = true;
      return { to, setAside: false, ...proof };
    }
    this.#told.set(to, this.#turn);
    this.#awaited = to;
    this.#hasBegun = false;
    return { to, setAside: true, ...proof };
  }

  /** Who agrees again is waited for no longer; who was told long ago, or did not hear it, may be told again. */
  #forgive(verdicts: ReadonlyMap<ServerId, StateVerdict>): void {
    if (this.#awaited !== undefined && verdicts.get(this.#awaited) === 'agrees') this.#awaited = undefined;
    for (const [id, turn] of this.#told) {
      const isDeaf = this.#awaited === id && !this.#hasBegun;
      if (this.#turn - turn < (isDeaf ? AGAIN_TURNS : PATIENCE_TURNS)) continue;
      this.#told.delete(id);
      if (this.#awaited === id) this.#awaited = undefined;
    }
  }
}
