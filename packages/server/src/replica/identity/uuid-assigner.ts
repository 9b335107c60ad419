import type { NodeStatus, ServerId } from '@zkl/consensus';
import { encodeCommand } from '@zkl/wire';
import type { ControlMessage } from '../../peer/control-codec.js';
import type { Membership } from '../membership.js';

/** How often a leader looks whether the history can get its id. */
const LOOK_EVERY_MS = 250;
const HISTORY_BYTES = 16;

/** What the namer needs of the rest of the server. */
export interface UuidAssignerDependencies {
  readonly membership: Pick<Membership, 'peers'>;
  readonly hasUuid: () => boolean;
  /** The id that another member knows already. */
  readonly knownElsewhere: () => string | undefined;
  readonly peers: () => NodeStatus['peers'];
  /** Whether all the others speak this version of the peer protocol, or a later one. */
  readonly allSpeak: (version: number) => boolean;
  /** The same of those that are connected now. */
  readonly connectedSpeak: (version: number) => boolean;
  readonly send: (to: ServerId, message: ControlMessage) => void;
  /** Keeps it on this server's disk. */
  readonly keep: (candidate: Uint8Array) => Promise<void>;
  readonly onKept: (by: ServerId, candidate: Uint8Array) => void;
  readonly propose: (operation: Uint8Array, done: (outcome: { readonly kind: string }) => void) => void;
}

/**
 * Gives an id to a history that has none, as those of release 0.1: in two steps, and only while all
 * members are here. First all write the id down, then it is proposed. So whoever is away when it is
 * committed has proof that it belongs; and no second id can be drawn, since all have applied what any
 * leader before proposed.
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

  /** This server leads, and has applied all that its epoch began with. */
  begin(): void {
    if (this.#dependencies.hasUuid()) return;
    this.#timer ??= setInterval(() => this.#look(), LOOK_EVERY_MS);
  }

  /** It leads no more. */
  end(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#reset();
  }

  /** A member has this id on its disk. */
  onKept(from: ServerId, candidate: Uint8Array): void {
    if (this.#candidate === undefined || !this.#candidate.equals(candidate)) return;
    this.#dependencies.onKept(from, candidate);
    this.#kept.add(from);
    this.#proposeIfKept();
  }

  #look(): void {
    const { hasUuid, knownElsewhere, connectedSpeak, membership, keep, send } = this.#dependencies;
    if (hasUuid()) return this.end();
    // It was committed once, so it needs nobody's consent. Who has it already, and nothing else in
    // common with this server, is let in only then: waiting for all would be for ever.
    const known = knownElsewhere();
    if (known !== undefined && connectedSpeak(2)) return this.#propose(Buffer.from(known, 'hex'));
    if (!this.#isAllHere()) return this.#reset();
    if (this.#candidate === undefined) {
      const candidate = randomId();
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
    // One of them may have been away for the moment in which the last word came.
    this.#proposeIfKept();
  }

  #isAllHere(): boolean {
    const { membership, peers, allSpeak } = this.#dependencies;
    const counting = new Set(peers().flatMap(({ id, synced, counts }) => (synced && counts ? [id] : [])));
    return allSpeak(2) && membership.peers.every((id) => counting.has(id));
  }

  #proposeIfKept(): void {
    const { membership } = this.#dependencies;
    const candidate = this.#candidate;
    if (candidate === undefined || this.#isProposed || !this.#isOwnKept || !this.#isAllHere()) return;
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

  /** What is proposed stays: it may be committed though a member is lost meanwhile. */
  #reset(): void {
    if (this.#isProposed && this.#timer !== undefined) return;
    this.#candidate = undefined;
    this.#kept = new Set();
    this.#isOwnKept = false;
    this.#isProposed = false;
  }
}

function randomId(): Buffer {
  return Buffer.from(crypto.getRandomValues(new Uint8Array(HISTORY_BYTES)));
}
