import { sample } from '@zkl/dev-tools/sample';
import { firstSeed } from '@zkl/dev-tools/seeds';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  LEVEL_OF_ZOOKEEPER,
  OPEN_ACL,
  SUPER_AUTH_ID,
  type Acl,
  type AuthId,
  type Command,
  type Compare,
  type CreateCommand,
  type Result,
  type SessionId,
  type TransactionOperation,
  type WriteId,
} from '@zkl/wire';
import { COMMAND_KINDS, LEVEL_OF_KEPT_QUOTAS } from '@zkl/wire/internal';
import { endOfWrite, type CommittedBlock } from './committed-block.ts';
import { ChangeHistory } from './history/change-history.ts';
import { ChangeView } from './history/change-view.ts';
import { DEFAULT_LIMITS, type StateLimits } from './limits.ts';
import { blockOf, encodeWrite, bytesOf, clockAt, Feeder, type Write } from './testing/block-feeder.ts';
import { dump, stream } from './testing/dump.ts';
import { makeRandom } from './testing/random.ts';
import { keyOf, Model, type ModelChange } from './testing/model.ts';
import { ZnodeStateMachine } from './znode-state-machine.ts';

/** Small enough that a few znodes fill several slabs, and cause compaction. */
const TINY_SLAB_BYTES = 128;

const names = [
  'a',
  'b',
  'c',
  'é',
  '中',
  '__proto__',
  'constructor',
  'toString',
  'a b',
  '.x',
  '...',
  'a-much-longer-name-than-others',
];
const badPaths = [
  '',
  'a',
  '//',
  '/a/',
  '/a//b',
  '/.',
  '/a/..',
  '/\u0000',
  '/a\u007f',
  '/\ud83d\ude00',
  '/a/./b',
  '/zkl/',
];

/** Generates paths from only a few names, so that most writes find an existing znode. */
const pathArbitrary = fc.oneof(
  {
    weight: 20,
    arbitrary: fc.constantFrom(
      '/a',
      '/a',
      '/b',
      '/b',
      '/c',
      '/a/a',
      '/a/b',
      '/b/a',
      '/b/b',
      '/a/a/a',
      '/a/b/a',
      '/b/a/b',
    ),
  },
  {
    weight: 3,
    arbitrary: fc
      .array(fc.constantFrom(...names), { minLength: 1, maxLength: 2 })
      .map((parts) => `/${parts.join('/')}`),
  },
  { weight: 2, arbitrary: fc.constantFrom('/', '/zkl', '/zkl/register') },
  { weight: 1, arbitrary: fc.constantFrom(...badPaths) },
);

const dataArbitrary = fc.oneof(
  { weight: 1, arbitrary: fc.constant(null) },
  { weight: 6, arbitrary: fc.uint8Array({ maxLength: 40 }) },
  { weight: 2, arbitrary: fc.uint8Array({ minLength: 100, maxLength: 300 }) },
);

const versionArbitrary = fc.constantFrom(-1, -1, -1, -1, -1, -1, 0, 1);
const valueArbitrary = fc
  .constantFrom('', 'x', 'yy')
  .map((text) => new Uint8Array([...text].map((c) => c.charCodeAt(0))));

const modeArbitrary = fc.oneof(
  { weight: 6, arbitrary: fc.constant({ mode: 'persistent' as const }) },
  { weight: 2, arbitrary: fc.constant({ mode: 'persistentSequential' as const }) },
  { weight: 4, arbitrary: fc.constantFrom({ mode: 'ephemeral' as const }, { mode: 'ephemeralSequential' as const }) },
  { weight: 2, arbitrary: fc.constant({ mode: 'container' as const }) },
  {
    weight: 2,
    arbitrary: fc.record({
      mode: fc.constantFrom('ttl' as const, 'ttlSequential' as const),
      ttlMs: fc.constantFrom(0, 1, 1, 1, 20, 20, 60, 2 ** 40 - 1, 2 ** 40),
    }),
  },
);

const createArbitrary: fc.Arbitrary<CreateCommand> = fc
  .tuple(
    modeArbitrary,
    fc.oneof(
      { weight: 5, arbitrary: pathArbitrary },
      { weight: 1, arbitrary: fc.constantFrom('/', '/a/', '/b/', '/a/.') },
    ),
    dataArbitrary,
    fc.constantFrom(false, false, true),
  )
  .map(([mode, path, data, ifAbsent]) => ({ kind: 'create' as const, path, data, ...mode, ifAbsent }));

const setArbitrary = fc.record({
  kind: fc.constant('set' as const),
  path: pathArbitrary,
  data: dataArbitrary,
  expectedVersion: versionArbitrary,
});

function removeArbitrary<K extends 'delete' | 'deleteRecursive' | 'check'>(
  kind: K,
): fc.Arbitrary<{ kind: K; path: string; expectedVersion: number }> {
  return fc.record({ kind: fc.constant(kind), path: pathArbitrary, expectedVersion: versionArbitrary });
}

const operationArbitrary: fc.Arbitrary<TransactionOperation> = fc.oneof(
  { weight: 6, arbitrary: createArbitrary },
  { weight: 4, arbitrary: setArbitrary },
  { weight: 3, arbitrary: removeArbitrary('delete') },
  { weight: 1, arbitrary: removeArbitrary('deleteRecursive') },
  { weight: 1, arbitrary: removeArbitrary('check') },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constantFrom('get' as const, 'exists' as const, 'checkAbsent' as const),
      path: pathArbitrary,
    }),
  },
);

const operatorArbitrary = fc.constantFrom('=' as const, '!=' as const, '<' as const, '>' as const);
const smallZxid = fc.record({ epoch: fc.constantFrom(1, 2), counter: fc.nat(40) });
const compareArbitrary: fc.Arbitrary<Compare> = fc.oneof(
  fc.record({
    path: pathArbitrary,
    operator: operatorArbitrary,
    target: fc.constantFrom('version' as const, 'cversion' as const),
    operand: fc.nat(3),
  }),
  fc.record({
    path: pathArbitrary,
    operator: operatorArbitrary,
    target: fc.constantFrom('czxid' as const, 'mzxid' as const),
    operand: smallZxid,
  }),
  fc.record({
    path: pathArbitrary,
    operator: operatorArbitrary,
    target: fc.constant('value' as const),
    operand: dataArbitrary,
  }),
  fc.record({
    path: pathArbitrary,
    operator: operatorArbitrary,
    target: fc.constant('exists' as const),
    operand: fc.boolean(),
  }),
);

const bound = fc.option(fc.integer({ min: 2, max: 12 }), { nil: undefined });
const quotaArbitrary = fc.option(
  fc.record({
    countSoft: bound,
    countHard: bound,
    bytesSoft: bound,
    bytesHard: fc.option(fc.nat(400), { nil: undefined }),
  }),
  { nil: null },
);

/** A generated command, or a template that becomes one once the sessions and znodes are known. */
type Plan =
  | { readonly kind: 'command'; readonly command: Command }
  | {
      readonly kind: 'guarded';
      readonly command: Command;
      readonly authIds: readonly AuthId[];
      readonly isStale: boolean;
    }
  | { readonly kind: 'attach' }
  | { readonly kind: 'expire'; readonly picks: readonly number[] }
  | { readonly kind: 'reap'; readonly picks: readonly number[] };

const parentsArbitrary: fc.Arbitrary<Command> = fc
  .tuple(
    createArbitrary,
    fc.constantFrom('', '', '/a', '/c/a', '/c/é/', '/c/c/c/c/c'),
    fc.constantFrom(0, 0, 0, 1, 2),
    fc.boolean(),
    fc.constantFrom(undefined, true as const),
  )
  .map(([create, below, requiredDepth, isPut, containers]) => {
    const common = { path: create.path + below, data: create.data, requiredDepth };
    return isPut
      ? { kind: 'put', ...common, ttlMs: create.ttlMs }
      : { ...create, kind: 'createWithParents', ...common, containers };
  });

const commandArbitrary: fc.Arbitrary<Command> = fc.oneof(
  { weight: 8, arbitrary: parentsArbitrary },
  // Few paths and TTLs, so that many of these are renewals.
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant('put' as const),
      path: fc.constantFrom('/c', '/a/b', '/a/b/a'),
      data: dataArbitrary,
      ttlMs: fc.constantFrom(20, 20, 20, 60, undefined),
    }),
  },
  { weight: 10, arbitrary: createArbitrary },
  { weight: 6, arbitrary: setArbitrary },
  { weight: 4, arbitrary: removeArbitrary('delete') },
  { weight: 1, arbitrary: removeArbitrary('deleteRecursive') },
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant('transaction' as const),
      compares: fc.array(compareArbitrary, { maxLength: 2 }),
      then: fc.array(operationArbitrary, { maxLength: 6 }),
      else: fc.array(operationArbitrary, { maxLength: 4 }),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('setQuota' as const), path: pathArbitrary, quota: quotaArbitrary }),
  },
  {
    weight: 5,
    arbitrary: fc.record({
      kind: fc.constant('sessionOpen' as const),
      timeoutMs: fc.constantFrom(500, 500, 500, 0, 86_400_000, 86_400_001),
      secretHash: fc.uint8Array({ minLength: 32, maxLength: 32 }),
    }),
  },
  { weight: 1, arbitrary: fc.constant({ kind: 'sessionClose' as const }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('registerWrite' as const), value: valueArbitrary }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('registerGuess' as const), value: valueArbitrary }) },
);

const ids = [
  { scheme: 'digest', id: 'ann:x' },
  { scheme: 'x509', id: 'CN=bob' },
  { scheme: 'ip', id: '10.0.0.1' },
];
const entryArbitrary = fc
  .tuple(fc.oneof(fc.constant(31), fc.nat(31)), fc.constantFrom(...ids, { scheme: 'world', id: 'anyone' }))
  .map(([permissions, id]) => ({ permissions, ...id }));
/** Often an ACL that another znode has, so that reference counts go above 1. */
const aclArbitrary: fc.Arbitrary<Acl> = fc.oneof(
  fc.constantFrom(OPEN_ACL, ...ids.map((id) => [{ permissions: 31, ...id }])),
  fc.array(entryArbitrary, { minLength: 1, maxLength: 3 }),
);

const guardedChangeArbitrary = fc.oneof(
  fc.tuple(createArbitrary, aclArbitrary).map(([create, acl]) => ({ ...create, ifAbsent: false, acl })),
  setArbitrary,
  removeArbitrary('delete'),
);

const guardedArbitrary: fc.Arbitrary<Plan> = fc.record({
  kind: fc.constant('guarded' as const),
  command: fc.oneof(
    guardedChangeArbitrary,
    fc.record({
      kind: fc.constant('setAcl' as const),
      path: pathArbitrary,
      acl: aclArbitrary,
      expectedVersion: versionArbitrary,
    }),
    fc
      .array(fc.oneof(guardedChangeArbitrary, removeArbitrary('check')), { maxLength: 7 })
      .map((then) => ({ kind: 'transaction' as const, compares: [], then, else: [] })),
  ),
  authIds: fc.oneof({ weight: 9, arbitrary: fc.subarray(ids) }, { weight: 1, arbitrary: fc.constant([SUPER_AUTH_ID]) }),
  isStale: fc.nat(15).map((number) => number === 7),
});

const planArbitrary: fc.Arbitrary<Plan> = fc.oneof(
  { weight: 18, arbitrary: guardedArbitrary },
  { weight: 1, arbitrary: fc.constant({ kind: 'attach' as const }) },
  { weight: 30, arbitrary: fc.record({ kind: fc.constant('command' as const), command: commandArbitrary }) },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant('expire' as const), picks: fc.array(fc.nat(), { maxLength: 3 }) }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('reap' as const), picks: fc.array(fc.nat(), { maxLength: 4 }) }),
  },
);

const writeIdArbitrary: fc.Arbitrary<WriteId> = fc.record({
  clientId: fc.constantFrom('a', 'b', 'c', 'd', '__proto__', 'é'),
  requestId: fc.constantFrom(1, 1, 1, 2, 2, 3, 4, 5, 9),
  answeredThrough: fc.constantFrom(0, 0, 0, 0, 0, 0, 1, 2, 4),
});

const raiseTo = (level: number, limits: { valueBytesMax: number; sessionsMax: number }): Command => ({
  kind: 'raiseLevel',
  level,
  limits,
  history: { id: new Uint8Array(16) },
});

/**
 * The writes that start every generated sequence. Without them, most writes would find no znode.
 */
const prelude = (level: number, { valueBytesMax, sessionsMax }: StateLimits): PlannedWrite[] =>
  [
    raiseTo(Math.min(level, 7), { valueBytesMax, sessionsMax }),
    { kind: 'sessionOpen' as const, timeoutMs: 500, secretHash: new Uint8Array(32) },
    ...['/a', '/b', '/a/a', '/b/a'].map((path) => ({
      kind: 'create' as const,
      path,
      data: new Uint8Array(3),
      mode: path === '/b' ? ('container' as const) : ('persistent' as const),
    })),
    ...(level < LEVEL_OF_KEPT_QUOTAS
      ? []
      : [
          // The container is from before the raise, and so is its value.
          { kind: 'set' as const, path: '/b', data: new Uint8Array(2), expectedVersion: -1 },
          raiseTo(level, { valueBytesMax, sessionsMax }),
          { kind: 'setQuota' as const, path: '/a/a', quota: {} },
        ]),
  ].map((command) => ({ plan: { kind: 'command', command }, writeId: undefined, ordered: false, session: undefined }));

const levelArbitrary = fc.constantFrom(0, LEVEL_OF_ZOOKEEPER, LEVEL_OF_ZOOKEEPER, LEVEL_OF_KEPT_QUOTAS);

/** A generated write whose session is chosen when it is applied, usually from the open ones. */
interface PlannedWrite {
  readonly plan: Plan;
  readonly writeId: WriteId | undefined;
  readonly ordered: boolean;
  readonly session: number | undefined;
  readonly keepsQuotas?: boolean;
}

const writeArbitrary: fc.Arbitrary<PlannedWrite> = fc.record({
  plan: planArbitrary,
  writeId: fc.oneof({ weight: 3, arbitrary: fc.constant(undefined) }, { weight: 1, arbitrary: writeIdArbitrary }),
  ordered: fc.constantFrom(true, false, false),
  session: fc.option(fc.nat(20), { nil: undefined, freq: 4 }),
  keepsQuotas: fc.constantFrom(true, true, false),
});

function levelOf(command: Command): number {
  if (command.kind === 'put' && command.ttlMs !== undefined) return COMMAND_KINDS.putWithTtl.level;
  if (command.kind === 'createWithParents' && command.containers) return COMMAND_KINDS.createWithContainers.level;
  return COMMAND_KINDS[command.kind].level;
}

/** Turns generated plans into concrete writes, and tracks the sessions that were opened. */
class Planner {
  readonly sessions: SessionId[] = [];

  write({ plan, writeId, ordered, session, keepsQuotas }: PlannedWrite, machine: ZnodeStateMachine): Write {
    const isMarked = keepsQuotas === true && machine.rules.level >= LEVEL_OF_KEPT_QUOTAS;
    const tags = { writeId, ordered: ordered && writeId !== undefined, keepsQuotas: isMarked };
    const owner = session === undefined ? undefined : this.#session(session, machine);
    const command = this.#command(plan, machine);
    // A close must name a session, so use a non-existent one if none was opened.
    const required = this.#session(session ?? 0, machine) ?? { epoch: 9, counter: 9 };
    if (plan.kind === 'guarded' && command === plan.command) {
      const attachment = Math.abs((machine.session(required)?.attachment ?? 0) - Number(plan.isStale));
      return { command, ...tags, session: required, guard: { attachment, authIds: plan.authIds } };
    }
    return { command, ...tags, session: ['sessionClose', 'sessionAttach'].includes(command.kind) ? required : owner };
  }

  learn(results: readonly Result[]): void {
    for (const result of results) if (result.kind === 'sessionOpened') this.sessions.push(result.session);
  }

  /** Picks a session: usually the newest open one, and otherwise one of the last three. */
  #session(pick: number, machine: ZnodeStateMachine): SessionId | undefined {
    const open = this.sessions.filter((id) => machine.session(id) !== undefined);
    if (pick < 17) return open.at(-1);
    const recent = this.sessions.slice(-3);
    return recent[pick % Math.max(1, recent.length)];
  }

  #command(plan: Plan, machine: ZnodeStateMachine): Command {
    if (plan.kind === 'command' && plan.command.kind === 'transaction' && machine.rules.level >= LEVEL_OF_KEPT_QUOTAS) {
      // The model does not know the marker of implicit containers.
      const isPlain = ({ kind, path }: TransactionOperation): boolean => kind !== 'exists' || path !== '/';
      return { ...plan.command, then: plan.command.then.filter(isPlain), else: plan.command.else.filter(isPlain) };
    }
    if (plan.kind === 'command') {
      const isTooNew = levelOf(plan.command) > machine.rules.level;
      return isTooNew ? { kind: 'reap', nodes: [] } : plan.command;
    }
    if (plan.kind === 'guarded' || plan.kind === 'attach') {
      if (machine.rules.level < LEVEL_OF_ZOOKEEPER) return { kind: 'reap', nodes: [] };
      return plan.kind === 'guarded' ? plan.command : { kind: 'sessionAttach' };
    }
    if (plan.kind === 'expire') {
      const sessions = plan.picks.map((pick) => this.#session(pick, machine) ?? { epoch: 3, counter: pick });
      return { kind: 'sessionsExpire', sessions };
    }
    // Mix znodes that are due for reaping with ones that are not, or that have a different czxid.
    const refs = [...machine.emptyContainers(3), ...machine.expiredTtl(clockAt(machine.timeMs), 3)];
    const others = plan.picks.map((pick) => {
      const path = `/${names[pick % names.length]}`;
      const answer = machine.exists(path);
      const czxid = answer.kind === 'exists' ? answer.stat?.czxid : undefined;
      return { path, czxid: czxid ?? { epoch: 1, counter: pick % 9 } };
    });
    return { kind: 'reap', nodes: [...refs, ...others] };
  }
}

const limits = {
  ...DEFAULT_LIMITS,
  valueBytesMax: 250,
  repliesPerClientMax: 3,
  clientsMax: 4,
  replyBytesMax: 1200,
  clientRetentionMs: 60,
  recursiveNodesMax: 6,
  transactionOperationsMax: 5,
  sessionsMax: 3,
  quotasMax: 3,
};

/** The model has no reserves, so at a level that has them, a run must not reach their limits. */
const limitsAt = (level: number): StateLimits =>
  level < LEVEL_OF_KEPT_QUOTAS ? limits : { ...limits, clientsMax: 100, replyBytesMax: 1 << 20 };

const blocks = fc.array(
  fc.record({
    writes: fc.array(writeArbitrary, { minLength: 1, maxLength: 8, size: 'max' }),
    newEpoch: fc.constantFrom(false, false, true),
    stepMs: fc.integer({ min: -20, max: 40 }),
    leader: fc.integer({ min: 1, max: 3 }),
    cuts: fc.nat(255),
  }),
  { maxLength: 30, size: 'max' },
);

function expectSame(machine: ZnodeStateMachine, model: Model): void {
  const nodes = dump(machine);
  const expected = [...model.nodes].map(([path, node]) => [
    path,
    { data: node.data === null ? null : [...node.data], stat: node.stat },
  ]);
  expect(Object.fromEntries(nodes)).toEqual(Object.fromEntries(expected as [string, unknown][]));
  expect(nodes.size).toBe(model.nodes.size);
  expect(machine.znodeCount).toBe(model.nodes.size);
  expect(machine.clientCount).toBe(model.clients.size);
  expect(machine.register()).toMatchObject({ guesses: model.guesses, hits: model.hits });
  expect(machine.timeMs).toBe(model.timeMs);
  expectSameSessions(machine, model);
  expectSameCounts(machine, model);
  expectSameAcls(machine, model);
}

function expectSameAcls(machine: ZnodeStateMachine, model: Model): void {
  for (const [path, { acl }] of model.nodes) expect(machine.aclOf(path)).toEqual(acl);
  const textOf = (acl: Acl): string =>
    acl.map(({ permissions, scheme, id }) => `${permissions} ${scheme} ${id}`).join();
  const restricted = [...model.nodes].filter(([, { acl }]) => textOf(acl) !== textOf(OPEN_ACL));
  expect([...machine.pathsWithAcl()].sort()).toEqual(restricted.map(([path]) => path).sort());
  expect(machine.aclCount).toBe(new Set(restricted.map(([, { acl }]) => textOf(acl))).size);
}

/** Splits a block before each write whose bit is set in `cuts`. */
function split(block: CommittedBlock, cuts: number): CommittedBlock[] {
  const parts: CommittedBlock[] = [];
  for (let next = 1, first = 0, start = 0, end = 0; next <= block.count; next++) {
    end = endOfWrite(block.payload, end);
    if (next < block.count && (cuts & (1 << next)) === 0) continue;
    const payload = block.payload.subarray(start, end);
    parts.push({ ...block, firstCounter: block.firstCounter + first, count: next - first, payload });
    [first, start] = [next, end];
  }
  return parts;
}

function expectSameSessions(machine: ZnodeStateMachine, model: Model): void {
  const sessions = [...machine.sessions()];
  expect(machine.sessionCount).toBe(model.sessions.size);
  expect(sessions.length).toBe(model.sessions.size);
  expect(machine.ephemeralCount).toBe(sessions.reduce((sum, { ephemerals }) => sum + ephemerals, 0));
  for (const session of sessions) {
    expect(model.sessions.get(keyOf(session.id))).toEqual({
      timeoutMs: session.timeoutMs,
      secretHash: session.secretHash,
      attachment: session.attachment,
    });
    expect(machine.session(session.id)).toEqual(session);
    const owned = [...model.nodes].filter(([, { stat }]) => keyOf(stat.ephemeralOwner) === keyOf(session.id));
    expect(machine.ephemerals(session.id).sort()).toEqual(owned.map(([path]) => path).sort());
    expect(session.ephemerals).toBe(owned.length);
  }
}

function expectSameCounts(machine: ZnodeStateMachine, model: Model): void {
  for (const [path, { quota }] of model.nodes) {
    const { count, bytes } = model.usage(path);
    expect(machine.count(path)).toEqual({ kind: 'count', count: count - 1 });
    const used = quota === undefined ? { count: 0, bytes: 0 } : { count, bytes };
    expect(machine.quota(path)).toEqual({ kind: 'quota', quota, ...used });
  }
  const emptied = [...model.nodes].filter(
    ([, node]) => node.kind === 'container' && node.creates > 0 && node.children.size === 0,
  );
  expect(new Set(machine.emptyContainers(1000).map(({ path }) => path))).toEqual(
    new Set(emptied.map(([path]) => path)),
  );
  const isExpired = ({
    kind,
    children,
    stat,
    ttlMs,
  }: typeof model.nodes extends Map<string, infer N> ? N : never): boolean =>
    kind === 'ttl' && children.size === 0 && model.timeMs - stat.mtimeMs >= ttlMs;
  // An expired znode with children is rechecked only a second later, so `expiredTtl` may omit some.
  const over = new Set([...model.nodes].filter(([, node]) => isExpired(node)).map(([path]) => path));
  for (const { path } of machine.expiredTtl(clockAt(machine.timeMs), 1000)) expect(over).toContain(path);
}

/** Checks that the change history matches the model's changes, in any order within one zxid. */
function expectSameChanges(history: ChangeHistory, model: Model): void {
  const view = new ChangeView();
  const recorded: ModelChange[] = [];
  for (let position = history.first; history.read(position, view); position++) {
    const { type, path, zxid, stat, acl, parentAcl } = view;
    recorded.push({
      type,
      path,
      zxid,
      stat,
      acl,
      parentAcl,
      data: view.data?.slice() ?? null,
      previousData: view.previousData?.slice() ?? null,
    });
    expect(view.index).toBe(recorded.filter((one) => keyOf(one.zxid) === keyOf(zxid)).length - 1);
  }
  // Sort the changes, because the order in which siblings are deleted within one zxid is
  // unspecified.
  expect(sorted(recorded)).toEqual(sorted(model.changes));
}

function sorted(changes: readonly ModelChange[]): unknown[] {
  const keyOfChange = (change: ModelChange): string => `${keyOf(change.zxid)} ${change.path} ${change.type}`;
  const count = new Map<string, number>();
  return changes
    .map((change) => {
      const key = keyOfChange(change);
      count.set(key, (count.get(key) ?? 0) + 1);
      return { key: `${key} ${count.get(key)}`, ...change };
    })
    .sort((a, b) => (a.key < b.key ? -1 : 1));
}

describe('the state machine compared with a reference model', () => {
  it('gives the same results, the same changes and the same state, for any sequence of blocks, however they are split', async () => {
    await fc.assert(
      fc.property(levelArbitrary, blocks, async (level, sequence) => {
        const limits = limitsAt(level);
        const history = new ChangeHistory({ changesMax: 5_000, bytesMax: 1 << 20 });
        const machine = new ZnodeStateMachine({ limits, history, slabBytes: TINY_SLAB_BYTES });
        const twin = new ZnodeStateMachine({ limits, hashSeed: 0xdead_beef, lookaheadZnodesMin: 1 });
        // This state machine builds no results, and its state's hash is read only at the end, like
        // a follower's.
        const quietHistory = new ChangeHistory({ changesMax: 5_000, bytesMax: 1 << 20 });
        const quiet = new ZnodeStateMachine({ limits, history: quietHistory });
        const splitHistory = new ChangeHistory({ changesMax: 5_000, bytesMax: 1 << 20 });
        const inParts = new ZnodeStateMachine({ limits, history: splitHistory });
        const model = new Model(limits);
        const planner = new Planner();
        let [epoch, counter, timeMs] = [1, 0, 1_700_000_000_000];
        const begun = { writes: prelude(level, limits), newEpoch: false, stepMs: 1, leader: 1, cuts: 0 };
        for (const { writes: planned, newEpoch, stepMs, leader, cuts } of [begun, ...sequence]) {
          if (newEpoch) [epoch, counter] = [epoch + 1, 0];
          // The model's time never goes back.
          timeMs += level < LEVEL_OF_KEPT_QUOTAS ? stepMs : Math.abs(stepMs);
          const writes = planned.map((one) => planner.write(one, machine));
          const block = blockOf(writes.map(encodeWrite), { epoch, firstCounter: counter + 1, timeMs, leader });
          const results = machine.apply(block);
          expect(results).toEqual(model.apply(writes, epoch, counter + 1, timeMs, leader));
          expect(twin.apply(block)).toEqual(results);
          expect(twin.digest).toBe(machine.digest);
          expect(quiet.apply(block, false)).toEqual([]);
          expect(split(block, cuts).flatMap((part) => inParts.apply(part))).toEqual(results);
          expect(inParts.digest).toBe(machine.digest);
          planner.learn(results);
          counter += writes.length;
        }
        expect(quiet.digest).toBe(machine.digest);
        expectSame(machine, model);
        expectSameChanges(history, model);
        expectSameChanges(quietHistory, model);
        expectSameChanges(splitHistory, model);
        // Restoring a snapshot computes the state's hash from scratch, and checks it against the
        // incrementally updated one.
        const restored = new ZnodeStateMachine({ limits, hashSeed: 77 });
        await restored.restore(stream(machine.snapshot()));
        expect(restored.digest).toBe(machine.digest);
        expectSame(restored, model);
      }),
      { numRuns: sample(100) },
    );
  });

  it('keeps results, changes and a snapshot in progress intact while memory is returned', async () => {
    const history = new ChangeHistory({ changesMax: 5_000, bytesMax: 1 << 20 });
    const feeder = new Feeder({ limits, history, slabBytes: TINY_SLAB_BYTES, snapshotSlotsPerStep: 1 });
    const model = new Model(limits);
    const results: Result[] = [];
    const expected: Result[] = [];
    const apply = (command: Command): void => {
      results.push(feeder.apply(command));
      expected.push(...model.apply([{ command }], feeder.epoch, feeder.counter, feeder.timeMs, feeder.leader));
    };
    const random = makeRandom(firstSeed());
    const paths = Array.from({ length: 500 }, (_, i) => `/n${i}`);
    for (const path of paths) apply({ kind: 'create', path, data: bytesOf(path.repeat(4)), mode: 'persistent' });
    const full = dump(feeder.machine);
    const snapshot = feeder.machine.snapshot();
    const chunks: Uint8Array[] = [];
    while (paths.length > 20) {
      const path = paths.splice(random(paths.length), 1)[0]!;
      const get = { kind: 'get', path } as const;
      const remove = { kind: 'delete', path, expectedVersion: -1 } as const;
      // The first transaction fails, and is rolled back.
      apply({ kind: 'transaction', compares: [], then: [remove, get], else: [] });
      apply({ kind: 'transaction', compares: [], then: [get, remove], else: [] });
      if (paths.length % 10 === 0) chunks.push((snapshot.next().value as Uint8Array).slice());
    }
    for (const chunk of snapshot) chunks.push(chunk.slice());
    expect(results).toEqual(expected);
    expectSame(feeder.machine, model);
    expectSameChanges(history, model);
    const restored = new ZnodeStateMachine({ limits });
    await restored.restore(stream(chunks));
    expect(dump(restored)).toEqual(full);
  });
});

const cutLimits = { ...DEFAULT_LIMITS, clientRetentionMs: 40, repliesPerClientMax: 4 };
const plannedBlocks = fc.array(fc.array(writeArbitrary, { minLength: 1, maxLength: 6, size: 'max' }), {
  minLength: 1,
  maxLength: 40,
  size: 'max',
});

describe('a snapshot', () => {
  it('a snapshot holds the state at its start, whatever is applied between its steps', async () => {
    await fc.assert(
      fc.property(
        plannedBlocks,
        plannedBlocks,
        fc.integer({ min: 1, max: 5 }),
        levelArbitrary,
        async (before, during, slotsPerStep, level) => {
          const feeder = new Feeder({
            limits: cutLimits,
            snapshotSlotsPerStep: slotsPerStep,
            slabBytes: TINY_SLAB_BYTES,
          });
          const undisturbed = new Feeder({ limits: cutLimits });
          const planner = new Planner();
          const applied: Write[][] = [];
          const both = (planned: readonly PlannedWrite[]): void => {
            const block = planned.map((one) => planner.write(one, feeder.machine));
            applied.push(block);
            const results = feeder.applyAll(block);
            expect(results).toEqual(undisturbed.applyAll(block));
            planner.learn(results);
          };
          both(prelude(level, cutLimits));
          before.forEach(both);
          const cut = { digest: feeder.machine.digest, nodes: dump(feeder.machine), zxid: feeder.machine.appliedZxid };
          const snapshot = feeder.machine.snapshot();
          const chunks: Uint8Array[] = [];
          const rest = [...during];
          for (let step = snapshot.next(); step.done !== true; step = snapshot.next()) {
            chunks.push(step.value.slice());
            const block = rest.shift();
            if (block !== undefined) both(block);
          }
          rest.forEach(both);
          expect(feeder.machine.digest).toBe(undisturbed.machine.digest);
          const copy = new ZnodeStateMachine({ limits: cutLimits });
          await copy.restore(stream(chunks));
          expect(copy.digest).toBe(cut.digest);
          expect(copy.appliedZxid).toEqual(cut.zxid);
          expect(dump(copy)).toEqual(cut.nodes);
          // Replaying the later blocks on the restored copy must lead to the same state, including
          // clients, stored replies and sessions.
          const follower = new Feeder({}, copy);
          follower.counter = cut.zxid.counter;
          follower.timeMs = copy.timeMs;
          for (const block of applied.slice(before.length + 1)) follower.applyAll(block);
          expect(copy.digest).toBe(feeder.machine.digest);
        },
      ),
      { numRuns: sample(100) },
    );
  });
});
