import { endOf, ZXID_ZERO, type Block, type RecoveredLog } from '@zkl/consensus';
import { expect, it } from 'vitest';
import { DurableLog } from '../../shared/durability-tracker.ts';
import type { NodeView } from '../checker.ts';
import type { NodeServer } from '../server.ts';
import { electableHasCommits } from './electable-has-commits.ts';

const EPOCH = { acceptedEpoch: 1, currentEpoch: 1 };
const BLOCK = { epoch: 1, firstCounter: 1, count: 1, prevEpoch: 0, prevCounter: 0 } as Block;

/** Servers 1 and 2 of three have applied a block. Then the store of server 2 finds an empty log. */
function afterLoss(damage: string | undefined) {
  const servers = [1, 2, 3].map((id) => ({ id, durable: new DurableLog() }) as NodeServer);
  const violations: string[] = [];
  const violate = (_property: string, message: string): void => void violations.push(message);
  const checker = electableHasCommits({ servers, initialVoters: [1, 2, 3], violate } as unknown as NodeView);
  const victim = servers[1]!;
  checker.onWrite!(victim, { blocks: [BLOCK] });
  for (const { id, durable } of servers) durable.found(id === 3 ? ZXID_ZERO : endOf(BLOCK), EPOCH);
  checker.onApplied!(victim, BLOCK, [], '', true);
  expect(violations).toEqual([]);
  checker.onOpened!(victim, { damage } as RecoveredLog);
  victim.durable.found(ZXID_ZERO, EPOCH);
  const check = (): string[] => {
    checker.onStatus!(victim);
    return violations;
  };
  return { victim, check };
}

it('reports a majority of stores that lacks an applied block', () => {
  expect(afterLoss(undefined).check()).toEqual([expect.stringContaining('[2 3] could elect server 2')]);
});

it('ignores a corrupted disk, even if its store has noticed nothing', () => {
  const { victim, check } = afterLoss(undefined);
  victim.damagedInRun = 1;
  expect(check()).toEqual([]);
});

it('ignores a store that reports damage, until its server serves as a voter', () => {
  const { victim, check } = afterLoss('a checksum is wrong');
  expect(check()).toEqual([]);
  Object.assign(victim, { run: { node: { status: { serving: true, standing: 'voter' } } } });
  expect(check()).toHaveLength(1);
});
