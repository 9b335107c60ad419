import type { RefusalReason } from '../../core/core-io.ts';

const EXPLANATIONS: Readonly<Record<ProposalError['code'], string>> = {
  notLeader: 'this server is not the leader. Propose it on the server that waitForLeader() returns',
  noQuorum: 'there is no leader with a quorum. Retry after waitForLeader()',
  leaving: 'this server is not running, or is transferring leadership. Retry on the next leader',
  overloaded: 'too much is pending. Retry later, unless the write alone exceeds limits.pendingBytesMax',
  diskFull: 'the disk is full. Free some space, then retry',
  interrupted: 'this server stopped or lost leadership. Retry only if the write is safe to repeat',
};

/** The error with which the promise of `propose` rejects. */
export class ProposalError extends Error {
  override readonly name = 'ProposalError';
  readonly code: RefusalReason | 'interrupted';
  /** `refused`: the write is not applied, and never will be. `unknown`: it may still be applied. */
  readonly outcome: 'refused' | 'unknown';

  constructor(code: ProposalError['code']) {
    const isUnknown = code === 'interrupted';
    super(`The write ${isUnknown ? 'may or may not be applied' : 'was rejected'}: ${EXPLANATIONS[code]}.`);
    this.code = code;
    this.outcome = isUnknown ? 'unknown' : 'refused';
  }
}
