import type { Input, MemberChange, Ready } from '../core/core-io.ts';
import type { ServerId } from '../core/server-id.ts';
import type { Zxid } from '../core/zxid.ts';
import { addressFault } from './member-list-codec.ts';
import { MembershipError, type MembershipErrorCode } from './membership-error.ts';

type RequestInput = Extract<Input, { kind: 'changeMembers' | 'transferLeadership' }>;

interface Request<T> {
  resolve(result: T): void;
  fail(code: MembershipErrorCode): void;
}

/**
 * The membership changes and leadership transfers that have no result yet. The core accepts one at
 * a time and rejects the others in the next turn, so they cannot accumulate.
 */
export class MembershipRequests {
  readonly #whenApplied: (zxid: Zxid, done: () => void) => void;
  readonly #changes = new Map<number, Request<Zxid>>();
  readonly #transfers = new Map<number, Request<ServerId>>();
  /** The callbacks that resolve membership changes which are committed but not yet applied. */
  readonly #committed = new Set<() => void>();
  /** The membership changes and leadership transfers that wait for the core's next turn. */
  readonly #queued: RequestInput[] = [];
  #ticket = 0;

  constructor(whenApplied: (zxid: Zxid, done: () => void) => void) {
    this.#whenApplied = whenApplied;
  }

  /** False while the core works on a change or a transfer. */
  get hasTransfer(): boolean {
    return this.#transfers.size > 0;
  }

  get isEmpty(): boolean {
    return this.#changes.size === 0 && this.#transfers.size === 0;
  }

  change(change: MemberChange): Promise<Zxid> {
    const request = 'membership change';
    // Validate the addresses here: the core ignores them, and failing to encode a block is fatal.
    const fault = change.members.map(({ address }) => addressFault(address)).find(Boolean);
    if (fault !== undefined) return Promise.reject(new MembershipError(request, 'invalidChange', fault));
    return new Promise((resolve, reject) => {
      const ticket = ++this.#ticket;
      this.#changes.set(ticket, { resolve, fail: (code) => reject(new MembershipError(request, code)) });
      this.#queued.push({ kind: 'changeMembers', ticket, change });
    });
  }

  transfer(to: ServerId | undefined): Promise<ServerId> {
    return new Promise((resolve, reject) => {
      const ticket = ++this.#ticket;
      this.#transfers.set(ticket, {
        resolve,
        fail: (code) => reject(new MembershipError('leadership transfer', code)),
      });
      this.#queued.push({ kind: 'transferLeadership', ticket, to });
    });
  }

  /** Returns the next request for the core, if there is one. */
  next(): RequestInput | undefined {
    return this.#queued.shift();
  }

  settle({ changes, transfers }: Pick<Ready, 'changes' | 'transfers'>): void {
    for (const { ticket, outcome } of changes) {
      const request = take(this.#changes, ticket);
      if (outcome.kind === 'committed') this.#resolveWhenApplied(request, outcome.zxid);
      else request?.fail(outcome.kind === 'refused' ? outcome.reason : 'interrupted');
    }
    for (const { ticket, outcome } of transfers) {
      const request = take(this.#transfers, ticket);
      if (outcome.kind === 'transferred') request?.resolve(outcome.leader);
      else request?.fail(outcome.kind === 'refused' ? outcome.reason : 'interrupted');
    }
  }

  /** Settles all membership changes and leadership transfers, because the node has stopped. */
  endAll(): void {
    const unseen = new Set(this.#queued.splice(0).map(({ ticket }) => ticket));
    for (const requests of [this.#changes, this.#transfers]) {
      for (const [ticket, request] of requests) request.fail(unseen.has(ticket) ? 'leaving' : 'interrupted');
      requests.clear();
    }
    for (const resolve of this.#committed) resolve();
  }

  #resolveWhenApplied(request: Request<Zxid> | undefined, zxid: Zxid): void {
    const resolve = (): void => {
      this.#committed.delete(resolve);
      request?.resolve(zxid);
    };
    this.#committed.add(resolve);
    this.#whenApplied(zxid, resolve);
  }
}

function take<T>(requests: Map<number, T>, ticket: number): T | undefined {
  const request = requests.get(ticket);
  requests.delete(ticket);
  return request;
}
