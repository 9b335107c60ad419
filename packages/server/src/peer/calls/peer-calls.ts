import { setMaxListeners } from 'node:events';
import type { ServerId, SnapshotReader } from '@zkl/consensus';
import type { MemberAddress } from '../../options/parse-member-addresses.ts';
import { dialPeer, type Dialled, type PeerAddress } from '../connection/dial.ts';
import type { FrameSocket } from '../connection/frame-socket.ts';
import type { Purpose } from '../messages/handshake-codec.ts';
import type { HandshakeInfo } from '../messages/handshake-info.ts';
import type { LocalIdentity, RemoteIdentity } from '../connection/handshake.ts';
import type { LeaderReply, MemberRequest } from '../messages/member-request.ts';
import type { KnownPeers } from '../known-peers.ts';
import { PeerError } from '../peer-error.ts';
import type { ResolvedPeerLimits } from '../peer-limits.ts';
import type { PeerSession } from '../session/peer-session.ts';
import { askLeader, serveRequest } from './request-connection.ts';
import { streamSnapshot } from '../snapshot/snapshot-sender.ts';

/**
 * The timeout of `queryPeers` is counted in this many timer ticks. A long pause of this process
 * uses up only one tick, so responses that arrived during the pause are still read.
 */
const QUERY_TICKS = 10;

/**
 * Runs the exchanges that have a connection of their own: queries, member requests and snapshot
 * transfers. `TcpPeerTransport` documents the methods of the same names.
 */
export class PeerCalls {
  readonly #directory: KnownPeers;
  readonly #local: LocalIdentity;
  readonly #limits: ResolvedPeerLimits;
  readonly #running = new Map<AbortController, Promise<unknown>>();
  #isStopped = false;

  constructor(directory: KnownPeers, local: LocalIdentity, limits: ResolvedPeerLimits) {
    this.#directory = directory;
    this.#local = local;
    this.#limits = limits;
  }

  /** Runs an exchange with a controller that `stop` and `signal` abort. */
  async run<T>(exchange: (controller: AbortController) => Promise<T>, signal?: AbortSignal): Promise<T> {
    const controller = new AbortController();
    const onAbort = (): void => controller.abort(signal?.reason);
    signal?.addEventListener('abort', onAbort);
    if (signal?.aborted === true || this.#isStopped) onAbort();
    const result = exchange(controller);
    this.#running.set(controller, result);
    try {
      return await result;
    } finally {
      this.#running.delete(controller);
      signal?.removeEventListener('abort', onAbort);
    }
  }

  /** Aborts all exchanges, and resolves when they have ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const controller of this.#running.keys()) controller.abort();
    await Promise.allSettled([...this.#running.values()]);
  }

  queryPeers(timeoutMs: number): Promise<Map<ServerId, HandshakeInfo>> {
    return this.run(async (controller) => {
      // Each query listens to this signal, and a large cluster has more than ten peers.
      setMaxListeners(0, controller.signal);
      let left = QUERY_TICKS;
      const timer = setInterval(() => {
        left -= 1;
        if (left === 0) controller.abort();
      }, timeoutMs / QUERY_TICKS);
      const infos = new Map<ServerId, HandshakeInfo>();
      const queries = this.#directory.peers.flatMap((id) =>
        this.#directory.addressesOf(id).map(async (address, rank) => {
          const query = this.run(
            ({ signal }) => this.#query(id, address, { kind: 'messages' }, signal),
            controller.signal,
          );
          const { info } = await query;
          if (rank === 0 || !infos.has(id)) infos.set(id, info);
        }),
      );
      await Promise.allSettled(queries);
      clearInterval(timer);
      return infos;
    });
  }

  async probe(address: MemberAddress): Promise<string> {
    const at = this.#directory.reach(address);
    return (await this.run(({ signal }) => this.#query(0, at, { kind: 'request' }, signal))).incarnation;
  }

  askLeader(addresses: readonly MemberAddress[], request: MemberRequest, cancel: AbortSignal): Promise<LeaderReply> {
    const { connectTimeoutMs, handshakeTimeoutMs, forwardTimeoutMs } = this.#limits;
    // An announcement is safe to repeat, so a dead connection must not use up the time to join. The
    // leader gets the time to probe the address, and as long as a handshake again to commit.
    const timeoutMs = request.kind === 'announce' ? connectTimeoutMs + 2 * handshakeTimeoutMs : forwardTimeoutMs;
    return this.run(({ signal }) => {
      const dial = (at: MemberAddress): Promise<Dialled> =>
        dialPeer(0, this.#directory.reach(at), { kind: 'request' }, this.#local, this.#limits, signal);
      return askLeader(addresses, request, dial, { timeoutMs, signal });
    }, cancel);
  }

  /** Serves an accepted request connection. */
  serve(frames: FrameSocket, handle: Parameters<typeof serveRequest>[1]): Promise<void> {
    return this.run(({ signal }) => serveRequest(frames, handle, { timeoutMs: this.#limits.forwardTimeoutMs, signal }));
  }

  sendSnapshot(
    to: ServerId,
    session: PeerSession | undefined,
    attempt: number,
    snapshot: SnapshotReader,
    cancel: AbortSignal,
  ): Promise<void> {
    return this.run(async ({ signal }) => {
      if (session?.remote === undefined)
        throw new PeerError('NOT_CONNECTED', `cannot send a snapshot: server ${to} is not connected`);
      if (signal.aborted)
        throw new PeerError('SNAPSHOT_ABORTED', 'the snapshot transfer was aborted', { cause: signal.reason });
      const { address, incarnation } = session.remote;
      const purpose: Purpose = { kind: 'snapshot', attempt, zxid: snapshot.zxid, sizeBytes: snapshot.sizeBytes };
      const { frames, remote } = await dialPeer(to, address, purpose, this.#local, this.#limits, signal);
      if (remote.incarnation !== incarnation || session.remote?.incarnation !== incarnation) {
        frames.close(new PeerError('LINK_CLOSED', 'the peer process that needed the snapshot is gone'));
        throw new PeerError('NOT_CONNECTED', `cannot send a snapshot: server ${to} has restarted or disconnected`);
      }
      session.attach(frames);
      await streamSnapshot(frames, snapshot, this.#limits, signal);
    }, cancel);
  }

  async #query(id: ServerId, address: PeerAddress, purpose: Purpose, signal: AbortSignal): Promise<RemoteIdentity> {
    const { frames, remote } = await dialPeer(id, address, purpose, this.#local, this.#limits, signal, true);
    frames.close(new PeerError('LINK_CLOSED', 'the query for handshake info is complete, so the connection is closed'));
    return remote;
  }
}
