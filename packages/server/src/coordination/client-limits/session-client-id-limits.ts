import { compareZxid, formatZxid, sameZxid, ZXID_ZERO, type Zxid } from '@zkl/consensus';
import { DEFAULT_LIMITS, type Result, type ZnodeStateMachine } from '@zkl/state-machine';
import { LEVEL_OF_RESERVES, MAY_USE_RESERVE, readUtf8, type CommandReader } from '@zkl/wire';
import type { Failure } from '../../base/errors/request-failure.ts';
import { ReplicatedCharges } from './replicated-entry-owners.ts';
import type { Client, Owner } from './per-owner-accounting.ts';

/** Near a limit, each new charge checks this many old ones, so that under 1 % are out of date. */
const CHECKS_NEAR_LIMIT = 256;
/**
 * A burst of new charges gets only this many of those checks, or one frame of requests would block
 * the event loop. The next burst begins with the next applied write, or after `BURST_MS`.
 */
const CHECKS_PER_BURST = 16 * CHECKS_NEAR_LIMIT;
const BURST_MS = 100;
/** A new client id stays charged for this long even if it is not in the state yet. */
const APPLY_MS = 10_000;

/** Sessions and client ids of one owner, as servers report them to each other. */
export interface OwnerCharges {
  readonly owner: Owner;
  readonly sessions: readonly Zxid[];
  readonly clientIds: readonly string[];
}

/**
 * Applies the rule of `Owners` to sessions and client ids. Those are replicated and their owners
 * are not, so each server charges the ones that it admits, that attach to it, or that its peers
 * report. Otherwise every owner would seem to hold nothing after a failover or a restart.
 */
export class ReplicatedLimits {
  /** Called for each session that this server has admitted. */
  onOpened: ((session: Zxid, client: Client) => void) | undefined;
  readonly #state: ZnodeStateMachine;
  readonly #clientIdsMax: number;
  readonly #sessions: ReplicatedCharges<Zxid>;
  readonly #clientIds: ReplicatedCharges<{ readonly clientId: string; readonly atMs: number }>;
  /** For each open without a result, the time at which its session would have expired. */
  readonly #opening = new WeakMap<Owner, number[]>();
  /** The same for the opens that may use only the first half of the reserve, the oldest first. */
  readonly #openingInHalf = new Map<Owner, number>();
  #burst = { zxid: ZXID_ZERO, untilMs: 0, checks: 0 };

  /** @param clientsMax - The state machine's limit, without its reserve. */
  constructor(state: ZnodeStateMachine, clientsMax = DEFAULT_LIMITS.clientsMax) {
    this.#state = state;
    this.#clientIdsMax = clientsMax;
    this.#sessions = new ReplicatedCharges(
      'sessions',
      (id) => compareZxid(id, state.appliedZxid) > 0 || !!state.session(id),
    );
    this.#clientIds = new ReplicatedCharges(
      'clientIds',
      (id) => performance.now() - id.atMs < APPLY_MS || this.#has(id.clientId),
    );
  }

  /**
   * Returns the timeout for the `sessionOpen` of this owner, with MAY_USE_RESERVE if it holds
   * little. The state machine decides, so the limit is exact and a retry gets the same result.
   */
  opening(owner: Owner, timeoutMs: number): number {
    const { rules } = this.#state;
    const isNear = this.#isNearSessionsMax;
    owner.table.max.sessions = rules.limits.sessionsMax;
    this.#sessions.sweep(isNear ? this.#takeChecks() : 2);
    const nowMs = performance.now();
    const opening = this.#opening.get(owner)?.filter((untilMs) => untilMs > nowMs) ?? [];
    this.#opening.set(owner, opening);
    if (!owner.mayUseReserve('sessions', opening.length + 1)) {
      // `held` lacks the opens in flight, so a larger owner may have only one of those.
      if (!isNear || opening.length > 0 || !this.#fitsHalfReserve(owner, nowMs)) return timeoutMs;
      this.#openingInHalf.set(owner, nowMs + timeoutMs);
    }
    opening.push(nowMs + timeoutMs);
    return isNear && rules.level >= LEVEL_OF_RESERVES ? timeoutMs + MAY_USE_RESERVE : timeoutMs;
  }

  /** Takes the result of a `sessionOpen`. Returns the failure if the limit has refused it. */
  onOpenResult({ owner, permit }: Client, result: Result): Failure | undefined {
    this.#opening.get(owner)?.shift();
    this.#openingInHalf.delete(owner);
    if (result.kind === 'sessionOpened') {
      this.#sessions.add(formatZxid(result.session), result.session, owner, 'admitted');
      this.onOpened?.(result.session, { owner, permit });
    }
    if (result.kind !== 'error' || result.code !== 'TOO_MANY_SESSIONS') return undefined;
    return { ...owner.refuse('sessions', permit), zxid: result.zxid };
  }

  onAttached(session: Zxid, owner: Owner): void {
    this.#sessions.sweep(2);
    this.#sessions.add(formatZxid(session), session, owner, 'attached');
  }

  /** Takes a peer's report. A charge ends with its entry in this server's state, as any other. */
  onReported({ owner, sessions, clientIds }: OwnerCharges): void {
    this.#sessions.sweep(2 * sessions.length);
    const atMs = performance.now();
    for (const session of sessions) this.#sessions.add(formatZxid(session), session, owner, 'peer');
    for (const clientId of clientIds) this.#clientIds.add(clientId, { clientId, atMs }, owner, 'peer');
  }

  /**
   * Returns up to `count` sessions and as many client ids that the peers may not know. Far from the
   * limits there are none, since the owners decide nothing then.
   */
  *takeUnreported(count: number): Generator<OwnerCharges> {
    for (const charges of [this.#sessions, this.#clientIds]) charges.sweep(CHECKS_NEAR_LIMIT);
    for (const [owner, ids] of this.#clientIds.takeUnsent(count))
      yield { owner, sessions: [], clientIds: ids.map(({ clientId }) => clientId) };
    if (!this.#isNearSessionsMax) return;
    for (const [owner, sessions] of this.#sessions.takeUnsent(count)) yield { owner, sessions, clientIds: [] };
  }

  /** Call it when a peer has connected, which may have restarted or missed a report. */
  reportAllAgain(): void {
    for (const charges of [this.#sessions, this.#clientIds]) charges.markAllUnsent();
  }

  /**
   * Moves a ZooKeeper session, which opens before its client authenticates, to the caller. Fails if
   * it `isInReserve` only because its address holds little.
   */
  identify(session: Zxid, { owner, permit }: Client, isInReserve: boolean): Failure | undefined {
    const key = formatZxid(session);
    const before = this.#sessions.entries.get(key)?.owner;
    if (before?.caller !== '' || owner.caller === '') return undefined;
    const fits = owner.mayUseReserve('sessions', 1) || owner.mayUseHalfReserve('sessions', 1, this.#state.sessionCount);
    if (isInReserve && !fits) return owner.refuse('sessions', permit);
    this.#sessions.add(key, session, owner, 'attached');
    return undefined;
  }

  /** The open sessions that this server has admitted. Also brings `held.sessions` up to date. */
  sessions(): { readonly session: Zxid; readonly owner: Owner }[] {
    this.#sessions.sweep(Infinity);
    return [...this.#sessions.entries.values()]
      .filter(({ source }) => source === 'admitted')
      .map(({ value, owner }) => ({ session: value, owner }));
  }

  /** Checks the write in `reader`. To keep that cheap, only the ids in the reserve are charged. */
  clientIdFailure(reader: CommandReader, { owner, permit }: Client): Failure | undefined {
    if (!reader.hasWriteId || reader.answeredThrough > 0) return undefined;
    this.#clientIds.sweep(2);
    if (this.#state.clientCount < this.#clientIdsMax) return undefined;
    const clientId = readUtf8(reader.bytes, reader.clientStart, reader.clientEnd);
    if (this.#clientIds.entries.has(clientId) || this.#has(clientId)) return undefined;
    this.#clientIds.sweep(this.#takeChecks());
    owner.table.max.clientIds = this.#clientIdsMax;
    if (!owner.mayUseReserve('clientIds', 1)) return owner.refuse('clientIds', permit);
    this.#clientIds.add(clientId, { clientId, atMs: performance.now() }, owner, 'admitted');
    return undefined;
  }

  /** Releases all charges, because the owners outlive this state. */
  stop(): void {
    for (const charges of [this.#sessions, this.#clientIds]) charges.sweep(Infinity, true);
  }

  /** The number of old charges to check for a new one, near a limit. */
  #takeChecks(): number {
    const [zxid, nowMs] = [this.#state.appliedZxid, performance.now()];
    if (!sameZxid(zxid, this.#burst.zxid) || nowMs > this.#burst.untilMs)
      this.#burst = { zxid, untilMs: nowMs + BURST_MS, checks: 0 };
    this.#burst.checks += CHECKS_NEAR_LIMIT;
    return this.#burst.checks <= CHECKS_PER_BURST ? CHECKS_NEAR_LIMIT : 2;
  }

  get #isNearSessionsMax(): boolean {
    return 2 * this.#state.sessionCount >= this.#state.rules.limits.sessionsMax;
  }

  /**
   * The state machine knows only the whole reserve, so this assumes the worst case: other opens
   * fill the limit first, and then all that were admitted to the first half succeed.
   */
  #fitsHalfReserve(owner: Owner, nowMs: number): boolean {
    for (const [other, untilMs] of this.#openingInHalf) {
      if (untilMs > nowMs) break;
      this.#openingInHalf.delete(other);
    }
    const { rules, sessionCount } = this.#state;
    const total = Math.max(sessionCount, rules.limits.sessionsMax) + this.#openingInHalf.size + 1;
    return owner.mayUseHalfReserve('sessions', 1, total);
  }

  #has(clientId: string): boolean {
    return this.#state.isAnswered({ clientId, requestId: 0 });
  }
}
