import { compareZxid, formatZxid, type Zxid } from '@zkl/consensus';
import { DEFAULT_LIMITS, type Result, type ZnodeStateMachine } from '@zkl/state-machine';
import { LEVEL_OF_RESERVES, MAY_USE_RESERVE, readUtf8, type CommandReader } from '@zkl/wire';
import type { Failure } from '../../base/failure.js';
import type { Client, Owner } from './owners.js';

/** Near a limit, each new charge checks this many old ones, so that under 1 % are out of date. */
const CHECKS_NEAR_LIMIT = 256;
/** A new client id stays charged for this long even if it is not in the state yet. */
const APPLY_MS = 10_000;

/**
 * Applies the rule of `Owners` to sessions and client ids. Those are replicated and their owners
 * are not, so each server charges the ones that it admits.
 */
export class ReplicatedLimits {
  /** Called for each session that this server has admitted. */
  onOpened: ((session: Zxid, client: Client) => void) | undefined;
  readonly #state: ZnodeStateMachine;
  readonly #clientIdsMax: number;
  readonly #sessions: Charges<Zxid>;
  readonly #clientIds: Charges<{ readonly clientId: string; readonly atMs: number }>;
  /** For each open without a result, the time at which its session would have expired. */
  readonly #opening = new WeakMap<Owner, number[]>();

  /** @param clientsMax - The state machine's limit, without its reserve. */
  constructor(state: ZnodeStateMachine, clientsMax = DEFAULT_LIMITS.clientsMax) {
    this.#state = state;
    this.#clientIdsMax = clientsMax;
    this.#sessions = new Charges('sessions', (id) => compareZxid(id, state.appliedZxid) > 0 || !!state.session(id));
    this.#clientIds = new Charges(
      'clientIds',
      (id) => performance.now() - id.atMs < APPLY_MS || this.#has(id.clientId),
    );
  }

  /**
   * Returns the timeout for the `sessionOpen` of this owner, with MAY_USE_RESERVE if it holds
   * little. The state machine decides, so the limit is exact and a retry gets the same result.
   */
  opening(owner: Owner, timeoutMs: number): number {
    const { rules, sessionCount } = this.#state;
    const isNear = 2 * sessionCount >= (owner.table.max.sessions = rules.limits.sessionsMax);
    this.#sessions.sweep(isNear ? CHECKS_NEAR_LIMIT : 2);
    const nowMs = performance.now();
    const opening = this.#opening.get(owner)?.filter((untilMs) => untilMs > nowMs) ?? [];
    this.#opening.set(owner, opening);
    // `sessionCount` lacks the opens in flight, so a larger owner may have only one of those.
    const isWithinHalf = isNear && opening.length === 0 && owner.mayUseHalfReserve('sessions', 1, sessionCount + 1);
    if (!isWithinHalf && !owner.mayUseReserve('sessions', opening.length + 1)) return timeoutMs;
    opening.push(nowMs + timeoutMs);
    return isNear && rules.level >= LEVEL_OF_RESERVES ? timeoutMs + MAY_USE_RESERVE : timeoutMs;
  }

  /** Takes the result of a `sessionOpen`. Returns the failure if the limit has refused it. */
  onOpenResult({ owner, permit }: Client, result: Result): Failure | undefined {
    this.#opening.get(owner)?.shift();
    if (result.kind === 'sessionOpened') {
      this.#sessions.add(formatZxid(result.session), result.session, owner);
      this.onOpened?.(result.session, { owner, permit });
    }
    if (result.kind !== 'error' || result.code !== 'TOO_MANY_SESSIONS') return undefined;
    return { ...owner.refuse('sessions', permit), zxid: result.zxid };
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
    this.#sessions.entries.delete(key);
    before.add('sessions', -1);
    this.#sessions.add(key, session, owner);
    return undefined;
  }

  /** The open sessions that this server has admitted. Also brings `held.sessions` up to date. */
  sessions(): { readonly session: Zxid; readonly owner: Owner }[] {
    this.#sessions.sweep(Infinity);
    return [...this.#sessions.entries.values()].map(({ value, owner }) => ({ session: value, owner }));
  }

  /** Checks the write in `reader`. To keep that cheap, only the ids in the reserve are charged. */
  clientIdFailure(reader: CommandReader, { owner, permit }: Client): Failure | undefined {
    if (!reader.hasWriteId || reader.answeredThrough > 0) return undefined;
    this.#clientIds.sweep(2);
    if (this.#state.clientCount < this.#clientIdsMax) return undefined;
    const clientId = readUtf8(reader.bytes, reader.clientStart, reader.clientEnd);
    if (this.#clientIds.entries.has(clientId) || this.#has(clientId)) return undefined;
    this.#clientIds.sweep(CHECKS_NEAR_LIMIT);
    owner.table.max.clientIds = this.#clientIdsMax;
    if (!owner.mayUseReserve('clientIds', 1)) return owner.refuse('clientIds', permit);
    this.#clientIds.add(clientId, { clientId, atMs: performance.now() }, owner);
    return undefined;
  }

  /** Releases all charges, because the owners outlive this state. */
  stop(): void {
    for (const charges of [this.#sessions, this.#clientIds]) charges.sweep(Infinity, true);
  }

  #has(clientId: string): boolean {
    return this.#state.isAnswered({ clientId, requestId: 0 });
  }
}

/** Entries of the replicated state and their owners. Only `sweep` notices an entry's end. */
class Charges<T> {
  readonly entries = new Map<string, { readonly value: T; readonly owner: Owner }>();
  readonly #limit: 'sessions' | 'clientIds';
  readonly #exists: (value: T) => boolean;
  #cursor: ReturnType<Charges<T>['entries']['entries']>;

  constructor(limit: 'sessions' | 'clientIds', exists: (value: T) => boolean) {
    this.#limit = limit;
    this.#exists = exists;
    this.#cursor = this.entries.entries();
  }

  add(key: string, value: T, owner: Owner): void {
    if (this.entries.has(key)) return;
    this.entries.set(key, { value, owner });
    owner.add(this.#limit, 1);
  }

  /** Checks the next `count` entries in turn, and releases those that have ended. */
  sweep(count: number, haveAllEnded = false): void {
    for (let left = Math.min(count, this.entries.size); left > 0; left--) {
      const [key, { value, owner }] =
        this.#cursor.next().value ?? (this.#cursor = this.entries.entries()).next().value!;
      if (!haveAllEnded && this.#exists(value)) continue;
      this.entries.delete(key);
      owner.add(this.#limit, -1);
    }
  }
}
