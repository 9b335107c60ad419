import { formatZxid, type MemberList, type ServerId, type Zxid } from '@zkl/consensus';
import type { Checker, CoreView } from '../checker.ts';
import { Violation } from '../../shared/violation.ts';

/**
 * A membership change that is reported as committed has exactly the requested members at the
 * reported zxid, and one that is refused never takes effect.
 */
export function changeOutcomes(world: CoreView): Checker {
  const name = 'change-outcomes';
  const refused = new Set<string>();
  const committed: { readonly zxid: Zxid; readonly expected: string }[] = [];
  return {
    name,
    onChangeEnded: ({ voters, members, removed = [] }, outcome) => {
      if (outcome.kind === 'refused') refused.add(members[0]!.address);
      if (outcome.kind !== 'committed') return;
      const ids = members.map(({ id }) => id).filter((id) => !removed.includes(id));
      committed.push({ zxid: outcome.zxid, expected: describe([voters], ids) });
    },
    onHealed: () => {
      const { blocks } = world.committed;
      const address = blocks.map(({ members }) => members?.members[0]!.address ?? '').find((each) => refused.has(each));
      if (address !== undefined) throw new Violation(name, `${address} was refused, and took effect`);
      for (const { zxid, expected } of committed) {
        const list = blocks[(world.committed.positionOf(zxid) ?? 0) - 1]?.members;
        const found =
          list === undefined
            ? 'no list'
            : describe(
                list.voters,
                list.members.map(({ id }) => id),
              );
        if (found !== expected) throw new Violation(name, `${formatZxid(zxid)} has ${found}, not ${expected}`);
      }
    },
  };
}

function describe(voters: MemberList['voters'], ids: readonly ServerId[]): string {
  const sorted = (set: readonly ServerId[]): string => `[${set.toSorted((a, b) => a - b).join(' ')}]`;
  return `the voters ${voters.map(sorted).join(' and ')} of ${sorted(ids)}`;
}
