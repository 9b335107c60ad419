import { create } from '@bufbuild/protobuf';
import { ClusterService, ListMembersRequestSchema, type ListMembersResponse } from '@zkl/protocol/lean';
import { ownRefusal, type Failure } from '../../transport/errors/call-failure.ts';
import type { Refusal, UnaryResult } from '../../transport/channel/channel.ts';
import type { Endpoint } from './endpoint.ts';
import type { Router } from './router.ts';
import {
  historyText,
  isSameClusterUuid,
  judge,
  NOTHING_KNOWN,
  mergeReported,
  type HistoryAnswer,
  type KnownIdentity,
  type ReportedIdentity,
} from './reported-identity.ts';
import { backgroundTimeout } from '../../base/runtime/keep-process-alive.ts';

/** How long a server may take to report its cluster UUID, in milliseconds. */
const ASK_TIMEOUT_MS = 2_000;
/**
 * How long to avoid an endpoint that has a different cluster UUID, in milliseconds, while other
 * endpoints are available. The first applies to discovered endpoints, the second to configured
 * ones.
 */
const AVOID_TOLD_MS = 60_000;
const AVOID_OWN_MS = 5_000;

/** The client has switched to a different cluster UUID, or its cluster was rolled back. */
export interface HistoryChange {
  /**
   * - `replaced`: the cluster was restored from a backup with another cluster UUID than the client
   *   knew, as in a second restore. Anything that the client has read or written may be missing.
   * - `restored`: the cluster was restored from a backup. Writes made after the backup are lost,
   *   and zxids keep increasing. If `before` equals `now`, its data directories were replaced by
   *   older copies instead, and zxids may repeat.
   */
  readonly kind: 'replaced' | 'restored';
  /**
   * The old and the new cluster UUID, as 32 hexadecimal digits. Undefined if the servers report
   * none.
   */
  readonly before: string | undefined;
  readonly now: string | undefined;
}

type Asked = UnaryResult<ListMembersResponse> | Failure;

/** The result of verifying a server. Undefined if it has the cluster UUID that the client knows. */
export type ProofFailure = Failure | { readonly kind: 'other' } | undefined;

/**
 * Tracks the cluster UUID of the data that the client works with, so that the client switches to
 * other data only by the rules of `judge`. Every response is checked. If a server reports a
 * different cluster UUID, or refuses a request because of one, all endpoints are queried.
 */
export class ClusterUuids {
  /** Called when the client switches to a new cluster UUID, before any request is sent under it. */
  onChange: (change: HistoryChange) => void = () => undefined;
  /** The number of such switches. */
  changes = 0;
  /** Called each time that a cluster has taken the place of the known one without its data. */
  readonly onUnrelated = new Set<(explanation: string) => void>();
  /** What calls fail with, if the last query of all endpoints has found such a cluster. */
  refusal: Refusal | undefined;
  #lastExplanation: string | undefined;
  readonly #router: Router;
  #known: KnownIdentity = NOTHING_KNOWN;
  readonly #suspects = new Set<Endpoint>();
  #settling: Promise<void> | undefined;
  readonly #proofs = new Map<Endpoint, Promise<ProofFailure>>();
  readonly #questions = new Set<() => void>();
  #closed = false;

  constructor(router: Router) {
    this.#router = router;
  }

  /** The cluster UUID to send with requests; empty while it is unknown. */
  get id(): Uint8Array {
    return this.#known.history;
  }

  /** Checks a response. False means that it comes from other data and must be ignored. */
  admits(endpoint: Endpoint, told: ReportedIdentity): boolean {
    const isSame = isSameClusterUuid(this.#known, told, endpoint.isTold ? endpoint.serverId : undefined);
    if (isSame === false) {
      if (!endpoint.isAvoided) void this.settle(endpoint);
      return false;
    }
    if (isSame === true) {
      endpoint.proved(told.history !== undefined && told.history.byteLength > 0);
      this.#lastExplanation = undefined;
    }
    if (isSame === true || endpoint.isProven) this.#known = mergeReported(this.#known, told);
    return true;
  }

  /**
   * Whether an endpoint is known to have the client's cluster UUID. If not, starts verifying it.
   */
  vouchesFor(endpoint: Endpoint): boolean {
    if (endpoint.isProven) return true;
    void this.prove(endpoint);
    return false;
  }

  /**
   * Verifies the cluster UUID of a discovered endpoint. Concurrent calls share one request. It does
   * not keep the process alive, so a call must wait for it with `awaitHousekeeping`.
   */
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

  /**
   * Queries all endpoints after `suspect` reported a different cluster UUID. Resolves once the
   * client has decided whether to stay, to switch, or to keep waiting.
   */
  settle(suspect: Endpoint): Promise<void> {
    this.#suspects.add(suspect);
    this.#settling ??= this.#settle().finally(() => {
      this.#suspects.clear();
      this.#settling = undefined;
    });
    return this.#settling;
  }

  /**
   * Handles a server's report that the cluster has lost a write that this client has seen.
   *
   * @param changes - The value of `changes` when the stream was opened. Several streams may get a
   *   report, and only the first counts.
   */
  onRollback(changes: number): void {
    if (changes !== this.changes) return;
    this.changes += 1;
    const now = historyText(this.id);
    this.onChange({ kind: 'restored', before: now, now });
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
    this.refusal = undefined;
    if (finding.kind === 'unrelated') return this.#refuse(finding.told);
    if (finding.kind === 'replaced' || finding.kind === 'restored') return this.#adopt(finding.kind, finding.told);
    if (finding.kind === 'open') return;
    for (const endpoint of endpoints) {
      const isSame = answers.get(endpoint)?.isSame;
      if (isSame === false || (isSame === undefined && this.#suspects.has(endpoint))) {
        endpoint.avoid(endpoint.isTold ? AVOID_TOLD_MS : AVOID_OWN_MS);
      }
    }
  }

  /**
   * Asks each endpoint for its cluster UUID. Resolves early if one has the known UUID and a leader.
   */
  #askAll(known: KnownIdentity, endpoints: readonly Endpoint[]): Promise<ReadonlyMap<Endpoint, HistoryAnswer>> {
    const answers = new Map<Endpoint, HistoryAnswer>();
    return new Promise((resolve) => {
      let left = endpoints.length;
      for (const endpoint of endpoints) {
        void this.ask(endpoint).then((result) => {
          left -= 1;
          if (result.kind === 'answer') {
            const told = result.message;
            const { isTold, serverId } = endpoint;
            const isSame = isSameClusterUuid(known, told, isTold ? serverId : undefined);
            answers.set(endpoint, { isOwn: !isTold, isSame, told });
            if (isSame === true && told.leaderId !== 0) resolve(answers);
          }
          if (left === 0) resolve(answers);
        });
      }
    });
  }

  #refuse({ history }: ReportedIdentity): void {
    const [before = 'none', now = 'none'] = [this.id, history].map(historyText);
    const explanation =
      `The zkl cluster has started without its data: its UUID was ${before}, and is ${now}. ` +
      'Restore a backup, or restart this application to use the new cluster';
    this.refusal = ownRefusal('CLUSTER_REPLACED', explanation);
    if (explanation === this.#lastExplanation) return;
    this.#lastExplanation = explanation;
    for (const listener of this.onUnrelated) listener(explanation);
  }

  #adopt(kind: HistoryChange['kind'], told: ReportedIdentity): void {
    const before = historyText(this.#known.history);
    this.#known = mergeReported(NOTHING_KNOWN, told);
    this.changes += 1;
    this.#router.resetForNewCluster();
    this.onChange({ kind, before, now: historyText(told.history) });
  }

  /**
   * Asks one server for its cluster UUID and members, without retries. Closing the client cancels
   * the request.
   */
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
      const timer = backgroundTimeout(giveUp, timeoutMs);
      this.#questions.add(giveUp);
      const request = create(ListMembersRequestSchema);
      const { listMembers } = ClusterService.method;
      const cancel = endpoint.first.channel.unary(listMembers, request, timeoutMs, end);
    });
  }
}
