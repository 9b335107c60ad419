import type { Zxid } from '@zkl/consensus';
import { decodeResult, KIND_AS, type ErrorCode, type Result } from '@zkl/wire';
import type { Owner } from '../client-limits/per-owner-accounting.ts';
import type { WriteCompletion } from '../request/write-completion.ts';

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
  readonly hasWriteId: boolean;
  readonly ordered: boolean;
  readonly ticket: OperationsTicket;
  /** The index under which the operation metrics count this write. */
  counted = 0;
  /** What it counts in the write window. */
  costBytes: number | undefined;
  state: 'waiting' | 'inFlight' | 'done' = 'waiting';
  /** The state machine's result, still encoded if the write was forwarded to the leader. */
  result: Result | Uint8Array | undefined;
  zxid: Zxid | undefined;
  failure: ErrorCode | undefined;
  /** The error code in `result`, if the state machine rejected the write. */
  resultCode: ErrorCode | undefined;
  /** True if an attempt ended without a result, so that the write may have been applied. */
  mayBeApplied = false;
  completion: WriteCompletion | undefined;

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
    const own = this.completion?.finish(result) ?? result;
    this.result = own === result ? (encoded ?? result) : own;
    if (own.kind === 'error') this.resultCode = own.code;
  }

  #decoded(): Result | undefined {
    return ArrayBuffer.isView(this.result) ? decodeResult(this.result) : this.result;
  }

  /** Audits the write unless it has a result. Called when it ends, or its stream closes first. */
  audit(): void {
    this.completion?.audit(this.failure ?? 'OUTCOME_UNKNOWN');
  }
}
