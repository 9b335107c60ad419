import { OPEN_ACL, type Command, type TransactionOperation } from '@zkl/wire';
import { IMPLICIT_MARKER } from '@zkl/wire/internal';
import { describe, expect, it } from 'vitest';
import { ChangeHistory } from '../history/change-history.ts';
import { bytesOf, Feeder } from '../testing/block-feeder.ts';
import { stream } from '../testing/dump.ts';
import { codeOf, create, digestAfter, get, isThere, remove, set } from '../testing/shorthands.ts';

const container = (path: string) => ({ ...create(path), mode: 'container', ifAbsent: true }) as const;
const transaction = (...then: TransactionOperation[]): Command => ({
  kind: 'transaction',
  compares: [],
  then,
  else: [],
});
const ENSURE = { ...create('/a'), ifAbsent: true };
const INITIALIZE = { ...ENSURE, data: bytesOf('first') };

/** A state in which `steps` have created `/a`, which has had a child since. */
function emptied(steps: TransactionOperation[] = [container('/a'), IMPLICIT_MARKER], level = 7): Feeder {
  const feeder = new Feeder();
  feeder.raiseLevel(level);
  expect(feeder.apply(transaction(...steps, create('/a/x'), remove('/a/x')))).toMatchObject({ committed: true });
  return feeder;
}

/** Whether `/a` outlasts a deletion that the leader has chosen before `write`. */
function survives(feeder: Feeder, write: () => unknown): boolean {
  const nodes = feeder.machine.emptyContainers(10);
  expect(nodes).toMatchObject([{ path: '/a' }]);
  write();
  feeder.apply({ kind: 'reap', nodes });
  expect(feeder.machine.emptyContainers(10)).toEqual([]);
  return isThere(feeder, '/a');
}

describe('an implicit container', () => {
  it.each<[string, Command, boolean]>([
    ['a set', set('/a'), true],
    ['a put without a value', { kind: 'put', path: '/a', data: null }, true],
    ['a set in a transaction', transaction(set('/a')), true],
    ['a quota', { kind: 'setQuota', path: '/a', quota: { countHard: 5 } }, true],
    ['a create with ifAbsent', ENSURE, true],
    ['the same with a value and parents', { ...INITIALIZE, kind: 'createWithParents' }, true],
    ['a refused set', set('/a', 9), false],
    ['a refused create', create('/a'), false],
    ['the removal of a quota', { kind: 'setQuota', path: '/a', quota: null }, false],
    ["another recipe's create", container('/a'), false],
  ])('outlasts a concurrent cleanup only if it was written: %s', (_, command, isKept) => {
    const feeder = emptied();
    expect(survives(feeder, () => feeder.apply(command))).toBe(isKept);
  });

  it('stays once it has an ACL', () => {
    const feeder = emptied();
    const tags = { session: feeder.open(), guard: { attachment: 0, authIds: [] } };
    const setAcl = { kind: 'setAcl', path: '/a', acl: OPEN_ACL, expectedVersion: -1 } as const;
    expect(survives(feeder, () => expect(codeOf(feeder.send(setAcl, tags))).toBe('set'))).toBe(true);
  });

  it('takes the value of the first create with ifAbsent, within its quota', () => {
    const feeder = emptied();
    feeder.apply({ kind: 'setQuota', path: '/', quota: { bytesHard: 5 } });
    expect(codeOf(feeder.apply({ ...ENSURE, data: bytesOf('too long') }))).toBe('QUOTA_EXCEEDED');
    expect(feeder.apply(INITIALIZE)).toMatchObject({ created: true });
    expect(feeder.apply({ ...ENSURE, data: bytesOf('later') })).toMatchObject({ created: false });
    expect(feeder.machine.get('/a')).toMatchObject({ data: bytesOf('first') });
    expect(emptied().apply(ENSURE)).toMatchObject({ created: false, stat: { version: 0 } });
  });

  it.each([[set('/a')], [ENSURE], [remove('/a')], [INITIALIZE, create('/a/y'), remove('/a/y'), remove('/a')]])(
    'is restored by a rollback: %#',
    async (...steps) => {
      const feeder = emptied();
      const unchanged = await digestAfter(feeder, 1);
      expect(feeder.apply(transaction(...steps, get('/missing')))).toMatchObject({ committed: false });
      expect(feeder.machine.digest).toBe(unchanged);
      expect(survives(feeder, () => undefined)).toBe(false);
    },
  );

  it('is in a snapshot as it was when the snapshot began', async () => {
    const [feeder, copy] = [emptied(), new Feeder()];
    const snapshot = feeder.machine.snapshot();
    copy.counter = feeder.counter;
    feeder.apply(ENSURE);
    await copy.machine.restore(stream(snapshot));
    expect(survives(copy, () => copy.apply(set('/a')))).toBe(true);
  });
});

it.each<[string, TransactionOperation[], number]>([
  ['without the marker', [container('/a'), { kind: 'exists', path: '/a' }], 7],
  ['after the marker', [container('/b'), IMPLICIT_MARKER, container('/a')], 7],
  ['before a recipe used it', [container('/a'), get('/a'), container('/a'), IMPLICIT_MARKER], 7],
  ['below feature level 7', [container('/a'), IMPLICIT_MARKER], 6],
])('a container that was created %s is deleted with its value', (_, steps, level) => {
  const feeder = emptied(steps, level);
  expect(feeder.apply(INITIALIZE)).toMatchObject({ created: false });
  expect(survives(feeder, () => feeder.apply(set('/a')))).toBe(false);
});

describe('from feature level 8, a container that was created at level 6', () => {
  const ASSIGNMENT = '{"assignment":{"a":["0"]}}';
  const setTo = (text: string, path = '/a') => ({ ...set(path), data: bytesOf(text) });

  /** A lock is held at `path`. It gets `before` as its value, and then the level rises. */
  function held(before: string | undefined, path = '/a', initial: string | null = null) {
    const feeder = new Feeder();
    feeder.raiseLevel(6);
    const session = feeder.open();
    feeder.apply(
      transaction({ ...container(path), data: initial === null ? null : bytesOf(initial) }, IMPLICIT_MARKER),
    );
    feeder.make(`${path}/x`, 'ephemeral', session);
    if (before !== undefined) feeder.apply(setTo(before, path));
    feeder.raiseLevel(8);
    return { feeder, session };
  }

  function outlastsCleanup(feeder: Feeder, path = '/a'): boolean {
    expect(feeder.machine.exists(path)).toMatchObject({ stat: { numChildren: 0 } });
    feeder.apply({ kind: 'reap', nodes: feeder.machine.emptyContainers(10) });
    return isThere(feeder, path);
  }

  it.each<[string, (lock: ReturnType<typeof held>) => unknown]>([
    ['a delete', ({ feeder }) => feeder.apply(remove('/a/x'))],
    ['a transaction', ({ feeder }) => feeder.apply(transaction(remove('/a/x')))],
    ['a recursive delete', ({ feeder }) => feeder.apply({ ...remove('/a/x'), kind: 'deleteRecursive' })],
    ['the end of a session', ({ feeder, session }) => feeder.apply({ kind: 'sessionsExpire', sessions: [session] })],
  ])('keeps a value from before the raise when %s removes its last child', (_, release) => {
    const lock = held('mine');
    release(lock);
    expect(outlastsCleanup(lock.feeder)).toBe(true);
  });

  it('keeps a value that is set after the leader has chosen it for the cleanup', () => {
    const feeder = emptied(undefined, 6);
    feeder.raiseLevel(8);
    expect(survives(feeder, () => feeder.apply(setTo('mine')))).toBe(true);
  });

  it.each([
    ['/a', null, undefined, false],
    ['/a', null, '', false],
    ['/a', 'election', undefined, false],
    ['/workers', null, ASSIGNMENT, false],
    ['/workers', null, '{"count":3}', true],
    ['/a', null, ASSIGNMENT, true],
  ])('at %s, created with %j and set to %j, stays: %s', (path, initial, value, stays) => {
    const { feeder } = held(value, path, initial);
    feeder.apply(remove(`${path}/x`));
    expect(outlastsCleanup(feeder, path)).toBe(stays);
  });

  it.each([[setTo('other')], [remove('/a/x')], [{ ...remove('/a'), kind: 'deleteRecursive' } as const]])(
    'is restored by a rollback: %#',
    async (step) => {
      const { feeder } = held('mine');
      const unchanged = await digestAfter(feeder, 1);
      expect(feeder.apply(transaction(step, get('/missing')))).toMatchObject({ committed: false });
      expect(feeder.machine.digest).toBe(unchanged);
    },
  );

  it('has the set that made it persistent archived, so that locks do not displace it', () => {
    const history = new ChangeHistory({ changesMax: 40, bytesMax: 65_536 });
    const feeder = new Feeder({ history });
    feeder.raiseLevel(6);
    feeder.apply(container('/a'));
    feeder.raiseLevel(8);
    feeder.apply(setTo('mine'));
    const { counter } = feeder;
    const tags = { session: feeder.open() };
    for (let i = 0; i < 30; i++)
      feeder.send(transaction({ ...create('/a/x'), mode: 'ephemeral' }, remove('/a/x')), tags);
    expect(Array.from(history.archivedOf(bytesOf('/a')), (change) => change.counter)).toEqual([counter]);
  });

  it('is in a snapshot as it was when the snapshot began', async () => {
    const [{ feeder }, copy] = [held('mine'), new Feeder()];
    const [snapshot, { digest }] = [feeder.machine.snapshot(), feeder.machine];
    feeder.apply(remove('/a/x'));
    await copy.machine.restore(stream(snapshot));
    expect(copy.machine.digest).toBe(digest);
  });
});

it.each([
  [7, ['/a']],
  [8, []],
])('a container that a caller asks for at level %i is deleted with a set value, and reported as %j', (level, paths) => {
  const feeder = emptied([container('/a')], level);
  const reported: string[] = [];
  feeder.machine.onValueReaped = (path) => reported.push(path);
  expect(survives(feeder, () => feeder.apply({ ...set('/a'), data: bytesOf('mine') }))).toBe(false);
  expect(reported).toEqual(paths);
});
