import { assert } from './assert.ts';
import { memberListFault, type LoggedMemberList } from './member-list.ts';
import { Quorums } from './quorum.ts';
import type { ServerId } from './server-id.ts';
import { compareZxid, ZXID_ZERO, type Zxid } from './zxid.ts';

/**
 * The member lists in a server's log that are in effect or may take effect again. The latest one is
 * in effect, whether or not it is committed. If its block is truncated, the previous one applies
 * again, and without any the configured voters apply.
 */
export class MemberLists {
  readonly #configured: Quorums;
  #logged: LoggedMemberList[] = [];
  #quorums: Quorums;

  constructor(configured: readonly ServerId[], logged: readonly LoggedMemberList[]) {
    this.#configured = this.#quorums = Quorums.ofVoters(configured);
    this.#set([...logged]);
  }

  get quorums(): Quorums {
    return this.#quorums;
  }

  get latest(): LoggedMemberList | undefined {
    return this.#logged.at(-1);
  }

  /** The zxid of the latest list, or zero while the configured voters apply. */
  get zxid(): Zxid {
    return this.latest?.zxid ?? ZXID_ZERO;
  }

  /** Returns the list that was in effect at `zxid`, which must not be before the commit point. */
  at(zxid: Zxid): LoggedMemberList | undefined {
    return this.#logged.findLast((logged) => compareZxid(logged.zxid, zxid) <= 0);
  }

  /** Adds a list, and discards those that a committed list has replaced. */
  append(logged: LoggedMemberList, committed: Zxid): void {
    const oldest = this.at(committed)?.zxid ?? ZXID_ZERO;
    this.#set([...this.#logged.filter(({ zxid }) => compareZxid(zxid, oldest) >= 0), logged]);
  }

  truncateTo(end: Zxid): void {
    this.#set(this.#logged.filter(({ zxid }) => compareZxid(zxid, end) <= 0));
  }

  /** Replaces all member lists with the one from a snapshot. */
  reset(logged: LoggedMemberList | undefined): void {
    this.#set(logged === undefined ? [] : [logged]);
  }

  #set(logged: LoggedMemberList[]): void {
    const list = logged.at(-1)?.list;
    const fault = list === undefined ? undefined : memberListFault(list);
    assert(fault === undefined, `the log contains a malformed member list: ${fault}`);
    this.#logged = logged;
    this.#quorums = list === undefined ? this.#configured : Quorums.of(list);
  }
}
