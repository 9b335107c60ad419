import { describe, expect, it } from 'vitest';
import {
  isSameClusterUuid,
  judge,
  NOTHING_KNOWN,
  mergeReported,
  type HistoryAnswer,
  type ReportedIdentity,
} from './reported-identity.ts';

const known = new Uint8Array(16).fill(1);
const other = new Uint8Array(16).fill(2);
const third = new Uint8Array(16).fill(3);
const NONE = new Uint8Array(0);
const members = [
  { serverId: 1, address: '10.0.0.1:7001' },
  { serverId: 2, address: '10.0.0.2:7001' },
];
const mine = { history: known, clusterId: 'zkl', members };

describe('whether a server has the data that a client knows', () => {
  it('goes by the history, whatever the cluster is called', () => {
    expect(isSameClusterUuid(mine, { history: known.slice(), clusterId: 'renamed' })).toBe(true);
    expect(isSameClusterUuid(mine, { history: other, clusterId: 'zkl', members }, 1)).toBe(false);
  });

  it('takes a missing history for no difference, and then goes by the name', () => {
    expect(isSameClusterUuid(mine, { history: NONE })).toBeUndefined();
    expect(isSameClusterUuid(mine, { history: NONE, clusterId: 'zkl' })).toBe(true);
    expect(isSameClusterUuid(mine, { clusterId: 'other' })).toBe(false);
    expect(isSameClusterUuid(NOTHING_KNOWN, { history: other, clusterId: 'other' })).toBeUndefined();
  });

  it('expects the server that was told at an address, of a cluster with the same members', () => {
    const old = { ...mine, history: NONE };
    expect(isSameClusterUuid(old, { clusterId: 'zkl', serverId: 2, members }, 2)).toBe(true);
    expect(isSameClusterUuid(old, { clusterId: 'zkl', serverId: 1, members }, 2)).toBe(false);
    const elsewhere = members.map((member) => ({ ...member, address: `10.1.0.${member.serverId}:7001` }));
    expect(isSameClusterUuid(old, { clusterId: 'zkl', serverId: 2, members: elsewhere }, 2)).toBe(false);
    // One that was moved is still of the cluster.
    expect(isSameClusterUuid(old, { clusterId: 'zkl', serverId: 2, members: [members[0]!, elsewhere[1]!] }, 2)).toBe(
      true,
    );
  });

  it('keeps what an answer leaves out', () => {
    expect(mergeReported(mine, { history: NONE, clusterId: '' })).toEqual(mine);
    expect(mergeReported({ ...mine, history: NONE }, { history: other })).toEqual({ ...mine, history: other });
  });
});

describe('what a client goes on with', () => {
  const answer = (told: ReportedIdentity, isOwn = true): HistoryAnswer => ({
    told,
    isOwn,
    isSame: isSameClusterUuid(mine, told),
  });

  it('the data that it knows, while a single server answers that has them', () => {
    const others = [1, 2, 3].map(() => answer({ history: other, parentHistory: known }));
    expect(judge(mine, [...others, answer({ history: known }, false)], 3).kind).toBe('stays');
  });

  it('others, when more than half of its own endpoints name the same', () => {
    const replaced = answer({ history: other, parentHistory: third });
    expect(judge(mine, [replaced], 1)).toEqual({ kind: 'replaced', told: replaced.told });
    expect(judge(mine, [replaced, replaced], 3).kind).toBe('replaced');
    expect(judge(mine, [replaced], 2).kind).toBe('open');
    expect(judge(mine, [replaced, answer({ history: third })], 3).kind).toBe('open');
    // What answers at addresses that only the cluster told does not count.
    const told = answer({ history: other }, false);
    expect(judge(mine, [replaced, told, told], 3).kind).toBe('open');
    expect(judge(mine, [], 1).kind).toBe('open');
  });

  it.each([{ history: other }, { history: other, parentHistory: new Uint8Array(0) }, { clusterId: 'new' }])(
    'no cluster that has started empty (%#)',
    (told) => {
      const empty = answer(told);
      expect(judge(mine, [empty, empty, answer({ clusterId: 'newer' })], 3).kind).toBe('unrelated');
      expect(judge(mine, [empty], 3).kind).toBe('open');
      expect(judge(mine, [empty, empty, answer({ history: known })], 3).kind).toBe('stays');
    },
  );

  it('a backup that has a leader, when the data that it knows have none', () => {
    const kindOf = (oldLeader: number, told: ReportedIdentity) =>
      judge(mine, [answer({ history: known, leaderId: oldLeader }), answer({ history: other, ...told })], 1).kind;
    expect(kindOf(0, { parentHistory: known, leaderId: 1 })).toBe('restored');
    expect(kindOf(2, { parentHistory: known, leaderId: 1 })).toBe('stays');
    expect(kindOf(0, { parentHistory: known, leaderId: 0 })).toBe('stays');
    expect(kindOf(0, { leaderId: 1 })).toBe('stays');
  });

  it('a backup of its data, as soon as one server has it', () => {
    const restored = { history: other, parentHistory: known };
    expect(judge(mine, [answer({ history: third }), answer(restored)], 5)).toEqual({
      kind: 'restored',
      told: restored,
    });
    expect(judge(mine, [answer({ history: other, parentHistory: third })], 5).kind).toBe('open');
  });
});
