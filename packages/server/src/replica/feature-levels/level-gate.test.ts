import { encodeCommand } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import { ProposalGate } from '../../coordination/leader/proposal-gate.ts';
import type { ProposalReply } from '../../base/proposal-reply.ts';
import { LevelGate } from './level-gate.ts';
import type { MemberLevel } from './plan-next-step.ts';

const member = (id: number, changes: Partial<MemberLevel> = {}): MemberLevel => ({
  id,
  connected: true,
  release: '0.2.0',
  levelMax: 1,
  prepared: 0,
  ...changes,
});

const LIMITS = encodeCommand({ kind: 'setLimits', sessionsMax: 5 });
const UNKNOWN = Uint8Array.of(0x80, 1, 65, 1, 0);

function gateAt(level: number, ...others: MemberLevel[]): LevelGate {
  return new LevelGate({
    level: () => level,
    members: () => [member(1), ...others],
    isCurrent: () => true,
    awaitsFirstLevel: () => false,
  });
}

describe('a write above the level of the cluster', () => {
  it.each([
    [[member(2)], 'all servers support it, so "zkl level --now" raises the level.'],
    [
      [member(2, { levelMax: 0 })],
      'server 2 must be upgraded to release 0.2.0; then "zkl level --now" raises the level.',
    ],
    [
      [member(2, { levelMax: 0 }), member(3, { connected: false })],
      'server 2 must be upgraded to release 0.2.0, and server 3 is not connected; then "zkl level --now" raises the level.',
    ],
  ])('is refused, with what holds the cluster back: %#', (others, words) => {
    const message = `Limits can be changed once the cluster is at feature level 1: ${words}`;
    const expected = { code: 'UNIMPLEMENTED', outcome: 'rejected', retryable: false, message };
    expect(gateAt(0, ...others).refusal(LIMITS[0])).toEqual(expected);
    expect(gateAt(1, ...others).refusal(LIMITS[0])).toBeUndefined();
  });

  it('of a kind that nobody here knows is refused at every level', () => {
    expect(gateAt(1).refusal(UNKNOWN[0])).toMatchObject({ code: 'UNIMPLEMENTED', outcome: 'rejected' });
  });
});

describe('what other servers forward to the leader', () => {
  function leader(level: number, isCaughtUp: boolean) {
    const proposed: Uint8Array[] = [];
    const gate = new ProposalGate({
      propose: (operation) => void proposed.push(operation),
      endings: { size: 0, hold: () => false, take: () => false },
      dataLimit: { check: () => 'fits', whilePending: (done) => done },
      isLoading: () => false,
      isLeading: () => true,
      levelGate: gateAt(level),
      isCaughtUp: () => isCaughtUp,
    });
    const send = (operation: Uint8Array): Promise<ProposalReply> =>
      new Promise((resolve) => gate.propose(operation, resolve));
    return { proposed, send };
  }

  it('is never proposed when it is of an unknown kind, or above the level', async () => {
    const { proposed, send } = leader(0, true);
    for (const operation of [UNKNOWN, LIMITS]) {
      expect(await send(operation)).toEqual({ kind: 'refused', reason: 'levelTooLow' });
    }
    expect(proposed).toEqual([]);
    void send(encodeCommand({ kind: 'planLevel', plan: 'now' }));
    expect(proposed.length).toBe(1);
  });

  it('is tried again while a new leader has not applied all: it may not know the level yet', async () => {
    expect(await leader(0, false).send(LIMITS)).toEqual({ kind: 'refused', reason: 'notLeader' });
  });
});
