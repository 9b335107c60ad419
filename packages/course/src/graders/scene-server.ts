import {
  ConsensusCore,
  endOf,
  ZXID_ZERO,
  type Message,
  type PersistBatch,
  type ServerId,
  type Standing,
  type Vote,
  type Zxid,
} from '@zkl/consensus';
import type { Input } from '../../../consensus/src/core/core-io.ts';
import { DEFAULT_TICKS, type Ticks } from '../../../consensus/src/core/tick-timeouts.ts';
import { range } from './notation.ts';

interface Disk {
  readonly acceptedEpoch: number;
  readonly currentEpoch: number;
  readonly lastZxid: Zxid;
}

interface Setup {
  /** Default: server 1 of three. */
  readonly id?: ServerId;
  readonly size?: number;
  readonly disk?: Partial<Disk>;
  readonly ticks?: Partial<Ticks>;
  /** What every call of `random` returns. */
  readonly random?: number;
}

/** A message that has left the server, and what a power cut at that moment would have kept. */
type Sent<M = Message> = M & { readonly to: ServerId; readonly disk: Disk };

type WithoutAttempt<M = Extract<Message, { attempt: number }>> = M extends unknown ? Omit<M, 'attempt'> : never;

const BYTES = 1 << 20;
const LIMITS = { windowBytes: BYTES, recentBytes: BYTES, inflightBytes: BYTES, appendBytes: BYTES };

/** The server that a follower in a scene follows. */
export const LEADER = 2;

/**
 * One real consensus core, whose peers, clock and disk a grader plays. The grader sees what the
 * server sends and stores, so that any code with the right effects passes.
 */
export class SceneServer {
  readonly core: ConsensusCore;
  readonly peers: readonly ServerId[];
  readonly #id: ServerId;
  #disk: Disk;
  #sent: Sent[] = [];
  readonly #unwritten: PersistBatch[] = [];
  /** A follower chooses this number, and its leader repeats it. */
  #attempt = 1;
  /** The server's election round, in which its peers vote too. */
  #round = 1;

  constructor({ id = 1, size = 3, disk, ticks, random = 0 }: Setup = {}) {
    const voters = range(1, size);
    this.#id = id;
    this.#disk = { acceptedEpoch: 1, currentEpoch: 1, lastZxid: ZXID_ZERO, ...disk };
    this.peers = voters.filter((peer) => peer !== id);
    this.core = new ConsensusCore(
      { ...LIMITS, id, voters, ticks: { ...DEFAULT_TICKS, ...ticks }, random: () => random, emptyFolderVotes: 'auto' },
      { ...this.#disk, committed: ZXID_ZERO, damaged: false },
    );
    this.turn(...this.peers.map((peer): Input => ({ kind: 'peerUp', peer })));
  }

  get disk(): Disk {
    return this.#disk;
  }

  get isLooking(): boolean {
    return this.core.status.role === 'looking';
  }

  /** The disk write that these inputs cause does not finish before `finishWrites`. */
  turn(...inputs: Input[]): void {
    for (const input of inputs) this.core.step(input);
    const { send, persist } = this.core.takeReady();
    this.#send(send);
    if (persist !== undefined) this.#unwritten.push(persist);
  }

  tick(count = 1): void {
    for (let done = 0; done < count; done++) this.turn({ kind: 'tick' });
  }

  receive(from: ServerId, message: WithoutAttempt): void {
    this.turn({ kind: 'message', from, message: { ...message, attempt: this.#attempt } });
  }

  receiveVote(
    from: ServerId,
    vote: Vote,
    standing: Standing = 'voter',
    state: 'looking' | 'leading' = 'looking',
  ): void {
    this.turn({ kind: 'message', from, message: { kind: 'notification', state, round: this.#round, vote, standing } });
  }

  finishWrites(): void {
    for (const { batch, truncateTo, blocks, hardState, release } of this.#unwritten.splice(0)) {
      const lastZxid = blocks.map(endOf).at(-1) ?? truncateTo ?? this.#disk.lastZxid;
      this.#disk = { ...this.#disk, ...hardState, lastZxid };
      this.#send(release);
      this.turn({ kind: 'persisted', batch });
    }
  }

  /** Returns the messages of this kind that were sent since the last such call. */
  takeSent<K extends Message['kind']>(kind: K): Sent<Extract<Message, { kind: K }>>[] {
    const taken = this.#sent.filter((message) => message.kind === kind);
    this.#sent = this.#sent.filter((message) => message.kind !== kind);
    return taken as Sent<Extract<Message, { kind: K }>>[];
  }

  /** Makes this server ask to follow `LEADER`, which announces this epoch. */
  meetLeader(epoch: number): void {
    this.receiveVote(LEADER, this.#voteFor(LEADER), 'voter', 'leading');
    this.#attempt = this.takeSent('followerInfo')[0]!.attempt;
    this.receive(LEADER, { kind: 'leaderInfo', epoch });
  }

  /** Makes this server a serving follower of `LEADER`. */
  follow(epoch: number): void {
    const zxid = this.core.last;
    this.meetLeader(epoch);
    this.receive(LEADER, { kind: 'sync', mode: 'diff', zxid });
    this.receive(LEADER, { kind: 'newLeader', epoch, zxid });
    this.finishWrites();
    this.receive(LEADER, { kind: 'upToDate', committed: ZXID_ZERO });
  }

  winElection(): void {
    for (const peer of this.peers) this.receiveVote(peer, this.#voteFor(this.#id));
  }

  /** Makes this server the leader of the next epoch, with peers whose logs end at this zxid. */
  beginEpoch(lastZxid: Zxid): void {
    const { acceptedEpoch } = this.#disk;
    this.winElection();
    for (const peer of this.peers) this.receive(peer, { kind: 'followerInfo', acceptedEpoch, standing: 'voter' });
    this.finishWrites();
    for (const peer of this.peers) this.#receivePromise(peer, lastZxid, 'voter');
    this.finishWrites();
  }

  /** Makes this server a serving leader, with all peers synced. */
  lead(): void {
    const { lastZxid } = this.#disk;
    this.beginEpoch(lastZxid);
    for (const peer of this.peers)
      this.receive(peer, { kind: 'ackNewLeader', epoch: this.core.currentEpoch, zxid: lastZxid });
  }

  /** A peer of this leader restarts with this log, and is about to be synchronised. */
  reconnect(peer: ServerId, lastZxid: Zxid, standing: Standing = 'voter'): void {
    this.turn({ kind: 'peerLost', peer }, { kind: 'peerUp', peer });
    this.receive(peer, { kind: 'followerInfo', acceptedEpoch: lastZxid.epoch, standing });
    this.#receivePromise(peer, lastZxid, standing);
  }

  #receivePromise(peer: ServerId, lastZxid: Zxid, standing: Standing): void {
    const counts = !this.core.status.serving;
    const epoch = this.core.acceptedEpoch;
    this.receive(peer, { kind: 'ackEpoch', epoch, counts, currentEpoch: lastZxid.epoch, lastZxid, standing });
  }

  #voteFor(leader: ServerId): Vote {
    return { leader, epoch: this.core.currentEpoch, zxid: this.core.last };
  }

  #send(envelopes: PersistBatch['release']): void {
    for (const { to, message } of envelopes) {
      this.#sent.push({ ...message, to, disk: this.#disk });
      if (message.kind === 'notification') this.#round = Math.max(this.#round, message.round);
    }
  }
}
