import { create } from '@bufbuild/protobuf';
import { compareZxid, type ServerId, type Zxid } from '@zkl/consensus';
import { peerV1 } from '@zkl/protocol';
import { zxidFromBigint, zxidToBigint } from '../../base/zxid-codec.ts';
import type { Replica } from '../../replica/replica.ts';

const SWEEP_MS = 1_000;
const PER_MESSAGE_MAX = 500;

/**
 * The token with which each ZooKeeper session last authenticated. A client sends its token only
 * after it has resumed its session, so a revoked one could otherwise come back as `anyone` and keep
 * its locks. It may resume on any server, so the token is sent over each new peer connection.
 */
export class SessionTokens {
  readonly #replica: Replica;
  readonly #entries = new Map<bigint, peerV1.SessionToken>();
  #isSweepDue = false;

  constructor(replica: Replica) {
    this.#replica = replica;
    replica.transport.on('sessionTokens', (_from, { entries }) => entries.forEach((entry) => this.#add(entry)));
    replica.transport.on('peerUp', (peer) => {
      const all = [...this.#entries.values()];
      while (all.length > 0) this.#send(peer, all.splice(-PER_MESSAGE_MAX));
    });
  }

  hashOf(session: Zxid): string | undefined {
    return this.#entries.get(zxidToBigint(session))?.hash;
  }

  set(session: Zxid, hash: string): void {
    const zxid = zxidToBigint(this.#replica.state.appliedZxid);
    const entry = create(peerV1.SessionTokenSchema, { sessionId: zxidToBigint(session), hash, zxid });
    this.#add(entry);
    for (const id of this.#replica.membership.peers) this.#send(id, [entry]);
  }

  /** Each resumption is a write, so the entry with the higher zxid is from the later connection. */
  #add(entry: peerV1.SessionToken): void {
    if (entry.zxid >= (this.#entries.get(entry.sessionId)?.zxid ?? 0n)) this.#entries.set(entry.sessionId, entry);
    this.#sweepLater();
  }

  #sweepLater(): void {
    if (!this.#isSweepDue) setTimeout(() => this.#sweep(), SWEEP_MS).unref();
    this.#isSweepDue = true;
  }

  #sweep(): void {
    const { state, view } = this.#replica;
    this.#isSweepDue = false;
    if (view.ending) return;
    // Entries move to the end when they are checked, so that each sweep continues the last one.
    let left = Math.min(this.#entries.size, PER_MESSAGE_MAX);
    for (const [id, entry] of this.#entries) {
      if (left-- === 0) break;
      this.#entries.delete(id);
      const isAhead = compareZxid(zxidFromBigint(entry.zxid), state.appliedZxid) > 0;
      if (isAhead || state.session(zxidFromBigint(id)) !== undefined) this.#add(entry);
    }
    if (this.#entries.size > 0) this.#sweepLater();
  }

  #send(to: ServerId, entries: peerV1.SessionToken[]): void {
    const value = create(peerV1.SessionTokensSchema, { entries });
    this.#replica.transport.sendControl(to, { case: 'sessionTokens', value });
  }
}
