import {
  appendClientWrite,
  appendOperation,
  ByteWriter,
  compareZxids,
  type ClientCommand,
  type SessionId,
} from '@zkl/wire';
import type { ZklError } from '../../base/api/zkl-error.ts';
import type { WriteIdentity } from './writes/write-identity.ts';
import type { Control, Operation } from '../shared/pipeline-operation.ts';
import type { Exclusions } from './writes/exclusions.ts';
import type { OperationQueue } from './operation-queue.ts';
import type { SeenZxid } from './seen-zxid.ts';
import { ANY_SIZE, sizeError } from './writes/size-limit-errors.ts';

/** A buffer that has grown beyond this many bytes is released before a much smaller write. */
const KEPT_BYTES_MAX = 1_048_576;

/**
 * Is resent in place of a write whose caller has given up, and may have released its lock since.
 * The writes behind it need its number to be used, which also stops an earlier attempt in transit.
 */
const NO_CHANGE = { kind: 'transaction', compares: [], then: [], else: [] } as const;

/** The values that are encoded along with each operation. */
export interface OperationWriterOptions {
  readonly identity: WriteIdentity;
  readonly exclusions: Exclusions;
  readonly session: SessionId | undefined;
  /** The minimum zxid for local reads; undefined if reads need not be monotonic. */
  readonly seen: SeenZxid | undefined;
}

/** Encodes operations into messages, in the compact layout of the session stream. */
export class OperationWriter {
  readonly #options: OperationWriterOptions;
  #writer = new ByteWriter(16_384);
  /** The size limits of the current stream's server. */
  sizes = ANY_SIZE;
  /** From the latest welcome. */
  supportsCreateWithContainers = false;

  constructor(options: OperationWriterOptions) {
    this.#options = options;
  }

  /**
   * Encodes the next message from the queued operations, up to the batch size. The returned bytes
   * are valid only until the next call.
   */
  next(queue: OperationQueue, refuse: (operation: Operation, error: ZklError) => void): Uint8Array {
    const kept = this.#writer.bytes.length;
    // Keep a large buffer while the next write is large too.
    if (kept > KEPT_BYTES_MAX && (queue.waiting.first?.bytes ?? 0) < kept / 4) this.#writer = new ByteWriter(16_384);
    const writer = this.#writer;
    const { sizes } = this;
    writer.reset();
    const nowMs = performance.now();
    const { exclusions } = this.#options;
    for (let next = exclusions.nextToSend(queue); next !== undefined; next = exclusions.nextToSend(queue)) {
      const start = writer.length;
      // A large operation is sent in a message of its own.
      if (start > 0 && next.bytes > sizes.message) break;
      const isNew = next.requestId === 0;
      this.#append(next, nowMs);
      const bytes = writer.length - start;
      if (bytes > sizes.message && next.isWrite) {
        // Do not reject a resent write: a server with a higher limit may already have applied it.
        const error = isNew ? sizeError(next, bytes, sizes) : undefined;
        if (error !== undefined || start > 0) this.#takeBack(next, start, isNew);
        if (error !== undefined) {
          queue.remove(next);
          refuse(next, error);
          continue;
        }
        if (start > 0) break;
      }
      queue.onSent(next);
      if (writer.length >= sizes.message) break;
    }
    return writer.bytes.subarray(0, writer.length);
  }

  /**
   * Encodes an operation. A write gets its number at its first send, and from then on may be
   * applied.
   */
  #append(operation: Operation, nowMs: number): void {
    const { body } = operation;
    const { identity, session, seen } = this.#options;
    operation.attempts += 1;
    if (body.kind === 'write') {
      operation.mayBeAppliedBefore = operation.mayBeApplied;
      operation.mayBeApplied = true;
      if (operation.requestId === 0) operation.requestId = identity.take(nowMs);
      const writeId = identity.writeId(operation.requestId);
      appendClientWrite(
        operation.isCallDone ? NO_CHANGE : this.#supported(body.command),
        { writeId, session, ordered: true },
        this.#writer,
      );
      return;
    }
    if (body.kind === 'control') return this.#appendControl(body.operation);
    const { query, linearizable } = body;
    let { atLeast } = body;
    if (!linearizable && seen !== undefined && (atLeast === undefined || compareZxids(seen.zxid, atLeast) > 0)) {
      atLeast = seen.zxid;
    }
    appendOperation({ kind: 'read', query, linearizable, atLeast }, this.#writer);
  }

  /** A plain create has the same kind of result, so a write may be resent in the other form. */
  #supported(command: ClientCommand): ClientCommand {
    const isUnknown = command.kind === 'createWithParents' && command.containers && !this.supportsCreateWithContainers;
    return isUnknown ? { ...command, kind: 'create' } : command;
  }

  #appendControl(control: Control): void {
    if (control.kind !== 'exclusion') return appendOperation(control, this.#writer);
    const writeId = { clientId: control.clientId, requestId: control.requestId, answeredThrough: 0 };
    appendClientWrite(NO_CHANGE, { writeId, ordered: false }, this.#writer);
  }

  /** Undoes `#append`. */
  #takeBack(operation: Operation, start: number, isNew: boolean): void {
    this.#writer.length = start;
    operation.attempts -= 1;
    operation.mayBeApplied = operation.mayBeAppliedBefore;
    if (!isNew) return;
    operation.requestId = 0;
    this.#options.identity.releaseNumber();
  }
}
