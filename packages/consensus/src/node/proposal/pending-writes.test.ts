import { describe, expect, it } from 'vitest';
import type { Block } from '../../core/block.ts';
import { PendingWrites, type ProposalOutcome } from './pending-writes.ts';

const block = (epoch: number, firstCounter: number, count: number) => ({ epoch, firstCounter, count }) as Block;

function collect(): { outcomes: ProposalOutcome<string>[]; done: (outcome: ProposalOutcome<string>) => void } {
  const outcomes: ProposalOutcome<string>[] = [];
  return { outcomes, done: (outcome) => outcomes.push(outcome) };
}

describe('PendingWrites', () => {
  it('gives each write its own result, and ignores the results of other blocks', () => {
    const pending = new PendingWrites<string>();
    const { outcomes, done } = collect();
    pending.assign(pending.add([done, done], 10), block(1, 5, 2));
    expect([block(1, 3, 2), block(2, 5, 2), block(1, 5, 2)].map((one) => pending.awaits(one))).toEqual([
      false,
      false,
      true,
    ]);
    pending.settle(block(1, 3, 2), ['x', 'y']);
    expect(outcomes).toEqual([]);
    pending.settle(block(1, 5, 2), ['a', 'b']);
    expect(outcomes).toEqual([
      { kind: 'applied', result: 'a' },
      { kind: 'applied', result: 'b' },
    ]);
    expect([pending.bytes, pending.count]).toEqual([0, 0]);
    expect(pending.awaits(block(1, 5, 2))).toBe(false);
  });

  it('ends pending writes once, with an unknown outcome, when the leader steps down', () => {
    const pending = new PendingWrites<string>();
    const { outcomes, done } = collect();
    pending.assign(pending.add([done], 10), block(1, 1, 1));
    pending.add([done], 10);
    pending.abandon();
    pending.settle(block(1, 1, 1), ['late']);
    expect(outcomes).toEqual([{ kind: 'unknown' }, { kind: 'unknown' }]);
    expect([pending.bytes, pending.count]).toEqual([0, 0]);
  });

  it('still answers the committed writes of a former leader when they are applied', () => {
    const pending = new PendingWrites<string>();
    const { outcomes, done } = collect();
    for (const counter of [1, 2]) pending.assign(pending.add([done], 10), block(1, counter, 1));
    pending.abandon({ epoch: 1, counter: 1 });
    pending.settle(block(1, 1, 1), ['a']);
    expect(outcomes).toEqual([{ kind: 'unknown' }, { kind: 'applied', result: 'a' }]);
    expect([pending.bytes, pending.count]).toEqual([0, 0]);
  });

  it('reports why a batch was rejected, and still answers the next batch', () => {
    const pending = new PendingWrites<string>();
    const { outcomes, done } = collect();
    pending.refuse(pending.add([done], 10), 'noQuorum');
    pending.assign(pending.add([done], 10), block(2, 1, 1));
    pending.settle(block(2, 1, 1), ['a']);
    expect(outcomes).toEqual([
      { kind: 'refused', reason: 'noQuorum' },
      { kind: 'applied', result: 'a' },
    ]);
  });
});

it.each([
  [4, 4, false],
  [4, 5, true],
  [3, 5, false],
])('a write of work %i at 5 counts as long and committed up to %i: %s', (work, counter, expected) => {
  const pending = new PendingWrites<string>();
  pending.assign(pending.add([collect().done], 1, 3), block(1, 4, 1));
  pending.assign(pending.add([collect().done], 1, work), block(1, 5, 1));
  expect(pending.hasCommitted(4, { epoch: 1, counter })).toBe(expected);
});
