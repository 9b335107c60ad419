import { finishRead, PAGE_BYTES_DEFAULT, type ReadSteps } from '@zkl/state-machine';
import {
  LEVEL_MAX,
  QUERY_CHILDREN,
  QUERY_COUNT,
  QUERY_GET,
  QUERY_MULTI,
  QUERY_QUOTA,
  WITH_DATA,
  WITH_STAT,
  type Command,
} from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import { TestTree } from '../../testing/test-tree.ts';
import { answerCount, answerEach, answerOne, answerQuery, MULTI_READS_MAX, type SingleQuery } from './answer-query.ts';

const NO_DATA = new Uint8Array(0);
// A space sorts before the slash in a path, but a subtree is visited before its siblings.
const GROUPS = ['a', 'a b', 'b', '\uff5e', '\u4e00'].map((name) => `/top/${name}`);
const GROUP_SIZE = 2_200;
const create = (path: string): Command => ({ kind: 'create', path, data: NO_DATA, mode: 'persistent' });
const remove = (path: string): Command => ({ kind: 'delete', path, expectedVersion: -1 });
const query = (kind: number, path: string, flags = 0): SingleQuery => ({
  ...{ query: kind, path, flags, pageSize: GROUP_SIZE, startAfter: '' },
});

function largeTree(changesMax = 1_000): TestTree {
  const tree = new TestTree({ changesMax, bytesMax: 1 << 20 });
  tree.apply(create('/top'), create('/top2'), ...GROUPS.map(create));
  for (const group of GROUPS) tree.apply(...Array.from({ length: GROUP_SIZE }, (_, n) => create(`${group}/${n}`)));
  return tree;
}

/** Calls `between` after each step, and expects that there are several. */
function drive<T>(steps: ReadSteps<T>, between: (step: number) => unknown): T {
  for (let count = 0; ; count++) {
    const step = steps.next();
    if (step.done !== true) between(count);
    else if (count > 0) return step.value;
    else throw new Error('the read took only one step');
  }
}

/** Writes before, at and after any position that a read may have reached. */
const churn = (step: number): Command[] => [
  create(`/top2/${step}`),
  ...GROUPS.flatMap((group) => [
    ...[create(`${group}/${step}x`), create(`${group}/99${step}x`), create(`${group}/${step + 100}/below`)],
    remove(`${group}/${step + 200}`),
  ]),
];

describe('a count in steps', () => {
  it.each<[string, (tree: TestTree, step: number) => unknown]>([
    ['nothing changes', () => undefined],
    ['znodes come and go everywhere', (tree, step) => tree.apply(...churn(step))],
    [
      'subtrees are deleted',
      (tree, step) => tree.apply({ kind: 'deleteRecursive', path: GROUPS[step % 4]!, expectedVersion: -1 }),
    ],
    [
      'its znode is deleted',
      (tree, step) => step === 1 && tree.apply({ kind: 'deleteRecursive', path: '/top', expectedVersion: -1 }),
    ],
  ])('equals a count of the last state if %s', { tags: 'slow' }, (_name, change) => {
    const tree = largeTree(30_000);
    const counted = drive(answerCount(tree.state, '/top', 1, undefined), (step) => change(tree, step));
    expect(counted).toEqual(answerOne(tree.state, query(QUERY_COUNT, '/top'), tree.zxid, 1, undefined));
  });

  it('starts over if the history has lost a change', { tags: 'slow' }, () => {
    const tree = largeTree();
    const flood = Array.from({ length: 2_000 }, (_, n) => create(`/top/0${n}`));
    const counted = drive(answerCount(tree.state, '/top', 1, undefined), (step) => step === 1 && tree.apply(...flood));
    expect(counted).toMatchObject({ count: GROUPS.length * (GROUP_SIZE + 1) + flood.length });
  });
});

describe('a multi-read in steps', () => {
  const queries = [
    ...[query(QUERY_GET, '/top2'), query(QUERY_GET, '/top/a/7'), query(QUERY_GET, '/new'), query(QUERY_QUOTA, '/top')],
    ...[query(QUERY_CHILDREN, '/top2'), query(QUERY_CHILDREN, '/top', WITH_STAT), query(QUERY_COUNT, '/top')],
    ...GROUPS.slice(0, 3).map((group) => query(QUERY_CHILDREN, group, WITH_STAT | WITH_DATA)),
  ];
  /** The zxid of a part is not sent. */
  const content = ({ zxid, answers }: { zxid: unknown; answers: readonly object[] }): string =>
    JSON.stringify([zxid, answers.map((answer) => ({ ...answer, zxid: 0 }))]);

  it.each<[string, (step: number) => Command[]]>([
    ['znodes come and go everywhere', churn],
    ['a value changes', () => [{ kind: 'set', path: '/top/a/7', data: Uint8Array.of(1), expectedVersion: -1 }]],
    ['a missing znode is created', () => [create('/new')]],
    ['a quota is set', () => [{ kind: 'setQuota', path: '/top', quota: { countSoft: 1 } }]],
    [
      'a sequence advances',
      (step) => [
        {
          kind: 'transaction',
          compares: [],
          then: [{ kind: 'advanceSequence', path: '/top2', next: 10 + step }],
          else: [],
        },
      ],
    ],
    ['the history loses a change', (step) => Array.from({ length: 1_100 }, (_, n) => create(`/top2/${step}-${n}`))],
  ])('shows only the last state if %s', { tags: 'slow' }, (_name, change) => {
    const tree = largeTree();
    const history = { id: new Uint8Array(16).fill(1), parent: undefined };
    const limits = { valueBytesMax: 1_024, sessionsMax: 1 };
    expect(tree.apply({ kind: 'raiseLevel', level: LEVEL_MAX, limits, history })[0]?.kind).not.toBe('error');
    const read = () =>
      answerEach(tree.state, queries, 1, undefined, {
        part: (answer) => answer,
        join: (zxid, answers) => ({ zxid, answers }),
      });
    const inSteps = content(drive(read(), (step) => tree.apply(...change(step))));
    expect(inSteps === content(finishRead(read()))).toBe(true);
  });
});

describe('on a small tree', () => {
  const BOTH = WITH_STAT | WITH_DATA;
  const LARGE = query(QUERY_GET, '/large');

  function smallTree() {
    const tree = new TestTree({ changesMax: 100, bytesMax: 65_536 });
    tree.apply(...['/a', '/a/b', '/a/b/c', '/a/z'].map(create));
    tree.create('/large', 'x'.repeat(PAGE_BYTES_DEFAULT / 4));
    const one = (single: SingleQuery) => answerOne(tree.state, single, tree.zxid, 1, undefined);
    const each = (queries: SingleQuery[]) =>
      answerEach(tree.state, queries, 1, undefined, { part: (answer) => answer, join: (_, answers) => answers });
    return { tree, one, each };
  }

  it.each([
    [query(QUERY_GET, '/a'), '/a/new'],
    [query(QUERY_CHILDREN, '/a'), '/a/new'],
    [query(QUERY_CHILDREN, '/a', WITH_STAT), '/a/b/new'],
    [query(QUERY_COUNT, '/a'), '/a/b/c/new'],
  ])('a multi-read repeats %j if %s is created between its steps', (first, path) => {
    const { tree, one, each } = smallTree();
    expect(drive(each([first, LARGE, first]), () => tree.create(path))[0]).toEqual(one(first));
  });

  it('a multi-read refuses the reads beyond its size limit', () => {
    const kinds = finishRead(smallTree().each(Array<SingleQuery>(17).fill(LARGE))).map(({ kind }) => kind);
    expect(kinds.slice(15)).toEqual(['node', 'refused']);
  });

  it.each([0, 1])('a multi-read with %i reads too many is refused only then', (excess) => {
    const reader = { ...query(QUERY_MULTI, ''), queriesLeft: MULTI_READS_MAX + excess, nextQuery: () => false };
    expect('code' in answerQuery(smallTree().tree.state, reader, 1, undefined)).toBe(excess > 0);
  });

  it.each([0, BOTH])('a page with the flags %i has only the requested children and fields', (flags) => {
    const fields = flags === BOTH ? { stat: { numChildren: 1 }, data: NO_DATA } : { stat: undefined, data: undefined };
    const page = smallTree().one({ ...query(QUERY_CHILDREN, '/a', flags), pageSize: 1 });
    expect(page).toMatchObject({ children: [{ name: 'b', ...fields }], more: true });
  });

  it('an error shortens only an invalid path', () => {
    const paths = ['/', ''].map((start) => start.padEnd(300, 'a'));
    const answers = paths.map((path) => smallTree().one(query(QUERY_GET, path)));
    expect(answers).toMatchObject([{ path: paths[0] }, { path: `${'a'.repeat(256)}...` }]);
  });
});
