import { describe, expect, it } from 'vitest';
import { Story } from '../../testing/story.ts';
import type { MemberChange } from '../core-io.ts';
import { memberListFault, MEMBERS_MAX, type Member, type MemberList } from '../member-list.ts';
import { ZXID_ZERO } from '../zxid.ts';

const membersOf = (...ids: number[]): Member[] => ids.map((id) => ({ id, address: `db${id}:7001`, wantsVote: id < 9 }));

/** Starts a cluster of three voters, of which server 3 leads. */
function startCluster() {
  const story = new Story();
  story.play('cluster 3\nrun 20');
  const leader = story.cluster.server(3);
  const core = leader.core!;
  const change = (request: Omit<MemberChange, 'basedOn'>, basedOn = core.memberList?.zxid ?? ZXID_ZERO): string => {
    leader.input({ kind: 'changeMembers', ticket: 1, change: { basedOn, ...request } });
    return /^change 1 (.*)$/m.exec(story.play('settle'))?.[1] ?? 'is pending';
  };
  return { story, leader, core, change };
}

describe('a membership change', () => {
  it('keeps a removed voter in the joint list only, and a demoted voter as an observer', () => {
    const { leader, change } = startCluster();
    expect(change({ voters: [3], members: membersOf(3, 9, 2, 1), removed: [1] })).toMatch(/^is committed/);
    expect(leader.disk.blocks.map(({ members }) => members)).toEqual([
      undefined,
      { voters: [[1, 2, 3], [3]], members: membersOf(1, 2, 3, 9), removed: [1], highestId: 9 },
      { voters: [[3]], members: membersOf(2, 3, 9), removed: [], highestId: 9 },
    ]);
  });

  it('remembers the highest id after that member is removed', () => {
    const { core, change } = startCluster();
    change({ voters: [1, 2, 3], members: membersOf(1, 2, 3, 9) });
    change({ voters: [1, 2, 3], members: membersOf(1, 2, 3, 9), removed: [9] });
    change({ voters: [1, 2, 3], members: membersOf(1, 2, 3, 4) });
    expect(core.memberList?.list).toMatchObject({ members: membersOf(1, 2, 3, 4), highestId: 9 });
  });

  it('is refused if it was derived from an outdated list', () => {
    const { core, change } = startCluster();
    change({ voters: [1, 2, 3], members: membersOf(1, 2, 3, 4) });
    expect(change({ voters: [1, 2, 3], members: membersOf(1, 2, 3, 5) }, ZXID_ZERO)).toBe(
      'is refused: changeInProgress',
    );
    expect(core.quorums.ids).toEqual([1, 2, 3, 4]);
  });

  it.each([
    ['omits an old voter', { voters: [2, 3], members: membersOf(2, 3) }],
    ['removes a new voter', { voters: [2, 3], members: membersOf(1, 2, 3), removed: [2] }],
    ['repeats a voter', { voters: [2, 3, 3], members: membersOf(1, 2, 3) }],
    ['has an id out of range', { voters: [1, 2, 3], members: membersOf(1, 2, 3, 65_536) }],
  ])('is refused, and logs nothing, if it %s', (_, request) => {
    const { core, change } = startCluster();
    expect(change(request)).toBe('is refused: invalidChange');
    expect(core.last).toEqual(ZXID_ZERO);
  });

  it('takes effect before it is committed, and has an unknown outcome if the leader then steps down', () => {
    const { story, core, change } = startCluster();
    story.play('slow 1\nslow 2');
    expect(change({ voters: [2, 3], members: membersOf(1, 2, 3) })).toBe('is pending');
    story.play('flush 2\nsettle');
    expect([core.quorums.isJoint, core.committedMemberList]).toEqual([true, undefined]);
    expect(story.play('isolate 3\nrun 1')).toContain('change 1 has an unknown outcome');
  });
});

it('a leader reports how long a member has been silent, also after its connection has ended', () => {
  const { story, core } = startCluster();
  story.play('propose 3\nsettle\ncrash 1\nrun 100\npropose 3\nsettle');
  expect([1, 2, 4].map((id) => core.silentTicks(id))).toEqual([100, 0, 119]);
  expect(story.cluster.server(2).core!.silentTicks(1)).toBeUndefined();
});

describe('memberListFault', () => {
  const valid: MemberList = { voters: [[1, 2], [2]], members: membersOf(1, 2, 3), removed: [1], highestId: 4 };
  const tooMany = Array.from({ length: MEMBERS_MAX + 1 }, (_, index) => index + 1);

  it('accepts a member list whose voters and members are consistent', () => {
    expect(memberListFault(valid)).toBeUndefined();
  });

  it.each<[Partial<MemberList>, RegExp]>([
    [{ members: membersOf(...tooMany), highestId: 99 }, /at most 31 members/],
    [{ members: membersOf(2, 1, 3) }, /in order/],
    [{ highestId: 2 }, /highest id/],
    [{ voters: [] }, /one or two/],
    [{ voters: [[1], [2], [3]] }, /one or two/],
    [{ voters: [[1], []] }, /at least one voter/],
    [{ voters: [[1], [4]] }, /not a member/],
    [{ removed: [2] }, /old voter set only/],
    [{ removed: [3] }, /old voter set only/],
  ])('rejects a member list with %j', (patch, fault) => {
    expect(memberListFault({ ...valid, ...patch })).toMatch(fault);
  });
});

it('an empty server that learns that the cluster exists withdraws its vote', () => {
  const story = new Story();
  let exists = false;
  story.play('cluster 3\ncrash 1\ncrash 3');
  story.cluster.server(3).options = { emptyFolderVotes: 'auto', joinsExisting: () => exists };
  story.play('start 3\nrun 5');
  exists = true;
  const status = story.play('run 200\nstatus');
  expect(status).toContain('3 (fresh) looking');
  expect(status).toContain('2 (fresh) looking');
});
