import { describe, expect, it } from 'vitest';
import { encodeCommand } from '@zkl/wire';
import { ChangeHistory } from '../history/change-history.ts';
import { bytesOf, Feeder } from '../testing/block-feeder.ts';
import { namesOf, stream } from '../testing/dump.ts';
import {
  statOf,
  codesOf,
  isThere,
  digestAfter,
  create,
  set,
  remove,
  check,
  removeAll,
  get,
} from '../testing/shorthands.ts';
import { ZnodeStateMachine } from '../znode-state-machine.ts';

describe('zxid', () => {
  it('a transaction uses one zxid for all its operations, even if it fails', () => {
    const feeder = new Feeder();
    const result = feeder.transact({ then: [create('/a'), create('/a/b'), set('/a')] });
    for (const path of ['/a', '/a/b']) expect(statOf(feeder, path).czxid).toEqual(result.zxid);
    expect(statOf(feeder, '/a').mzxid).toEqual(result.zxid);
    expect(feeder.transact({ then: [create('/a')] }).zxid.counter).toBe(2);
    expect(feeder.create('/c').zxid.counter).toBe(3);
  });

  it('opening and closing a session each use one zxid', () => {
    const feeder = new Feeder();
    const session = feeder.open();
    expect(session).toEqual({ epoch: 1, counter: 1 });
    expect(feeder.send({ kind: 'sessionClose' }, { session }).zxid.counter).toBe(2);
  });
});

describe('Transactions', () => {
  it('an operation sees the effects of earlier operations in the same transaction', () => {
    const feeder = new Feeder();
    const then = [
      create('/a'),
      create('/a/b'),
      set('/a'),
      check('/a', 1),
      get('/a'),
      { kind: 'exists', path: '/c' } as const,
    ];
    const result = feeder.transact({ then });
    expect(codesOf(result)).toEqual(['created', 'created', 'set', 'ok', 'got', 'existed']);
    expect(result).toMatchObject({ committed: true, branch: 'then' });
    expect(result.kind === 'transaction' && result.results[4]).toMatchObject({
      data: bytesOf('new'),
      stat: { version: 1, numChildren: 1 },
    });
  });

  it('a failed transaction reports OK, then the error, then RUNTIME_INCONSISTENCY for its operations', async () => {
    const feeder = new Feeder();
    feeder.create('/a');
    const digest = await digestAfter(feeder, 1);
    const result = feeder.transact({ then: [create('/b'), set('/a'), remove('/a', 7), create('/c'), remove('/b')] });
    expect(codesOf(result)).toEqual(['ok', 'ok', 'BAD_VERSION', 'RUNTIME_INCONSISTENCY', 'RUNTIME_INCONSISTENCY']);
    expect(result).toMatchObject({ committed: false });
    expect(feeder.machine.digest).toBe(digest);
  });

  it('an empty transaction succeeds', () => {
    expect(new Feeder().transact({})).toMatchObject({
      kind: 'transaction',
      committed: true,
      branch: 'then',
      results: [],
    });
  });

  it('comparisons of version, zxid, value and existence select the branch, also for a missing znode', () => {
    const feeder = new Feeder();
    feeder.create('/a', 'm');
    const branch = (compare: object): unknown =>
      (feeder.transact({ compares: [{ path: '/a', ...compare } as never] }) as { branch?: string }).branch;
    expect(branch({ target: 'version', operator: '=', operand: 0 })).toBe('then');
    expect(branch({ target: 'version', operator: '>', operand: 0 })).toBe('else');
    expect(branch({ target: 'cversion', operator: '<', operand: 1 })).toBe('then');
    expect(branch({ target: 'czxid', operator: '=', operand: { epoch: 1, counter: 1 } })).toBe('then');
    expect(branch({ target: 'mzxid', operator: '<', operand: { epoch: 2, counter: 0 } })).toBe('then');
    expect(branch({ target: 'value', operator: '=', operand: bytesOf('m') })).toBe('then');
    expect(branch({ target: 'value', operator: '>', operand: null })).toBe('then');
    expect(branch({ target: 'value', operator: '<', operand: bytesOf('ma') })).toBe('then');
    expect(branch({ target: 'value', operator: '!=', operand: bytesOf('m') })).toBe('else');
    expect(branch({ target: 'exists', operator: '=', operand: true })).toBe('then');
    expect(branch({ path: '/none', target: 'exists', operator: '=', operand: false })).toBe('then');
    expect(branch({ path: '/none', target: 'version', operator: '!=', operand: 5 })).toBe('else');
    expect(
      feeder.transact({ compares: [{ path: 'bad', target: 'exists', operator: '=', operand: true }] }),
    ).toMatchObject({
      kind: 'error',
      code: 'BAD_ARGUMENTS',
      path: 'bad',
    });
  });

  it('a transaction supports create-if-absent, check-absent and recursive delete', () => {
    const feeder = new Feeder();
    feeder.create('/a');
    feeder.create('/a/b');
    expect(codesOf(feeder.transact({ then: [{ kind: 'checkAbsent', path: '/a' }] }))).toEqual(['NODE_EXISTS']);
    const then = [
      { ...create('/a'), ifAbsent: true },
      removeAll('/a'),
      { kind: 'checkAbsent', path: '/a' } as const,
      create('/a'),
    ];
    const result = feeder.transact({ then });
    expect(codesOf(result)).toEqual(['created', 'deletedRecursive', 'ok', 'created']);
    expect(result.kind === 'transaction' && result.results[1]).toMatchObject({ count: 2 });
    expect(statOf(feeder, '/a').numChildren).toBe(0);
  });

  it('a rollback fully restores deleted ephemerals, containers, TTL znodes, quotas and subtrees', async () => {
    const feeder = new Feeder();
    const session = feeder.open();
    feeder.create('/top', 'top');
    feeder.make('/top/e', 'ephemeral', session, { data: bytesOf('mine') });
    feeder.make('/top/c', 'container');
    feeder.make('/top/c/x', 'persistent', undefined, { data: null });
    feeder.make('/top/t', 'ttl');
    feeder.delete('/top/c/x');
    feeder.createSequential('/top/s-');
    feeder.send({ kind: 'setQuota', path: '/top', quota: { countHard: 50, bytesSoft: 3 } });
    const [digest, quota] = [await digestAfter(feeder, 1), feeder.machine.quota('/top')];
    const again = [create('/top'), set('/top'), create('/top/e'), removeAll('/top'), create('/top')];
    expect(codesOf(feeder.transact({ then: [set('/top'), removeAll('/top'), ...again, create('/top')] })).at(-1)).toBe(
      'NODE_EXISTS',
    );
    expect(feeder.machine.digest).toBe(digest);
    expect(feeder.machine.quota('/top')).toEqual(quota);
    expect(feeder.machine.emptyContainers(5)).toMatchObject([{ path: '/top/c' }]);
    expect(feeder.machine.ephemerals(session)).toEqual(['/top/e']);
    const copy = new ZnodeStateMachine();
    await copy.restore(stream(feeder.machine.snapshot()));
    expect(copy.digest).toBe(digest);
    expect(copy.quota('/top')).toEqual(quota);
    expect(feeder.send({ kind: 'sessionClose' }, { session })).toMatchObject({ deleted: 1 });
  });

  it('a transaction is limited in its operations, its result bytes and the bytes that it replaces', () => {
    const feeder = new Feeder({
      limits: { transactionOperationsMax: 3, transactionBytesMax: 2000, recursiveNodesMax: 3 },
    });
    feeder.create('/a', 'x'.repeat(900));
    expect(feeder.transact({ then: [get('/a'), get('/a'), get('/a'), get('/a')] })).toMatchObject({
      code: 'BAD_ARGUMENTS',
    });
    expect(codesOf(feeder.transact({ then: [get('/a'), get('/a'), get('/a')] }))).toEqual([
      'ok',
      'ok',
      'MESSAGE_TOO_LARGE',
    ]);
    feeder.create('/b', 'x'.repeat(1500));
    expect(codesOf(feeder.transact({ then: [set('/a'), set('/b')] }))).toEqual(['ok', 'TOO_MANY_NODES']);
    expect([statOf(feeder, '/a').dataLength, statOf(feeder, '/b').dataLength]).toEqual([900, 1500]);
    for (const path of ['/d', '/d/1', '/d/2', '/d/3']) feeder.create(path);
    expect(feeder.send(removeAll('/d'))).toMatchObject({ code: 'TOO_MANY_NODES', path: '/d' });
    expect(namesOf(feeder.machine, '/d')).toEqual(['1', '2', '3']);
  });
});

it('a transaction that is truncated at any byte fails with MARSHALLING_ERROR', () => {
  const feeder = new Feeder();
  const session = feeder.open();
  const bytes = encodeCommand(
    { kind: 'transaction', compares: [], then: [create('/a'), get('/a')], else: [] },
    { session },
  );
  for (let length = 1; length < bytes.length; length++) {
    expect(feeder.applyBytes([bytes.subarray(0, length)])[0]).toMatchObject({ code: 'MARSHALLING_ERROR' });
  }
  expect(isThere(feeder, '/a')).toBe(false);
});

it.each([
  ['check', check],
  ['set', set],
  ['delete', remove],
])('a %s with an older or newer version undoes its transaction', (_, step) => {
  const commits = (expectedVersion: number): boolean => {
    const feeder = new Feeder();
    feeder.create('/guard');
    feeder.set('/guard', 'version 1');
    feeder.transact({ then: [create('/written'), step('/guard', expectedVersion)] });
    return isThere(feeder, '/written');
  };
  expect([-1, 0, 1, 2].filter(commits)).toEqual([-1, 1]);
});

it.each([
  ['compares', { path: '/', target: 'exists', operator: '=', operand: true }],
  ['then', get('/')],
  ['else', get('/')],
])('the list `%s` may have exactly transactionOperationsMax entries', (list, entry) => {
  const feeder = new Feeder({ limits: { transactionOperationsMax: 2 } });
  expect(feeder.transact({ [list]: [entry, entry] })).toMatchObject({ committed: true });
  expect(feeder.transact({ [list]: [entry, entry, entry] })).toMatchObject({ code: 'BAD_ARGUMENTS' });
});

// Servers of different releases apply the same log, so the exact boundary must not change.
it.each([
  ['returns', [check('/a', -1), get('/a')]],
  ['replaces', [set('/a')]],
])('each transaction %s at most transactionBytesMax, less 128 bytes for an operation', (_, then) => {
  const feeder = new Feeder({ limits: { transactionBytesMax: 1_128 } });
  feeder.create('/a');
  for (const length of [1_000, 1_001, 1_000]) {
    feeder.set('/a', 'x'.repeat(length));
    expect(feeder.transact({ then })).toMatchObject({ committed: length === 1_000 });
  }
});

it.each([
  ['version', [0, 1, 2]],
  ['cversion', [1, 2, 3]],
  ['czxid', [0, 1, 2].map((counter) => ({ epoch: 1, counter }))],
  ['mzxid', [0, 1, 2].map((epoch) => ({ epoch, counter: 2 }))],
  ['value', ['l', 'm', 'n'].map(bytesOf)],
])('each operator compares the %s with a lower, an equal and a higher operand', (target, operands) => {
  const feeder = new Feeder();
  feeder.create('/a');
  feeder.set('/a', 'm');
  feeder.transact({ then: [create('/a/b'), create('/a/c')] });
  const holds = (operator: string, operand: unknown): boolean => {
    const always = { path: '/', target: 'exists', operator: '=', operand: true } as const;
    const result = feeder.transact({ compares: [{ path: '/a', target, operator, operand } as never, always] });
    return result.kind === 'transaction' && result.branch === 'then';
  };
  const holding = operands.map((operand) => ['<', '=', '>', '!='].filter((operator) => holds(operator, operand)));
  expect(holding).toEqual([['>', '!='], ['='], ['<', '!=']]);
});

it('a failed transaction leaves no change for watches to report', () => {
  const feeder = new Feeder({ history: new ChangeHistory() });
  const [tail, paths] = [feeder.machine.followChanges(), [] as string[]];
  feeder.transact({ then: [create('/undone'), get('/missing')] });
  feeder.transact({ then: [create('/kept')] });
  tail.read(({ path }) => paths.push(path));
  expect(paths).toEqual(['/kept']);
});

it('a read of an invalid path fails its transaction, and each error names its own path', () => {
  const results = [
    { code: 'BAD_ARGUMENTS', path: 'invalid' },
    { code: 'RUNTIME_INCONSISTENCY', path: '/a' },
  ];
  expect(new Feeder().transact({ then: [get('invalid'), get('/a')] })).toMatchObject({ results });
});
