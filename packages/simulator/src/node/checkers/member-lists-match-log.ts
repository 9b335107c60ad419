import { isDeepStrictEqual } from 'node:util';
import { endOf, formatZxid, prevOf, ZXID_ZERO, type LoggedMemberList, type Zxid } from '@zkl/consensus';
import { keyOf } from '../../shared/zxid-key.ts';
import type { NodeCheckerFactory } from '../checker.ts';
import type { NodeServer } from '../server.ts';

/**
 * The member list that a server recovers or reports for a zxid is that of the last members block up
 * to this zxid, even if a snapshot has replaced the block.
 */
export const memberListsMatchLog: NodeCheckerFactory = (world) => {
  /** The list in effect at the end of each block that any server has begun to write. */
  const lists = new Map<number, LoggedMemberList | undefined>([[keyOf(ZXID_ZERO), undefined]]);
  const check = (server: NodeServer, verb: string, zxid: Zxid, found: LoggedMemberList | undefined): void => {
    if (!lists.has(keyOf(zxid))) return;
    const expected = lists.get(keyOf(zxid));
    if (isDeepStrictEqual([found?.zxid, found?.list], [expected?.zxid, expected?.list])) return;
    const [wrong, right] = [found, expected].map((logged) => (logged === undefined ? 'none' : JSON.stringify(logged)));
    world.violate(
      'member-lists-match-log',
      `server ${server.id} ${verb} the member list ${wrong} at ${formatZxid(zxid)}; its log has ${right}`,
    );
  };
  return {
    onWrite: (_server, { blocks }) => {
      for (const block of blocks) {
        const [zxid, prev] = [endOf(block), keyOf(prevOf(block))];
        if (block.members !== undefined) lists.set(keyOf(zxid), { zxid, list: block.members });
        else if (lists.has(prev)) lists.set(keyOf(zxid), lists.get(prev));
      }
    },
    onOpened: (server, { memberLists, lastZxid, committedZxid }) => {
      check(server, 'recovers', lastZxid, memberLists?.at(-1));
      const committed = memberLists?.findLast(({ zxid }) => keyOf(zxid) <= keyOf(committedZxid));
      check(server, 'recovers', committedZxid, committed);
    },
    onStatus: (server) => {
      const { members, lastLogged, appliedMembers, applied } = server.run!.node.status;
      if (server.run!.node.isTakingPart) check(server, 'uses', lastLogged, members);
      check(server, 'has applied', applied, appliedMembers);
    },
  };
};
