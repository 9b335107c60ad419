import { compareZxid, joinOperations, systemClock, type Block, type RefusalReason, type Zxid } from '@zkl/consensus';
import { MemoryLogStore } from '@zkl/consensus/memory';
import { encodeCommand, type Command, type CommandTags, type Result } from '@zkl/wire';
import { silentLogger, type Logger } from '../base/logging/logger.ts';
import { composeReplica } from '../compose/compose-replica.ts';
import { Coordination } from '../coordination/coordination.ts';
import { Owners, type Amounts } from '../coordination/client-limits/per-owner-accounting.ts';
import type { ServerBounds } from '../coordination/internal-tuning-limits.ts';
import { secretHashOf } from '../coordination/session/session-access.ts';
import type { Propose } from '../coordination/session/stepwise-session-close.ts';
import { OperationCounts } from '../coordination/stream/operation-counts.ts';
import { LoopStalls } from '../metrics/loop-stalls.ts';
import { resolveOptions } from '../options/resolve-options.ts';
import type { Replica } from '../replica/replica.ts';
import type { RunContext } from '../compose/server-context.ts';
import { createAssert } from '../base/assert.ts';

/** The secret of every session that `openSession` opens. */
export const SECRET: Uint8Array = new Uint8Array(32);

export interface TestSettings {
  readonly limits?: Partial<RunContext['options']['limits']>;
  readonly timing?: Partial<RunContext['options']['timing']>;
  readonly shared?: Partial<Amounts>;
  readonly bounds?: Partial<ServerBounds>;
  readonly logger?: Logger;
}

const OPTIONS = resolveOptions({});
const SHARED = { requests: 100, requestBytes: 1e8, watches: 100, memoryBytes: 1e6, bufferedBytes: 1e7 };

/**
 * The real coordination layer and state of server 1. The test takes the place of consensus and of
 * the peers, so it decides when a write is applied and a barrier passes. Use it with fake timers.
 */
export class TestCoordination {
  readonly replica: Replica;
  readonly coordination: Coordination;
  readonly owners: Owners;
  /** While true, proposals and barriers wait in the two lists. Otherwise they take a microtask. */
  isManual = false;
  readonly proposals: Parameters<Propose>[] = [];
  readonly barriers: ((refusal: RefusalReason | undefined) => void)[] = [];
  readonly applyWaiters = new Set<{ zxid: Zxid; done: () => void }>();
  isLoading = false;
  hasQuorum = true;
  epoch = 1;
  /** The time of the blocks that are applied. */
  timeMs = 1;
  readonly #handlers = new Map<string, (...values: unknown[]) => void>();

  constructor({ limits, timing, shared, bounds, logger = silentLogger }: TestSettings = {}) {
    const allLimits = {
      ...OPTIONS.limits,
      historyChangesMax: 50,
      historyBytesMax: 65_536,
      dataBytesMax: 1e8,
      ...limits,
    };
    const options = { ...OPTIONS, limits: allLimits, timing: { ...OPTIONS.timing, ...timing } };
    const common = { options, logger, assert: createAssert(() => undefined) };
    const context: { [Name in keyof RunContext]?: unknown } = {
      ...common,
      logStore: new MemoryLogStore(),
      dependencies: {},
      loopStalls: new LoopStalls(systemClock),
      accessControl: { status: { enforced: false } },
      stateMemory: { verdict: 'unknown' },
      announcement: { isSettled: false },
    };
    this.replica = { ...composeReplica(context as RunContext), leaderTasks: [], quorumReachable: () => this.hasQuorum };
    const { node, digested, transport, view } = this.replica;
    Object.assign(node, { propose: this.#propose, readBarrier: this.#readBarrier, whenApplied: this.#whenApplied });
    Object.assign(digested, { isLoading: () => this.isLoading });
    Object.assign(transport, { on: this.#handlers.set.bind(this.#handlers) });
    this.owners = new Owners({ ...SHARED, ...shared }, silentLogger);
    const measures = { operations: new OperationCounts(), timingCommits: (propose: Propose) => propose };
    this.coordination = new Coordination(this.replica, { ...common, owners: this.owners, measures, bounds });
    view.open();
  }

  /** A follower's leader is server 2. */
  become(role: 'leading' | 'following' | 'looking', caughtUp: boolean = role !== 'looking'): this {
    const leader = { leading: 1, following: 2, looking: undefined }[role];
    const status = { role, serving: role !== 'looking', caughtUp, epoch: this.epoch, leader };
    this.coordination.onStatus(status);
    this.replica.view.update(status);
    return this;
  }

  /** Applies a write of another server's client. */
  apply(command: Command | Uint8Array, tags: CommandTags = {}): Result {
    const operation = 'kind' in command ? encodeCommand(command, tags) : command;
    const { epoch: prevEpoch, counter: prevCounter } = this.replica.state.appliedZxid;
    const firstCounter = prevEpoch === this.epoch ? prevCounter + 1 : 1;
    const payload = joinOperations([operation], operation.length);
    const { epoch, timeMs } = this;
    const block = { epoch, firstCounter, count: 1, timeMs, leader: 1, prevEpoch, prevCounter, payload };
    const result = this.replica.digested.apply(block as Block, true)[0]!;
    for (const waiter of [...this.applyWaiters]) {
      if (this.#hasApplied(waiter.zxid) && this.applyWaiters.delete(waiter)) waiter.done();
    }
    return result;
  }

  create(path: string): Zxid {
    return this.apply({ kind: 'create', path, data: null, mode: 'persistent' }).zxid;
  }

  openSession(timeoutMs = 4_000): Zxid {
    return this.apply({ kind: 'sessionOpen', timeoutMs, secretHash: secretHashOf(SECRET) }).zxid;
  }

  /** Applies the waiting proposals, and passes the waiting barriers. */
  commit(): void {
    for (const [operation, done] of this.proposals.splice(0)) done({ kind: 'applied', result: this.apply(operation) });
    for (const done of this.barriers.splice(0)) done(this.replica.view.serving ? undefined : 'noQuorum');
  }

  /** Delivers an event of the transport about server 2. */
  fromPeer(kind: Parameters<Replica['transport']['on']>[0], ...values: unknown[]): void {
    this.#handlers.get(kind)!(2, ...values);
  }

  /** The shared limits to which something is charged. */
  get charged(): string[] {
    return Object.entries(this.owners.total).flatMap(([limit, amount]) => (amount === 0 ? [] : limit));
  }

  #hasApplied(zxid: Zxid): boolean {
    return compareZxid(zxid, this.replica.state.appliedZxid) <= 0;
  }

  readonly #propose: Propose = (operation, done) => {
    this.proposals.push([operation, done]);
    if (!this.isManual) queueMicrotask(() => this.commit());
  };

  readonly #readBarrier: Replica['node']['readBarrier'] = (done) => {
    this.barriers.push(done);
    if (!this.isManual) queueMicrotask(() => this.commit());
  };

  readonly #whenApplied: Replica['node']['whenApplied'] = (zxid, done) => {
    const waiter = { zxid, done };
    if (this.#hasApplied(zxid)) done();
    else this.applyWaiters.add(waiter);
    return () => void this.applyWaiters.delete(waiter);
  };
}
