// Tests the data size limit with pending writes: the gate, the limit and the real state machine.
import { seedRange } from '@zkl/dev-tools/seeds';
import { encodeCommand, reserveOf, type Command, type CommandTags, type TransactionOperation } from '@zkl/wire';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { TestCoordination } from '../../testing/test-coordination.ts';

const MAX = 100_000;
const bytes = (length: number): Uint8Array => new Uint8Array(length);
const create = (path: string, length: number, ifAbsent = false) =>
  ({ kind: 'create', path, data: bytes(length), mode: 'persistent', ifAbsent }) as const;
const set = (path: string, length: number, expectedVersion = -1) =>
  ({ kind: 'set', path, data: bytes(length), expectedVersion }) as const;
const put = (path: string, length: number) => ({ kind: 'put', path, data: bytes(length) }) as const;
const remove = (path: string) => ({ kind: 'delete', path, expectedVersion: -1 }) as const;
const removeTree = (path: string) => ({ kind: 'deleteRecursive', path, expectedVersion: -1 }) as const;
const check = (path: string) => ({ kind: 'check', path, expectedVersion: -1 }) as const;
const transaction = (...then: TransactionOperation[]): Command => ({
  kind: 'transaction',
  compares: [],
  then,
  else: [],
});
const LOCK = { kind: 'create', path: '/lock-', data: null, mode: 'ephemeralSequential' } as const;
const DEEP = '/a'.repeat(33);
const times = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));

/** A leader with the values `/0` to `/7` of 10,000 bytes, and `freeBytes` left. */
class Leader {
  readonly server = new TestCoordination({ limits: { dataBytesMax: MAX, historyBytesMax: 4 << 20 } });
  readonly outcomes: string[] = [];
  peakBytes = 0;
  rounds = 0;

  constructor(freeBytes: number) {
    const { server } = this;
    const { node, state } = server.replica;
    server.isManual = true;
    server.become('leading').commit();
    server.apply({ kind: 'raiseLevel', level: 7, limits: state.rules.limits, history: { id: bytes(16).fill(1) } });
    const get = (): number => server.proposals.reduce((sum, [operation]) => sum + operation.length, 0);
    Object.defineProperty(node, 'pendingBytes', { get });
    for (let at = 0; at < 8; at++) server.apply(create(`/${at}`, 10_000));
    server.apply(create('/fill', MAX - freeBytes - state.dataBytes - 168));
  }

  send(command: Command, tags?: CommandTags): void {
    const at = this.outcomes.push('pending') - 1;
    this.server.coordination.propose(encodeCommand(command, tags), (reply) => {
      if (reply.kind === 'applied') this.outcomes[at] = reply.result.kind === 'error' ? reply.result.code : 'ok';
      else this.outcomes[at] = reply.kind === 'refused' ? reply.reason : reply.kind;
    });
  }

  /** Lets the event loop turn, and applies the oldest `count` proposals. */
  apply(count = Infinity): void {
    const { server } = this;
    vi.advanceTimersByTime(0);
    for (let left = Math.min(count, server.proposals.length); left > 0; left--) {
      const [operation, done] = server.proposals.shift()!;
      const result = server.apply(operation);
      this.peakBytes = Math.max(this.peakBytes, server.replica.state.dataBytes);
      done({ kind: 'applied', result });
    }
  }

  /** Sends the writes in one burst, and returns the outcomes of all writes so far. */
  finish(commands: readonly Command[] = [], tagsOf?: (at: number) => CommandTags): string[] {
    for (const [at, command] of commands.entries()) this.send(command, tagsOf?.(at));
    for (; this.outcomes.includes('pending') && this.rounds < 1_000; this.rounds++) this.apply();
    return this.outcomes;
  }
}

const ordered = (at: number): CommandTags => ({
  writeId: { clientId: 'c', requestId: at + 1, answeredThrough: at },
  ordered: true,
});

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

describe('a burst that fits is accepted', () => {
  it.each<[string, Command[], number]>([
    ['sets that grow a little', times(8, (at) => set(`/${at}`, 10_100)), 1],
    ['puts that grow a little', times(8, (at) => put(`/${at}`, 10_100)), 1],
    ['transactions that grow a little', times(8, (at) => transaction(set(`/${at}`, 10_100))), 1],
    ['a create behind overwrites', [...times(50, () => set('/0', 10_000)), create('/new', 3_000)], 1],
    ['moves', times(8, (at) => transaction(remove(`/${at}`), create(`/new-${at}`, 10_000))), 1],
    ['transactions that shrink one value', times(8, (at) => transaction(check('/1'), set('/0', 9_000 - at))), 1],
    ['overwrites of one path', times(50, () => set('/0', 14_000)), 3],
    ['puts of one new path', times(50, () => put('/a/b', 3_000)), 3],
    ['creates and deletes in turn', times(5, () => [create('/new', 4_000), remove('/new')]).flat(), 9],
    ['creates behind deletes', times(4, (at) => [remove(`/${at}`), create(`/new-${at}`, 10_000)]).flat(), 9],
  ])('%s', (_, commands, roundsMax) => {
    const leader = new Leader(5_000);
    expect(leader.finish(commands, ordered)).toEqual(commands.map(() => 'ok'));
    expect(leader.rounds).toBeLessThanOrEqual(roundsMax);
  });

  it('behind writes that fail, and so add nothing', () => {
    const commands = [...times(3, () => set('/0', 14_000, 99)), create('/new', 4_000)];
    expect(new Leader(5_000).finish(commands)).toEqual([...times(3, () => 'BAD_VERSION'), 'ok']);
  });

  it.each<[string, number, Command, string]>([
    ['creates of an existing znode', 5_000, create('/0', 4_000), 'NODE_EXISTS'],
    ['the same with ifAbsent, in a full cluster', 0, create('/0', 14_000, true), 'ok'],
    ['sets of a missing znode, in a full cluster', 0, set('/missing', 4_000), 'NO_NODE'],
    ['sets of another version', 5_000, set('/0', 14_000, 99), 'BAD_VERSION'],
  ])('and writes that change nothing do not take a round each: %s', (_, freeBytes, command, outcome) => {
    const leader = new Leader(freeBytes);
    const commands = [set('/1', 10_000), ...times(50, () => command)];
    expect(leader.finish(commands, ordered)).toEqual(['ok', ...times(50, () => outcome)]);
    expect(leader.rounds).toBeLessThanOrEqual(2);
  });

  it.each<[string, Command, string]>([
    ['a create with ifAbsent', create('/0', 14_000, true), 'ok'],
    ['the same in a transaction', transaction(create('/0', 14_000, true)), 'ok'],
    ['a set of a missing znode', set('/missing', 4_000), 'NO_NODE'],
  ])('and %s takes no round of its own between the writes of other znodes', (_, command, outcome) => {
    const leader = new Leader(0);
    const commands = times(7, (at) => [command, set('/0', 10_000), command, remove(`/${at + 1}`)]).flat();
    expect(leader.finish(commands, ordered)).toEqual(times(14, () => [outcome, 'ok']).flat());
    expect(leader.rounds).toBe(1);
  });

  it.each<[string, (at: number) => Command]>([
    ['sequential creates', () => LOCK],
    ['the same with parents', () => ({ ...LOCK, kind: 'createWithParents', path: '/1/lock-' })],
    ['recursive deletes', (at) => removeTree(`/${at + 1}`)],
  ])('and takes one round between %s', (_, other) => {
    const leader = new Leader(0);
    const session = leader.server.openSession();
    const uncertain = [create('/0', 14_000, true), set('/missing', 4_000), set('/0/1700000000', 4_000)];
    const outcomes = leader.finish(times(7, (at) => [other(at), ...uncertain]).flat(), (at) => ({
      ...ordered(at),
      session,
    }));
    expect(outcomes).toEqual(times(7, () => ['ok', 'ok', 'NO_NODE', 'NO_NODE']).flat());
    expect(leader.rounds).toBe(1);
  });

  it.each([false, true])('in a full cluster, if it replaces a znode (ifAbsent: %s)', (ifAbsent) => {
    expect(new Leader(0).finish([transaction(remove('/0'), create('/0', 10_000, ifAbsent))])).toEqual(['ok']);
  });

  it('in a full cluster, if it adds nothing', () => {
    const commands = [set('/0', 10_000), set('/missing', 5_000), create('/1', 20_000, true)];
    expect(new Leader(0).finish(commands)).toEqual(['ok', 'NO_NODE', 'ok']);
  });

  it('for a lock behind overwrites that are larger than the reserve', () => {
    const leader = new Leader(0);
    const session = leader.server.openSession();
    expect(leader.finish([...times(8, (at) => set(`/${at}`, 10_000)), LOCK], () => ({ session })).at(-1)).toBe('ok');
    expect(leader.rounds).toBe(1);
  });
});

it("a lock waits for one round at most behind another client's backlog", () => {
  const leader = new Leader(5_000);
  for (let at = 0; at < 20; at++) leader.send(at % 2 ? remove('/new') : create('/new', 4_000), ordered(at));
  leader.send(LOCK, { session: leader.server.openSession() });
  leader.apply();
  leader.apply();
  expect(leader.outcomes.slice(-2)).toEqual(['pending', 'ok']);
});

it('a waiting write is decided although other writes are always pending', () => {
  const leader = new Leader(0);
  leader.send(set('/0', 10_000));
  leader.send(set('/missing', 5_000));
  for (let round = 0; round < 4; round++) {
    vi.advanceTimersByTime(0);
    leader.send(set('/0', 10_000));
    leader.apply(Math.max(1, leader.server.proposals.length - 1));
  }
  expect(leader.outcomes[1]).toBe('NO_NODE');
});

it('a write that arrives during a barrier waits for the delete that is pending behind that barrier', () => {
  const leader = new Leader(0);
  leader.send(create('/large', 50_000));
  vi.advanceTimersByTime(0);
  leader.send(remove('/0'));
  leader.send(create('/new', 9_000));
  expect(leader.finish()).toEqual(['memoryFull', 'ok', 'ok']);
});

describe('the data stay within the limit', () => {
  it.each<[string, Command[]]>([
    ['a set of a znode whose create is pending', [create('/new', 0), set('/new', 9_000)]],
    ['the same in one transaction', [transaction(create('/new', 0), set('/new', 9_000))]],
    ['a create with ifAbsent behind a delete', [remove('/0'), create('/0', 19_000, true)]],
    ['the same behind a recursive delete', [removeTree('/0'), create('/0', 19_000, true)]],
    ['a set of a parent that a pending put creates', [put('/a/b', 0), set('/a', 9_000)]],
    [
      'a set of a sequential znode whose create is pending',
      [{ ...create('/0/n', 0), mode: 'persistentSequential' }, set('/0/n0000000000', 9_000)],
    ],
    ['a set whose version is pending', [set('/0', 10_000), set('/0', 14_000, 1), create('/new', 4_000)]],
    ['a value that is freed twice', [1, 2].map((at) => transaction(set('/0', 0), set(`/${at}`, 20_000)))],
    ['the same in one transaction', [transaction(set('/0', 0), set('/0', 0), create('/new', 20_000))]],
    ['a put of a value that has been moved', [transaction(remove('/0'), create('/new', 10_000)), put('/0', 10_000)]],
  ])('%s', (_, commands) => {
    const leader = new Leader(5_000);
    expect(leader.finish(commands).at(-1)).toBe('memoryFull');
    expect(leader.peakBytes).toBeLessThanOrEqual(MAX);
  });

  it.each(['/0/d', `/0${DEEP}`])('if a pending recursive delete removes the existing znode %s', (path) => {
    const leader = new Leader(9_000);
    leader.server.apply(put(path, 0));
    expect(leader.finish([removeTree('/0'), { ...create(path, 19_500, true), kind: 'createWithParents' }]).at(-1)).toBe(
      'memoryFull',
    );
  });

  it('if a write arrives during a barrier, behind one that is pending behind that barrier', () => {
    const leader = new Leader(5_000);
    leader.send(create('/large', 50_000));
    vi.advanceTimersByTime(0);
    expect(leader.finish([create('/a', 4_000), create('/b', 4_000)])).toEqual(['memoryFull', 'ok', 'memoryFull']);
  });

  it('if a write that the leader has proposed itself deletes a znode first', () => {
    const leader = new Leader(5_000);
    leader.send(set('/1', 10_000));
    leader.server.replica.node.propose(encodeCommand(remove('/0')), () => undefined);
    expect(leader.finish([create('/0', 19_000, true)])).toEqual(['ok', 'memoryFull']);
  });

  it.each([set('/0', 0), remove('/0')])('if a pending overwrite fills the space that a $kind has freed', (first) => {
    const leader = new Leader(0);
    leader.send(first);
    leader.send(put('/0', 10_000));
    leader.apply(1);
    expect(leader.finish([create('/new', 9_000)])).toEqual(['ok', 'ok', 'memoryFull']);
  });

  it.each([false, true])('in seeded random runs (with locks: %s)', { tags: 'slow' }, (hasLocks) => {
    // A lock's entry is estimated 4 bytes too low, and about 60 of them fill the reserve.
    const bytesMax = MAX + (hasLocks ? reserveOf(MAX) + 4 * 60 : 0);
    const counts = { ok: 0, memoryFull: 0 };
    for (const seed of seedRange(30)) {
      const below = randomOf(seed);
      const leader = new Leader(below(15_000));
      const session = leader.server.openSession();
      for (let step = 0; step < 200; step++) {
        if (below(4) === 0) leader.apply(below(6));
        else leader.send(hasLocks && below(3) === 0 ? LOCK : randomCommand(below), { session });
      }
      expect(leader.finish(), `seed ${seed}`).not.toContain('pending');
      expect(leader.peakBytes, `seed ${seed}`).toBeLessThanOrEqual(bytesMax);
      for (const outcome of leader.outcomes) if (outcome === 'ok' || outcome === 'memoryFull') counts[outcome]++;
      leader.server.coordination.stop();
    }
    expect(Math.min(counts.ok, counts.memoryFull)).toBeGreaterThan(300);
  });
});

/** The Park-Miller generator. */
function randomOf(seed: number): (bound: number) => number {
  let state = (seed * 7_919) % 0x7fff_ffff;
  return (bound) => (state = (state * 48_271) % 0x7fff_ffff) % bound;
}

function randomCommand(below: (bound: number) => number): Command {
  const path = (): string => ['/0', '/1', '/2', '/a', '/a/b', '/a/b/c', '/0/d'][below(7)]!;
  // The estimates ignore padding, and that a value which shrinks by under a fifth keeps its memory.
  const length = (): number => [0, 800, 2_000, 6_400, 10_000, 10_000, 13_600, 20_000][below(8)]!;
  const step = (): Command & TransactionOperation =>
    [
      () => set(path(), length(), below(8) === 0 ? 99 : -1),
      () => set(path(), length()),
      () => create(path(), length(), below(2) === 0),
      () => remove(path()),
      () => removeTree(path()),
    ][below(5)]!();
  const steps = (): TransactionOperation[] => times(below(4), step);
  const kind = below(4);
  if (kind === 0) return put(path(), length());
  if (kind > 1) return step();
  const compares = [{ path: path(), target: 'exists', operator: '=', operand: true }] as const;
  return { kind: 'transaction', compares, then: steps(), else: steps() };
}
