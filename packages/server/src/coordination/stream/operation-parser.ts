import {
  CLASS_READ,
  CLASS_SYNC,
  CLASS_WRITE,
  createsParents,
  HAS_WRITE_ID,
  IS_ORDERED,
  KIND_MASK,
  OperationReader,
} from '@zkl/wire';
import { rejected } from '../../base/errors/request-failure.ts';
import { CallerStamper } from '../../security/auth/prefix-writes-with-caller.ts';
import { CLASS_NEEDS } from '../../security/auth/required-rights.ts';
import type { Permit } from '../../security/auth/permit.ts';
import type { Client } from '../client-limits/per-owner-accounting.ts';
import { admitWrite, type CheckWrite } from '../request/admit-write.ts';
import { WriteCompletion } from '../request/write-completion.ts';
import { commandFailure } from './check-write.ts';
import { countedKind } from './operation-counts.ts';
import type { OperationQueue } from './operation-queue.ts';
import type { StreamAttachment } from './stream-attachment.ts';
import type { StreamBarriers } from './stream-read-barriers.ts';
import type { SessionStreamDependencies } from './stream-dependencies.ts';
import type { StreamOperation } from './stream-operation.ts';
import type { StreamOutput, StreamPort } from './stream-output.ts';
import { StreamWrite, type OperationsTicket } from './stream-write.ts';
import type { WritePipeline } from './write-pipeline.ts';

/** What an `OperationParser` needs of the stream that owns it. */
export interface ParserStream {
  readonly port: StreamPort;
  readonly output: StreamOutput;
  readonly attachment: StreamAttachment;
  readonly queue: OperationQueue;
  readonly pipeline: WritePipeline;
  readonly barriers: StreamBarriers;
  readonly client: Client;
}

/** Shared by all streams: each use of the reader finishes within one synchronous call. */
const operationReader = new OperationReader();

/**
 * Splits a client's messages into operations, authorizes them and queues them. Writes and the read
 * barrier start immediately.
 */
export class OperationParser {
  readonly #dependencies: SessionStreamDependencies;
  readonly #stream: ParserStream;
  readonly #permit: Permit | undefined;
  readonly #stamper: CallerStamper | undefined;

  constructor(dependencies: SessionStreamDependencies, permit: Permit | undefined, stream: ParserStream) {
    this.#dependencies = dependencies;
    this.#stream = stream;
    this.#permit = permit;
    this.#stamper = permit && new CallerStamper(permit);
  }

  /** True if the client's name is no longer the one that its writes are stamped with. */
  get hasCallerChanged(): boolean {
    return this.#stamper?.isOutdated === true;
  }

  /** Queues the operations of an admitted message. Returns false if a part of it is malformed. */
  enqueue(bytes: Uint8Array): boolean {
    const { queue, barriers, client } = this.#stream;
    const reader = operationReader;
    const ticket = queue.beginMessage(bytes.byteLength, client.owner);
    let requested = 0;
    reader.reset(bytes);
    for (let start = 0; reader.next(); start = reader.bodyEnd) {
      const counted = countedKind(reader);
      if (reader.operationClass === CLASS_WRITE) {
        queue.push(this.#write(reader, counted, ticket));
        continue;
      }
      const { operationClass } = reader;
      const refusal = this.#permit?.check(CLASS_NEEDS.get(operationClass));
      if (refusal !== undefined) {
        queue.push({ kind: 'refused', code: refusal.code, counted, ticket });
        continue;
      }
      const linearizable = operationClass === CLASS_SYNC || (operationClass === CLASS_READ && reader.linearizable);
      if (linearizable && requested === 0) requested = barriers.request();
      const barrier = linearizable ? requested : 0;
      queue.push({
        kind: 'other',
        operationClass,
        bytes: bytes.subarray(start, reader.bodyEnd),
        barrier,
        counted,
        ticket,
      });
    }
    queue.endMessage(ticket);
    return !reader.failed;
  }

  #write({ bytes, bodyStart, bodyEnd }: OperationReader, counted: number, ticket: OperationsTicket): StreamOperation {
    const command = bytes.subarray(bodyStart, bodyEnd);
    const { client } = this.#stream;
    const admitted = admitWrite(this.#dependencies, command, client, this.#stamper, this.#checkWrite);
    if ('code' in admitted) {
      if (admitted.code === 'TOO_MANY_CLIENTS') this.#stream.output.explain(admitted);
      return { kind: 'refused', code: admitted.code, path: admitted.path, counted, ticket };
    }
    const tag = command[0]!;
    const write = new StreamWrite(admitted, (tag & HAS_WRITE_ID) !== 0, (tag & IS_ORDERED) !== 0, ticket);
    write.counted = counted;
    write.completion = new WriteCompletion(this.#dependencies.replicatedLimits, client, command, admitted);
    if (createsParents(tag & KIND_MASK) && admitted !== command) ticket.queuedBytes += admitted.length;
    this.#stream.pipeline.submit(write);
    return write;
  }

  /**
   * Extra validation for writes on a stream. Stream clients encode log commands themselves, so they
   * could forge commands that only a server may create. For unary calls, the server encodes them.
   */
  readonly #checkWrite: CheckWrite = (reader) => {
    const code = commandFailure(reader, this.#stream.attachment.session, this.#stream.port.acceptsGuardedWrites);
    return code && rejected(code);
  };
}
