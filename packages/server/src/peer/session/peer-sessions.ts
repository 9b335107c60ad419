import { MEMBERS_MAX, type ServerId } from '@zkl/consensus';
import type { FrameSocket } from '../connection/frame-socket.ts';
import type { IncomingPeer } from '../connection/handshake.ts';
import type { KnownPeers } from '../known-peers.ts';
import { PeerError } from '../peer-error.ts';
import { PeerSession, type SessionContext } from './peer-session.ts';

/**
 * Keeps a session for each member, and for each other server while it is connected. A removal
 * never closes a connection: a leader that removes itself still needs its followers' acks, and a
 * new server replays old lists that lack the current leader.
 */
export class PeerSessions {
  readonly #directory: KnownPeers;
  readonly #context: SessionContext;
  readonly #sessions = new Map<ServerId, PeerSession>();
  readonly #stopping = new Set<Promise<void>>();

  constructor(directory: KnownPeers, context: SessionContext) {
    this.#directory = directory;
    this.#context = context;
  }

  get(peer: ServerId): PeerSession | undefined {
    return this.#sessions.get(peer);
  }

  /** Starts dialling the members that have no session yet, without warnings for `quietMs`. */
  dialMembers(quietMs: number): void {
    for (const peer of this.#directory.peers) this.#open(peer, quietMs);
  }

  /** Accepts an authenticated connection for messages, or resolves with the reason to refuse it. */
  async admit(frames: FrameSocket, incoming: IncomingPeer): Promise<PeerError | undefined> {
    const { id, info, incarnation } = incoming;
    if (!this.#sessions.has(id) && this.#sessions.size >= 2 * MEMBERS_MAX)
      return new PeerError('OVERLOADED', 'too many servers that are not members are connected: stop the removed ones');
    return this.#open(id).admit(frames, incarnation, () => {
      this.#directory.onConnected(id, info);
      incoming.welcome();
    });
  }

  /** Called once per ping interval. */
  tick(): void {
    for (const session of this.#sessions.values()) {
      if (session.hasIncoming || this.#directory.members.has(session.peer)) session.tick();
      else this.#close(session);
    }
  }

  async stop(): Promise<void> {
    for (const session of this.#sessions.values()) this.#close(session);
    await Promise.all([...this.#stopping]);
  }

  #open(peer: ServerId, quietMs = 0): PeerSession {
    const session =
      this.#sessions.get(peer) ?? new PeerSession(peer, () => this.#directory.addressesOf(peer), this.#context);
    this.#sessions.set(peer, session);
    session.start(quietMs);
    return session;
  }

  #close(session: PeerSession): void {
    this.#sessions.delete(session.peer);
    this.#directory.forget(session.peer);
    const stopped = session.stop().finally(() => this.#stopping.delete(stopped));
    this.#stopping.add(stopped);
  }
}
