import type { ServerId } from '@zkl/consensus';
import { outcomeUnknown, rejected, type Failure } from '../../base/errors/request-failure.ts';
import { formatAddress, type MemberAddress } from '../../options/parse-member-addresses.ts';
import type { RemoteIdentity } from '../../peer/connection/handshake.ts';
import {
  NO_LEADER,
  type LeaderReply,
  type MemberReply,
  type MemberRequest,
} from '../../peer/messages/member-request.ts';
import type { ReplicaCore } from '../replica-core.ts';
import type { MembersController } from './members-controller.ts';
import { refused, retry } from './plan-change.ts';

const PAUSE_MIN_MS = 20;
const PAUSE_MAX_MS = 500;
/** Each pending request may hold a connection to the leader. */
const PENDING_MAX = 16;

const STOPPED = refused('This server is stopping. Send the request to another one.', 'SHUTTING_DOWN');
const NO_REPLY: LeaderReply = { kind: 'unknown', message: 'The leader did not confirm the request in time.' };

/** Routes membership requests, of this server and of its peers, to the leader's controller. */
export class MemberRequests {
  readonly #core: ReplicaCore;
  readonly #controller: MembersController;
  #pending = 0;
  #isStopped = false;

  constructor(core: ReplicaCore, controller: MembersController) {
    this.#core = core;
    this.#controller = controller;
  }

  /**
   * Sends a request to the leader, and repeats it while that may help and time is left. Resolves
   * with the id in the leader's reply, or with the failure.
   *
   * @param deadlineMs - On the `performance.now()` clock.
   * @param isCancelled - Checked before each attempt.
   */
  async send(request: MemberRequest, deadlineMs: number, isCancelled?: () => boolean): Promise<ServerId | Failure> {
    if (this.#pending >= PENDING_MAX) return rejected('THROTTLED');
    this.#pending += 1;
    // Without a named successor, a repetition would transfer leadership once more.
    const isRepeatable = request.kind !== 'lead' || request.id !== undefined;
    let mayHaveEffect = false;
    for (let pauseMs = PAUSE_MIN_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS)) {
      const isOver = this.#isStopped || isCancelled?.() === true;
      const reply = isOver ? STOPPED : await this.#attempt(request, deadlineMs);
      mayHaveEffect ||= reply.kind === 'unknown';
      const isTimeLeft = performance.now() + 2 * pauseMs < deadlineMs;
      if (isTimeLeft && (reply.kind === 'retry' || (reply.kind === 'unknown' && isRepeatable))) {
        await new Promise((resolve) => setTimeout(resolve, pauseMs));
        continue;
      }
      this.#pending -= 1;
      if (reply.kind === 'done') return reply.id;
      if (mayHaveEffect) return outcomeUnknown('OUTCOME_UNKNOWN', isRepeatable, reply.message);
      return rejected(reply.kind === 'refused' ? reply.code : 'NO_QUORUM', { message: reply.message });
    }
  }

  /** Serves the request of another server, or redirects it to the leader. */
  async onRequest(from: RemoteIdentity, request: MemberRequest): Promise<MemberReply> {
    if (this.#core.node.status.role === 'leading') return this.#controller.handle(request, from);
    const leader = this.#leaderAddress;
    if (leader !== undefined) return { kind: 'redirect', address: formatAddress(leader) };
    if (this.#core.node.status.withdrawn === undefined) return retry(NO_LEADER);
    // The others probably have a leader, so the advice to restore would be wrong.
    return retry(
      `Server ${this.#core.membership.selfId} has withdrawn because of its disk or its network. Use another server.`,
    );
  }

  /** Makes pending requests give up after their current attempt. */
  stop(): void {
    this.#isStopped = true;
  }

  get #leaderAddress(): MemberAddress | undefined {
    const { membership, node } = this.#core;
    const { leader = 0 } = node.status;
    return membership.members.get(leader) ?? membership.configured.get(leader);
  }

  #attempt(request: MemberRequest, deadlineMs: number): Promise<LeaderReply> {
    const { options, membership, node, transport } = this.#core;
    const known = [
      this.#leaderAddress ?? [],
      options.join,
      ...membership.members.values(),
      ...options.members.values(),
    ];
    const others = new Map(known.flat().map((address) => [formatAddress(address), address]));
    others.delete(formatAddress(options.ownAddress));
    return new Promise((resolve) => {
      const controller = new AbortController();
      const timer = setTimeout(() => {
        controller.abort();
        // A request that has not been sent is `retry`, which the transport reports on the abort.
        if (isLocal) resolve(NO_REPLY);
      }, deadlineMs - performance.now());
      const isLocal = node.status.role === 'leading' || others.size === 0;
      const reply = isLocal
        ? this.#controller.handle(request)
        : transport.askLeader([...others.values()], request, controller.signal);
      void reply.then(resolve).finally(() => clearTimeout(timer));
    });
  }
}
