import { endOf, type Block } from '../core/block.ts';
import type { LoggedMemberList } from '../core/member-list.ts';
import { compareZxid, ZXID_ZERO, type Zxid } from '../core/zxid.ts';
import type { StateSnapshot } from './snapshot/snapshot-prefix.ts';

/**
 * Computes `RecoveredLog.memberLists` for a log store. While it recovers, the store reports every
 * block and every truncation in the order of its log.
 */
export class StoredMemberLists {
  #logged: LoggedMemberList[] = [];

  push(block: Block): void {
    if (block.members !== undefined) this.#logged.push({ zxid: endOf(block), list: block.members });
  }

  truncate(to: Zxid): void {
    this.#logged = this.#logged.filter(({ zxid }) => compareZxid(zxid, to) <= 0);
  }

  /**
   * Returns the last committed list and all later ones, or undefined if there is no list.
   *
   * @param snapshot - The newest intact snapshot. It replaces the log up to its zxid, where the
   *   log may still hold blocks that were never committed.
   */
  recovered(
    snapshot: Pick<StateSnapshot, 'zxid' | 'memberList'> | undefined,
    committed: Zxid,
  ): readonly LoggedMemberList[] | undefined {
    const lists = this.#logged.filter(({ zxid }) => compareZxid(zxid, snapshot?.zxid ?? ZXID_ZERO) > 0);
    if (snapshot?.memberList !== undefined) lists.unshift(snapshot.memberList);
    const lastCommitted = lists.findLastIndex(({ zxid }) => compareZxid(zxid, committed) <= 0);
    return lists.length === 0 ? undefined : lists.slice(Math.max(lastCommitted, 0));
  }
}
