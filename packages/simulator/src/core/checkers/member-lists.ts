import { compareZxid, endOf, formatZxid, sameZxid, ZXID_ZERO, type MemberList, type Zxid } from '@zkl/consensus';
import type { Checker, CoreView } from '../checker.ts';
import { Violation } from '../../shared/violation.ts';

/**
 * Every server uses the last member list in its own log. In every log the voters change only by
 * joint consensus, and a list is proposed only after the previous one is committed.
 */
export function memberLists(world: CoreView): Checker {
  const name = 'member-lists';
  const checkedAt: (Zxid | undefined)[] = [];
  return {
    name,
    onStart: ({ id }) => {
      checkedAt[id] = undefined;
    },
    onTurn: ({ id, core }) => {
      const { last } = core!;
      if (checkedAt[id] === last) return;
      checkedAt[id] = last;
      const expected = world.members.at(last).zxid;
      const used = core!.memberList?.zxid ?? ZXID_ZERO;
      if (sameZxid(used, expected)) return;
      throw new Violation(name, `server ${id} uses the list at ${formatZxid(used)}, not at ${formatZxid(expected)}`);
    },
    onProposed: ({ id, core }, block) => {
      // A server that receives one of its own blocks back from a later leader reports it again.
      if (block.members === undefined || core!.status.role !== 'leading') return;
      const { previous } = world.members.at(endOf(block));
      const isCommitted = compareZxid(previous!.zxid, core!.committed) <= 0;
      if (isCommitted && mayFollow(previous!.quorums.sets, block.members)) return;
      const [before, after] = [previous!.quorums.sets, block.members.voters].map((sets) => JSON.stringify(sets));
      const state = isCommitted ? '' : 'uncommitted ';
      throw new Violation(name, `server ${id} proposes the voters ${after!} after the ${state}voters ${before!}`);
    },
  };
}

function mayFollow(before: MemberList['voters'], { voters }: MemberList): boolean {
  return before.at(-1)!.join() === voters[0]!.join() && (before.length === 1 || voters.length === 1);
}
