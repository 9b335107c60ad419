import type { NodeStatus, ServerId } from '@zkl/consensus';
import { encodeCommand, HISTORY_ID_BYTES } from '@zkl/wire';
import type { ControlMessage } from '../../peer/messages/control-codec.ts';
import type { Membership } from '../membership.ts';
import { randomId } from '../generate-ids.ts';

/** How often the leader checks whether it can assign the cluster UUID. */
const CHECK_EVERY_MS = 250;

/** What `UuidAssigner` needs from the rest of the server. */
export interface UuidAssignerDependencies {
  readonly membership: Pick<Membership, 'peers'>;
  readonly hasUuid: () => boolean;
  /** A cluster UUID that a peer has already reported, in hex. */
  readonly knownElsewhere: () => string | undefined;
  readonly peers: () => NodeStatus['peers'];
  readonly send: (to: ServerId, message: ControlMessage) => void;
  /** Stores a candidate UUID on this server's disk. */
  readonly keep: (candidate: Uint8Array) => Promise<void>;
  readonly onKept: (by: ServerId, candidate: Uint8Array) => void;
  readonly propose: (operation: Uint8Array, done: (outcome: { readonly kind: string }) => void) => void;
}

/**
 * Assigns a UUID to a cluster that has none because release 0.1 bootstrapped it. This takes two
 * steps, with all members connected: every member stores the UUID as a candidate, and then the
 * leader proposes it. A member that misses the commit can therefore prove that it belongs to the
 * cluster. No second UUID can be generated, because all members have applied what earlier leaders
 * proposed.
 */
export class UuidAssigner {
  readonly #dependencies: UuidAssignerDependencies;
  #timer: NodeJS.Timeout | undefined;
  #candidate: Buffer | undefined;
  #kept = new Set<ServerId>();
  #isOwnKept = false;
  #isProposed = false;

  constructor(dependencies: UuidAssignerDependencies) {
    this.#dependencies = dependencies;
  }

  /** Starts the assignment. Called once this server leads and has applied all earlier commits. */
  begin(): void {
    if (this.#dependencies.hasUuid()) return;
    this.#timer ??= setInterval(() => this.#check(), CHECK_EVERY_MS);
  }

  /** Abandons the assignment. Called when this server is no longer the leader. */
  end(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#reset();
  }

  /** Called when a member confirms that it has stored the candidate UUID. */
  onKept(from: ServerId, candidate: Uint8Array): void {
    if (this.#candidate === undefined || !this.#candidate.equals(candidate)) return;
    this.#dependencies.onKept(from, candidate);
    this.#kept.add(from);
    this.#proposeIfKept();
  }

  #check(): void {
    const { hasUuid, knownElsewhere, membership, keep, send } = this.#dependencies;
    if (hasUuid()) return this.end();
    // A UUID that a peer knows was committed before, so propose it without waiting for all members.
    // That peer may be unable to connect until this server has the same UUID.
    const known = knownElsewhere();
    if (known !== undefined) return this.#propose(Buffer.from(known, 'hex'));
    if (!this.#areAllSynced()) return this.#reset();
    if (this.#candidate === undefined) {
      const candidate = Buffer.from(randomId(HISTORY_ID_BYTES));
      this.#candidate = candidate;
      void keep(candidate).then(
        () => {
          if (this.#candidate !== candidate) return;
          this.#isOwnKept = true;
          this.#proposeIfKept();
        },
        () => undefined,
      );
    }
    for (const id of membership.peers) {
      if (!this.#kept.has(id)) send(id, { case: 'keepCandidate', value: this.#candidate });
    }
    // Check again, since a member may have been disconnected when the last confirmation arrived.
    this.#proposeIfKept();
  }

  #areAllSynced(): boolean {
    const { membership, peers } = this.#dependencies;
    const counting = new Set(peers().flatMap(({ id, synced, counts }) => (synced && counts ? [id] : [])));
    return membership.peers.every((id) => counting.has(id));
  }

  #proposeIfKept(): void {
    const { membership } = this.#dependencies;
    const candidate = this.#candidate;
    if (candidate === undefined || this.#isProposed || !this.#isOwnKept || !this.#areAllSynced()) return;
    if (!membership.peers.every((id) => this.#kept.has(id))) return;
    this.#propose(candidate);
  }

  #propose(id: Uint8Array): void {
    if (this.#isProposed) return;
    this.#isProposed = true;
    this.#dependencies.propose(encodeCommand({ kind: 'nameHistory', id }), ({ kind }) => {
      if (kind === 'applied') return;
      this.#isProposed = false;
      this.#reset();
    });
  }

  /**
   * Discards the candidate, unless it has been proposed: a proposal can still commit after a member
   * is lost.
   */
  #reset(): void {
    if (this.#isProposed && this.#timer !== undefined) return;
    this.#candidate = undefined;
    this.#kept = new Set();
    this.#isOwnKept = false;
    this.#isProposed = false;
  }
}
