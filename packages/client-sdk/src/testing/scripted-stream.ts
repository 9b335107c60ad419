import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { AttachResponseSchema, Outcome, type AttachHello, type AttachResponse } from '@zkl/protocol/lean';
import {
  appendReply,
  ByteWriter,
  CLASS_AWAIT_TURN,
  CLASS_CANCEL_WATCH,
  CLASS_READ,
  CLASS_SYNC,
  CLASS_WATCH,
  CLASS_WRITE,
  decodeCommand,
  ERROR_CODES,
  OperationReader,
  readUtf8,
  type ErrorCode,
  type RefusedReply,
  type Reply,
  type WriteId,
  type Zxid,
} from '@zkl/wire';
import { vi } from 'vitest';
import type { StreamEnd } from '../transport/channel/channel.ts';

export const ZXID = { epoch: 1, counter: 1 };
export const DELETED = { kind: 'deleted', zxid: ZXID } as const;
export const ABSENT = { kind: 'exists', zxid: ZXID, stat: undefined } as const;
export const WATCHING = { kind: 'watching', zxid: ZXID } as const;
export const DONE = { kind: 'done', zxid: ZXID } as const;

/** The reply to an operation that did not reach the log. */
export function refused(code: ErrorCode): RefusedReply {
  const { retryable } = ERROR_CODES[code];
  return { kind: 'refused', zxid: ZXID, code, outcome: 'rejected', retryable, path: undefined, leaderId: 0 };
}

/** The result of a write that reached the log and failed. */
export function failed(code: ErrorCode): Reply {
  return { kind: 'error', zxid: ZXID, code, path: undefined };
}

/** Advances the fake timers. The default is enough for a reconnect after a first backoff. */
export async function advance(ms = 50): Promise<void> {
  await vi.advanceTimersByTimeAsync(ms);
}

const NAMES: Readonly<Record<number, string>> = {
  [CLASS_READ]: 'read',
  [CLASS_WATCH]: 'watch',
  [CLASS_CANCEL_WATCH]: 'cancelWatch',
  [CLASS_AWAIT_TURN]: 'awaitTurn',
  [CLASS_SYNC]: 'sync',
};

interface Receiver {
  onResponse(response: AttachResponse): unknown;
  onEnd(end: StreamEnd): void;
  onDrain?(): void;
}

/** The server's end of a session stream, or of one `Exchange` request. The test responds. */
export class ScriptedStream {
  readonly serverId: number;
  /** Every operation so far, such as `delete /a`. */
  readonly received: string[] = [];
  readonly writeIds: WriteId[] = [];
  /** The zxid after which each watch resumes. */
  readonly watchedFrom: Zxid[] = [];
  hello: AttachHello | undefined;
  lastPing = 0n;
  isClosed = false;
  /** Whether the stream reports a full send buffer. */
  isFull = false;
  readonly #client: Receiver;

  constructor(serverId: number, client: Receiver) {
    this.serverId = serverId;
    this.#client = client;
  }

  receive(bytes: Uint8Array): void {
    const reader = new OperationReader();
    for (reader.reset(bytes); reader.next();) {
      const { operationClass, bodyStart, bodyEnd, pathStart, pathEnd } = reader;
      if (operationClass === CLASS_WRITE) {
        const { command, writeId } = decodeCommand(bytes.subarray(bodyStart, bodyEnd))!;
        this.received.push('path' in command ? `${command.kind} ${command.path}` : command.kind);
        this.writeIds.push(writeId!);
      } else {
        if (operationClass === CLASS_WATCH)
          this.watchedFrom.push({ epoch: reader.fromEpoch, counter: reader.fromCounter });
        const name = NAMES[operationClass]!;
        const hasPath = operationClass === CLASS_READ || operationClass === CLASS_WATCH;
        this.received.push(hasPath ? `${name} ${readUtf8(bytes, pathStart, pathEnd)}` : name);
      }
    }
  }

  send(response: MessageInitShape<typeof AttachResponseSchema>): void {
    if (!this.isClosed) this.#client.onResponse(create(AttachResponseSchema, response));
  }

  sendReplies(...replies: readonly Reply[]): void {
    const writer = new ByteWriter();
    for (const reply of replies) appendReply(reply, writer);
    this.send({ replies: writer.content() });
  }

  /** Ends the stream with the guarantee that none of its pending operations takes effect. */
  sendGoodbye(code: ErrorCode): void {
    this.send({ goodbye: { code, outcome: Outcome.REJECTED, retryable: ERROR_CODES[code].retryable } });
  }

  /** By default the connection is lost, which is also how a complete `Exchange` request ends. */
  end(end: StreamEnd = { kind: 'lost', sent: true, reason: 'The stream has ended', cause: undefined }): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#client.onEnd(end);
  }

  drain(): void {
    this.isFull = false;
    this.#client.onDrain?.();
  }
}
