import type { ServerId } from '@zkl/consensus';
import type { ControlMessage } from '../messages/control-codec.ts';
import type { DigestMessage } from '../messages/digest-codec.ts';
import type { ForwardReply } from '../messages/forward-reply.ts';
import type { RemoteIdentity } from '../connection/handshake.ts';
import type { MemberReply, MemberRequest } from '../messages/member-request.ts';
import type { SessionTouch, TouchResponse } from '../messages/touch-codec.ts';

type ControlArguments = { [M in ControlMessage as M['case']]: [from: ServerId, value: M['value']] };

/**
 * The handler arguments for each kind of peer event. Consensus messages are not listed, because
 * they go directly to the consensus node. Every case of the control message in `proto/zkl/peer` is
 * automatically a kind.
 */
export interface PeerHandlerArguments extends ControlArguments {
  /**
   * A follower forwards a client's write. Call `reply` once. The bytes of `operation` stay valid
   * after the handler returns.
   */
  forward: [from: ServerId, operation: Uint8Array, reply: (reply: ForwardReply) => void];
  /** A follower reports session heartbeats. Call `reply` once, or never if leadership is lost. */
  touch: [from: ServerId, touches: readonly SessionTouch[], reply: (answer: TouchResponse) => void];
  /** The leader reports that these sessions have moved from this server to another one. */
  sessionsMoved: [from: ServerId, moved: readonly SessionTouch[]];
  /** A peer reports how many bytes of znode data it can hold. */
  dataLimit: [from: ServerId, bytes: number];
  digest: [from: ServerId, message: DigestMessage];
  /**
   * A server sends a member request. Call `reply` once. `from.id` is 0 if it has no id yet. It
   * knows the peer secret, but its handshake info has not been checked.
   */
  memberRequest: [from: RemoteIdentity, request: MemberRequest, reply: (reply: MemberReply) => void];
  /** The connection to a peer is up. Messages on an earlier one may have been lost. */
  peerUp: [peer: ServerId];
  /** The peers are about to be pinged. A message sent now shares the ping's socket write. */
  ping: [];
}

export type PeerHandlerKind = keyof PeerHandlerArguments;
export type PeerHandler<K extends PeerHandlerKind> = (...args: PeerHandlerArguments[K]) => void;

/**
 * Default handlers for the requests to which a peer awaits a response. They respond that this
 * server is not the leader.
 */
const FALLBACKS: { readonly [K in PeerHandlerKind]?: PeerHandler<K> } = {
  forward: (_from, _operation, reply) => reply({ kind: 'refused', reason: 'notLeader' }),
  touch: (_from, _touches, reply) => reply({ kind: 'notLeader' }),
  memberRequest: (_from, _request, reply) => reply({ kind: 'retry', message: 'the server is not the leader' }),
};

/**
 * Dispatches peer events to handlers by kind. Each kind of message has one handler, so the order of
 * registration does not matter. The notifications `peerUp` and `ping` may have several.
 */
export class PeerHandlers {
  readonly #handlers: { [K in PeerHandlerKind]?: PeerHandler<K> } = {};

  on<K extends PeerHandlerKind>(kind: K, handler: PeerHandler<K>): void {
    const earlier: PeerHandler<K> | undefined = this.#handlers[kind];
    if (earlier !== undefined && kind !== 'peerUp' && kind !== 'ping')
      throw new Error(`the peer event "${kind}" already has a handler`);
    const both: PeerHandler<K> = (...args) => {
      earlier?.(...args);
      handler(...args);
    };
    (this.#handlers as Record<K, PeerHandler<K>>)[kind] = earlier === undefined ? handler : both;
  }

  /** Returns the handler for a kind of event, or undefined if such events are dropped. */
  get<K extends PeerHandlerKind>(kind: K): PeerHandler<K> | undefined {
    return this.#handlers[kind] ?? FALLBACKS[kind];
  }

  dispatchControl(from: ServerId, message: ControlMessage): void {
    // TypeScript cannot relate a union's `case` to its `value` through the lookup.
    (this.get(message.case) as ((from: ServerId, value: unknown) => void) | undefined)?.(from, message.value);
  }
}
