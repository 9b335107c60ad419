import { create } from '@bufbuild/protobuf';
import { ClusterService, ListMembersRequestSchema, type ListMembersResponse } from '@zkl/protocol/lean';
import type { Failure } from '../errors/call-failure.js';
import type { UnaryResult } from '../channel/channel.js';
import type { Endpoint } from './endpoint.js';
import type { Router } from './router.js';
import {
  historyText,
  isSameHistory,
  judge,
  NOTHING_KNOWN,
  withTold,
  type HistoryAnswer,
  type KnownHistory,
  type ToldHistory,
} from './told-history.js';

/** How long a server may take to say what it serves, in milliseconds. */
const ASK_TIMEOUT_MS = 2_000;
/** How long an endpoint is left alone where other data were found, in milliseconds, while others are there: one that the cluster told, and one of the program's. */
const AVOID_TOLD_MS = 60_000;
const AVOID_OWN_MS = 5_000;

/** The client has gone on with other data than it knew. */
export interface HistoryChange {
  /**
   * - `replaced`: by other data. Nothing that the client has read or written needs to be there, and
   *   zxids begin anew.
   * - `restored`: from a backup. What was written after the backup is gone, and zxids go on.
   */
  readonly kind: 'replaced' | 'restored';
  /** The ids of both histories, 32 hexadecimal digits; undefined where servers name none. */
  readonly before: string | undefined;
  readonly now: string | undefined;
}

type Asked = UnaryResult<ListMembersResponse> | Failure;

/** What came of asking one server to prove itself: undefined when it serves what the client knows. */
export type ProofFailure = Failure | { readonly kind: 'other' } | undefined;

/**
 * Which data a client works with, so that it never goes on with others while somebody serves those. Every answer is looked at; who names other data, or refuses
 * because of them, has all endpoints asked.
 */
export class Histories {
  /** Called when other data have taken the place of those that were known, before anything is asked of them. */
  onChange: (change: HistoryChange) => void = () => undefined;
  /** How often that was so. */
  changes = 0;
  readonly #router: Router;
  #known: KnownHistory = NOTHING_KNOWN;
  readonly #suspects = new Set<Endpoint>();
  #settling: Promise<void> | undefined;
  readonly #proofs = new Map<Endpoint, Promise<ProofFailure>>();
  readonly #questions = new Set<() => void>();
  #closed = false;

  constructor(router: Router) {
    this.#router = router;
  }

  /** The id that requests name; empty while none is known. */
  get id(): Uint8Array {
    return this.#known.history;
  }

  /** Looks at an answer. False: it is of other data, and nothing of it may be learned. */
  admits(endpoint: Endpoint, told: ToldHistory): boolean {
    const isSame = isSameHistory(this.#known, told, endpoint.isTold ? endpoint.serverId : undefined);
    if (isSame === false) {
      if (!endpoint.isAvoided) void this.settle(endpoint);
      return false;
    }
    if (isSame === true) endpoint.proved(told.history !== undefined && told.history.byteLength > 0);
    if (isSame === true || endpoint.isProven) this.#known = withTold(this.#known, told);
    return true;
  }

  /** Whether an endpoint is known to have the same data. If it is not, that is being found out. */
  vouchesFor(endpoint: Endpoint): boolean {
    if (endpoint.isProven) return true;
    void this.prove(endpoint);
    return false;
  }

  /** Asks a server at an address that only the cluster has told what it serves. */
  prove(endpoint: Endpoint): Promise<ProofFailure> {
    const running = this.#proofs.get(endpoint);
    if (running !== undefined) return running;
    const proof = this.ask(endpoint).then((result): ProofFailure => {
      this.#proofs.delete(endpoint);
      if (result.kind !== 'answer') {
        this.#router.failed(endpoint);
        return result;
      }
      return this.admits(endpoint, result.message) ? undefined : { kind: 'other' };
    });
    this.#proofs.set(endpoint, proof);
    return proof;
  }

  /** Finds out what is served where, after this server was found to have other data. Resolves when it is known whether to go on, and with what. */
  settle(suspect: Endpoint): Promise<void> {
    this.#suspects.add(suspect);
    this.#settling ??= this.#settle().finally(() => {
      this.#suspects.clear();
      this.#settling = undefined;
    });
    return this.#settling;
  }

  close(): void {
    this.#closed = true;
    for (const giveUp of [...this.#questions]) giveUp();
  }

  async #settle(): Promise<void> {
    const before = this.#known;
    const { endpoints, own } = this.#router;
    const answers = await this.#askAll(before, endpoints);
    if (this.#closed) return;
    const finding = judge(before, [...answers.values()], own.length);
    if (finding.kind === 'replaced' || finding.kind === 'restored') return this.#adopt(finding.kind, finding.told);
    if (finding.kind === 'open') return;
    for (const endpoint of endpoints) {
      const isSame = answers.get(endpoint)?.isSame;
      if (isSame === false || (isSame === undefined && this.#suspects.has(endpoint))) {
        endpoint.avoid(endpoint.isTold ? AVOID_TOLD_MS : AVOID_OWN_MS);
      }
    }
  }

  /** What all of them serve. One that serves what is known is enough: the others are not waited for then. */
  #askAll(known: KnownHistory, endpoints: readonly Endpoint[]): Promise<ReadonlyMap<Endpoint, HistoryAnswer>> {
    const answers = new Map<Endpoint, HistoryAnswer>();
    return new Promise((resolve) => {
      let left = endpoints.length;
      for (const endpoint of endpoints) {
        void this.ask(endpoint).then((result) => {
          left -= 1;
          if (result.kind === 'answer') {
            const told = result.message;
            const { isTold, serverId } = endpoint;
            const isSame = isSameHistory(known, told, isTold ? serverId : undefined);
            answers.set(endpoint, { isOwn: !isTold, isSame, told });
            if (isSame === true && told.leaderId !== 0) resolve(answers);
          }
          if (left === 0) resolve(answers);
        });
      }
    });
  }

  #adopt(kind: HistoryChange['kind'], told: ToldHistory): void {
    const before = historyText(this.#known.history);
    this.#known = withTold(NOTHING_KNOWN, told);
    this.changes += 1;
    this.#router.beginAnew();
    this.onChange({ kind, before, now: historyText(told.history) });
  }

  /** Asks one server, once, what it serves and who the members are. It ends with the client. */
  ask(endpoint: Endpoint, timeoutMs = ASK_TIMEOUT_MS): Promise<Asked> {
    return new Promise((resolve) => {
      const end = (result: Asked): void => {
        clearTimeout(timer);
        this.#questions.delete(giveUp);
        resolve(result);
      };
      const giveUp = (): void => {
        cancel();
        end({ kind: 'slow' });
      };
      const timer = setTimeout(giveUp, timeoutMs);
      this.#questions.add(giveUp);
      const request = create(ListMembersRequestSchema);
      const { listMembers } = ClusterService.method;
      const cancel = endpoint.channel.unary(listMembers, request, timeoutMs, end);
    });
  }
}
