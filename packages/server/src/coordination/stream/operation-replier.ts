import { compareZxid, type Zxid } from '@zkl/consensus';
import type { ReadSteps } from '@zkl/state-machine';
import {
  appendEncodedResult,
  appendReply,
  CLASS_AWAIT_TURN,
  CLASS_CANCEL_WATCH,
  CLASS_PROGRESS,
  CLASS_READ,
  CLASS_SYNC,
  CLASS_WATCH,
  OperationReader,
  type ErrorCode,
  type Reply,
  type Result,
} from '@zkl/wire';
import type { Permit } from '../../security/auth/permit.ts';
import { answerQuery, refusedReply } from '../request/answer-query.ts';
import type { StreamBarriers } from './stream-read-barriers.ts';
import type { SessionStreamDependencies } from './stream-dependencies.ts';
import type { StreamOperation } from './stream-operation.ts';
import type { StreamOutput } from './stream-output.ts';
import type { StreamWatches } from './stream-watches.ts';
import type { StreamWrite } from './stream-write.ts';
import type { Owner } from '../client-limits/per-owner-accounting.ts';

/** What an `OperationReplier` needs of the stream that owns it. */
export interface ReplierStream {
  readonly permit: Permit | undefined;
  readonly output: StreamOutput;
  readonly barriers: StreamBarriers;
  readonly watches: StreamWatches;
  /** This server has applied the zxid that an operation was waiting for. */
  readonly onReady: () => void;
  /** The stream must be closed, because its client now has a different name. */
  readonly onCallerChanged: () => void;
}

/** Shared by all streams: each use of the reader finishes within one synchronous call. */
const operationReader = new OperationReader();

/** Produces the reply to the oldest operation of a stream. Reads and watch requests run here. */
export class OperationReplier {
  /** The error code of the most recent reply, for metrics. Undefined if it was a success. */
  repliedCode: ErrorCode | undefined;
  /** True while a local read waits for this server's first data. */
  awaitsData = false;
  readonly #dependencies: SessionStreamDependencies;
  readonly #stream: ReplierStream;
  /** The result of the most recent reply, if that was a write's. An `awaitTurn` refers to it. */
  #lastResult: Result | Uint8Array | undefined;
  #stopWaiting: (() => void) | undefined;
  /** The read at the head of the queue, if it has begun and needs another time slice. */
  #steps: ReadSteps<Reply | Uint8Array> | undefined;
  #leaveSliceQueue: (() => void) | undefined;

  constructor(dependencies: SessionStreamDependencies, stream: ReplierStream) {
    this.#dependencies = dependencies;
    this.#stream = stream;
  }

  /** Call it when the queue is empty, so that an idle stream does not retain a large result. */
  onIdle(): void {
    this.#lastResult = undefined;
  }

  get awaitsSlice(): boolean {
    return this.#leaveSliceQueue !== undefined;
  }

  /** Frees an unfinished read while the client does not take replies. It starts over later. */
  onBlocked(): void {
    this.#steps = undefined;
  }

  end(): void {
    this.#stopWaiting?.();
    this.#leaveSliceQueue?.();
  }

  /**
   * Appends the reply to `operation` to the output. Returns false if the operation must still wait.
   */
  tryReply(operation: StreamOperation): boolean {
    const { state, view } = this.#dependencies;
    if (operation.kind === 'refused') {
      this.#reply(refusedReply(operation.code, state.appliedZxid, view.leaderId, operation.path));
      return true;
    }
    if (operation.kind === 'other') return this.#execute(operation.bytes, operation.barrier, operation.ticket.owner);
    if (operation.state !== 'done') return false;
    if (operation.hasLostWriteId) {
      // The retry was rejected because the write id belongs to a different caller name, but an
      // earlier attempt may have been applied. Close the stream instead of reporting a rejection:
      // the client then resends the write on a new stream, and knows that its outcome is uncertain.
      this.#stream.onCallerChanged();
      return false;
    }
    const { result, zxid, failure, completion } = operation;
    const hasOutcome = result === undefined ? failure !== undefined : zxid !== undefined && failure === undefined;
    if (!this.#dependencies.assert(hasOutcome, 'a completed write has either a result or a failure')) return false;
    if (result === undefined) {
      this.#refuse(operation);
      return true;
    }
    if (!this.#hasApplied(zxid!)) return false;
    if (completion?.limitFailure !== undefined) this.#stream.output.explain(completion.limitFailure);
    this.repliedCode = operation.resultCode;
    this.#lastResult = result;
    if (ArrayBuffer.isView(result)) appendEncodedResult(result, this.#stream.output.replies);
    else appendReply(result, this.#stream.output.replies);
    return true;
  }

  /** Replies to a failed write. */
  #refuse(write: StreamWrite): void {
    const { state, view } = this.#dependencies;
    this.#reply(refusedReply(write.failure!, state.appliedZxid, view.leaderId, undefined, write));
  }

  /**
   * Runs an operation other than a write. Returns false if it must wait for a barrier, data, a
   * zxid or a time slice.
   */
  #execute(bytes: Uint8Array, barrier: number, owner: Owner): boolean {
    if (!this.#stream.barriers.hasPassed(barrier) || this.awaitsSlice) return false;
    const { state, view, rollbacks } = this.#dependencies;
    const reader = operationReader;
    reader.reset(bytes);
    reader.next();
    switch (reader.operationClass) {
      case CLASS_READ: {
        this.awaitsData = !reader.linearizable && !view.hasData;
        if (this.awaitsData) return false;
        if (reader.atLeastCounter > 0) {
          const atLeast = { epoch: reader.atLeastEpoch, counter: reader.atLeastCounter };
          if (!rollbacks.isLost(atLeast) && !this.#hasApplied(atLeast)) return false;
        }
        return this.#runInSlice(reader, owner);
      }
      case CLASS_WATCH:
        return this.#runInSlice(reader, owner);
      case CLASS_AWAIT_TURN:
        this.#reply(this.#stream.watches.awaitTurn(reader.watchId, this.#lastResult));
        return true;
      case CLASS_CANCEL_WATCH:
      case CLASS_PROGRESS:
        this.#reply(this.#stream.watches.control(reader));
        return true;
      case CLASS_SYNC:
      default:
        this.#reply({ kind: 'done', zxid: state.appliedZxid });
        return true;
    }
  }

  #runInSlice(reader: OperationReader, owner: Owner): boolean {
    const { state, view, slices } = this.#dependencies;
    const { permit, watches, onReady } = this.#stream;
    while (!slices.isSpent) {
      const startMs = performance.now();
      const answer =
        this.#steps ??
        (reader.operationClass === CLASS_WATCH
          ? watches.open(reader)
          : answerQuery(state, reader, view.leaderId, permit));
      const reply = 'kind' in answer ? answer : (this.#steps = answer).next().value;
      if (reply) this.#reply(reply);
      slices.charge(performance.now() - startMs);
      if (reply) return true;
    }
    const resume = (): void => {
      this.#leaveSliceQueue = undefined;
      onReady();
    };
    this.#leaveSliceQueue = slices.wait(owner, resume, this.#steps !== undefined);
    return false;
  }

  #reply(reply: Reply | Uint8Array): void {
    this.#steps = undefined;
    this.#lastResult = undefined;
    this.repliedCode = 'kind' in reply && reply.kind === 'refused' ? reply.code : undefined;
    if (ArrayBuffer.isView(reply)) appendEncodedResult(reply, this.#stream.output.replies);
    else appendReply(reply, this.#stream.output.replies);
  }

  /** Returns whether this server has applied `zxid`. If not, the stream resumes when it has. */
  #hasApplied(zxid: Zxid): boolean {
    const { state, whenApplied } = this.#dependencies;
    if (compareZxid(zxid, state.appliedZxid) <= 0) return true;
    this.#stopWaiting?.();
    this.#stopWaiting = whenApplied(zxid, this.#stream.onReady);
    return false;
  }
}
