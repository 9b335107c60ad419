import type { Zxid } from '@zkl/consensus';
import { decodeResult, KIND_AS, KIND_MASK, KIND_SESSION_OPEN, tagOf, type ErrorCode, type Result } from '@zkl/wire';
import type { Permit } from '../../security/auth/permit.js';
import type { Owner } from '../owners/owners.js';
import { resultOfParents } from '../request/parents.js';

/**
 * Tracks one client message for flow control. Its `bytes` count against the limits until `left`,
 * the number of its operations without a reply, reaches 0.
 */
export interface OperationsTicket {
  readonly bytes: number;
  readonly owner: Owner;
  readonly arrivedAtMs: number;
  left: number;
  /** The memory of its queued operations, which counts against the server's limit too. */
  queuedBytes: number;
}

/** The state of one write on a client stream, from its arrival until its reply. */
export class StreamWrite {
  readonly kind = 'write';
  /** The encoded command, exactly as it will be appended to the log. */
  readonly operation: Uint8Array;
  /** For a write that creates parents: the client's command, which `operation` may replace. */
  parentsRequest: Uint8Array | undefined;
  readonly hasWriteId: boolean;
  readonly ordered: boolean;
  readonly ticket: OperationsTicket;
  /** The index under which the operation metrics count this write. */
  counted = 0;
  state: 'waiting' | 'inFlight' | 'done' = 'waiting';
  /**
   * The state machine's result, still encoded if the write was forwarded to the leader. A completed
   * write has either `result` and `zxid`, or a `failure`.
   */
  result: Result | Uint8Array | undefined;
  zxid: Zxid | undefined;
  failure: ErrorCode | undefined;
  /** The error code in `result`, if the state machine rejected the write. */
  resultCode: ErrorCode | undefined;
  /** True if an attempt ended without a result, so that the write may have been applied. */
  mayBeApplied = false;
  /**
   * The permit of the client that sent the write. Set only until the audit log entry is written.
   */
  auditedFor: Permit | undefined;
  onResult: ((result: Result) => void) | undefined;

  constructor(operation: Uint8Array, hasWriteId: boolean, ordered: boolean, ticket: OperationsTicket) {
    this.operation = operation;
    this.hasWriteId = hasWriteId;
    this.ordered = ordered;
    this.ticket = ticket;
  }

  /**
   * True if an earlier attempt may have been applied, but the retry was rejected because its write
   * id belongs to a different caller name. The write's outcome is then unknown.
   */
  get hasLostWriteId(): boolean {
    const result = this.mayBeApplied && this.operation[0] === KIND_AS ? this.#decoded() : undefined;
    return result?.kind === 'error' && result.code === 'CLIENT_FORGOTTEN';
  }

  /** Stores the result. `encoded` is its encoding, if the write was forwarded to the leader. */
  setResult(result: Result, encoded: Uint8Array | undefined): void {
    const own = this.parentsRequest === undefined ? result : resultOfParents(this.parentsRequest, result);
    this.result = own === result ? (encoded ?? result) : own;
    if (own.kind === 'error') this.resultCode = own.code;
    this.onResult?.(own);
  }

  /** Returns the result to send. That of a new session has the timeout that clients receive. */
  resultFor(permit: Permit | undefined): Result | Uint8Array | undefined {
    if (permit === undefined || (tagOf(this.operation) & KIND_MASK) !== KIND_SESSION_OPEN) return this.result;
    const result = this.#decoded();
    if (result?.kind !== 'sessionOpened') return this.result;
    return { ...result, timeoutMs: permit.reportedTimeoutMs(result.timeoutMs) };
  }

  #decoded(): Result | undefined {
    return ArrayBuffer.isView(this.result) ? decodeResult(this.result) : this.result;
  }

  /**
   * Writes the audit log entry, at most once. Called when the write completes, whether or not the
   * client reads the reply, or when the stream closes first.
   */
  audit(): void {
    if (this.auditedFor === undefined) return;
    this.auditedFor.auditWrite(
      this.parentsRequest ?? this.operation,
      this.#decoded() ?? this.failure ?? 'OUTCOME_UNKNOWN',
    );
    this.auditedFor = undefined;
  }
}
