import type { Zxid } from '@zkl/consensus';
import { decodeResult, KIND_AS, type ErrorCode, type Result } from '@zkl/wire';
import type { Permit } from '../../security/auth/permit.js';

/** What is under way of one message of operations, for the bounds. */
export interface OperationsTicket {
  readonly bytes: number;
  readonly arrivedAtMs: number;
  left: number;
}

/** One write of a stream, on its way: one of its operations. */
export class StreamWrite {
  readonly kind = 'write';
  /** As it goes to the log. */
  readonly operation: Uint8Array;
  readonly hasWriteId: boolean;
  readonly ordered: boolean;
  readonly ticket: OperationsTicket;
  /** See `countedKind`. */
  counted = 0;
  state: 'waiting' | 'underWay' | 'done' = 'waiting';
  /** Once done: its result, as bytes when it came from another server, and where it was ordered; or why there is none. */
  result: Result | Uint8Array | undefined;
  zxid: Zxid | undefined;
  failure: ErrorCode | undefined;
  /** The code of a result that is an error. */
  resultCode: ErrorCode | undefined;
  /** It may have been applied, though there is no result. */
  mayBeApplied = false;
  /** Whose write it is, while its line in the audit log is due. */
  auditedFor: Permit | undefined;

  constructor(operation: Uint8Array, hasWriteId: boolean, ordered: boolean, ticket: OperationsTicket) {
    this.operation = operation;
    this.hasWriteId = hasWriteId;
    this.ordered = ordered;
    this.ticket = ticket;
  }

  /** An attempt may have been applied, and the next one found the id with another caller. */
  get hasLostItsId(): boolean {
    const result = this.mayBeApplied && this.operation[0] === KIND_AS ? this.#decoded() : undefined;
    return result?.kind === 'error' && result.code === 'CLIENT_FORGOTTEN';
  }

  #decoded(): Result | undefined {
    return this.result instanceof Uint8Array ? decodeResult(this.result) : this.result;
  }

  /** Audits it once: when it is done, read by its client or not, or when its stream ends before. */
  audit(): void {
    if (this.auditedFor === undefined) return;
    this.auditedFor.auditWrite(this.operation, this.#decoded() ?? this.failure ?? 'OUTCOME_UNKNOWN');
    this.auditedFor = undefined;
  }
}
