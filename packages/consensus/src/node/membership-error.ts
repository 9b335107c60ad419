import type { ChangeRefusal, TransferRefusal } from '../core/core-io.ts';

/** Why a membership change or a leadership transfer failed. */
export type MembershipErrorCode =
  | ChangeRefusal
  | TransferRefusal
  | 'diskFull'
  /** This server's log store does not set `storesMemberLists`. */
  | 'unsupportedStore'
  /**
   * The request was interrupted, and may still take effect. All other codes mean that it will not.
   */
  | 'interrupted';

const EXPLANATIONS: Readonly<Record<MembershipErrorCode, string>> = {
  notLeader: 'this server is not the leader. Send the request to the leader',
  noQuorum: 'there is no leader with a quorum. Retry once a leader has been elected',
  leaving: 'this server is stopping or transferring leadership. Retry on the next leader',
  changeInProgress: 'another change is in progress, or the member list has changed. Read the list again and retry',
  invalidChange: 'the resulting member list would be malformed',
  newVotersUnavailable: 'a majority of the new voters is not in sync with the leader. Start them, then retry',
  trialTimedOut: 'a majority of the old or the new voters did not store a write in time. Check them, then retry',
  notVoter: 'the successor is not a voter. Choose a voter',
  successorUnavailable: 'the successor is not in sync with the leader. Choose another voter, or retry later',
  transferTimedOut: 'the successor did not catch up in time. Choose another voter, or retry later',
  diskFull: "the leader's disk is full. Free some space, then retry",
  unsupportedStore: "this server's log store cannot store member lists. Use one that sets storesMemberLists",
  interrupted: 'it was interrupted before it was confirmed. Check the status of the cluster before you retry',
};

/** The error with which `changeMembers` and `transferLeadership` reject. */
export class MembershipError extends Error {
  override readonly name = 'MembershipError';
  readonly code: MembershipErrorCode;
  /** `refused`: the request has no effect, and never will. `unknown`: it may still take effect. */
  readonly outcome: 'refused' | 'unknown';

  constructor(request: 'membership change' | 'leadership transfer', code: MembershipErrorCode, detail?: string) {
    const isUnknown = code === 'interrupted';
    const explanation = detail === undefined ? EXPLANATIONS[code] : `${EXPLANATIONS[code]} (${detail})`;
    super(`The ${request} ${isUnknown ? 'may or may not take effect' : 'was rejected'}: ${explanation}.`);
    this.code = code;
    this.outcome = isUnknown ? 'unknown' : 'refused';
  }
}
