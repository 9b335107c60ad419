import { encodeCommand, type TransactionOperation } from '@zkl/wire';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { TestTree } from '../../testing/test-tree.ts';
import { JOIN_WAIT_MS, JOIN_WAITS_MAX, JoinBatcher, JOINS_MAX, type Rounds } from './join-batcher.ts';

const OTHER = encodeCommand({ kind: 'delete', path: '/other', expectedVersion: -1 });

function steps(folder: string, prefix = 'lock-', data: Uint8Array | null = null): TransactionOperation[] {
  return [
    { kind: 'exists', path: folder },
    { kind: 'create', path: `${folder}/${prefix}`, data, mode: 'ephemeralSequential' },
  ];
}

const transaction = (then: TransactionOperation[], otherwise: TransactionOperation[] = []) =>
  encodeCommand({ kind: 'transaction', compares: [], then, else: otherwise });

let proposed: Uint8Array[];
let node: { round: Rounds['round'] };
let batcher: JoinBatcher;
const propose = (operation: Uint8Array) => batcher.propose(operation, () => undefined);

beforeEach(() => {
  vi.useFakeTimers();
  const tree = new TestTree();
  for (const path of ['/busy', '/busy/1', '/busy/2', '/held', '/held/1']) tree.create(path);
  proposed = [];
  node = { round: 'none' };
  batcher = new JoinBatcher(tree.state, node, (operation) => void proposed.push(operation));
});
afterEach(() => vi.useRealTimers());

it('proposes joins of a busy lock with the next write, and before it', () => {
  const joins = [transaction(steps('/busy')), transaction([], steps('/busy'))];
  joins.forEach(propose);
  expect(proposed).toEqual([]);
  propose(OTHER);
  expect(proposed).toEqual([...joins, OTHER]);
  expect(vi.getTimerCount()).toBe(0);
});

it('proposes them when the first one has waited its time', () => {
  propose(transaction(steps('/busy')));
  vi.advanceTimersByTime(JOIN_WAIT_MS - 1);
  propose(transaction(steps('/busy')));
  vi.advanceTimersByTime(1);
  expect(proposed).toHaveLength(2);
});

it('gives a release its time after a slow round', () => {
  node.round = 'underWay';
  propose(transaction(steps('/busy')));
  vi.advanceTimersByTime(3 * JOIN_WAIT_MS - 1);
  node.round = 'none';
  vi.advanceTimersByTime(JOIN_WAIT_MS);
  expect(proposed).toEqual([]);
  vi.advanceTimersByTime(1);
  expect(proposed).toHaveLength(1);
});

it('does not wait for a round that never ends', () => {
  node.round = 'underWay';
  propose(transaction(steps('/busy')));
  vi.advanceTimersByTime(JOIN_WAITS_MAX * JOIN_WAIT_MS);
  expect(proposed).toHaveLength(1);
});

it('adds a join to a round that begins anyway', () => {
  node.round = 'due';
  propose(transaction(steps('/busy')));
  expect(proposed).toHaveLength(1);
});

it('lets only a few wait', () => {
  for (let count = 0; count <= JOINS_MAX; count += 1) propose(transaction(steps('/busy')));
  expect(proposed).toHaveLength(JOINS_MAX + 1);
});

it.each([
  ['the next in the queue', transaction(steps('/held'))],
  ['a join of a new lock', transaction(steps('/new'))],
  ['a reader', transaction(steps('/busy', 'read-'))],
  ['a large place', transaction(steps('/busy', 'lock-', new Uint8Array(5_000)))],
  ['a wrong path', transaction(steps('//'))],
  ['a write that is cut short', transaction(steps('/busy')).subarray(0, 12)],
])('does not hold up %s', (_what, operation) => {
  propose(operation);
  expect(proposed).toEqual([operation]);
});
