import { create, fromBinary, toBinary, type MessageInitShape } from '@bufbuild/protobuf';
import { AttachRequestSchema, AttachResponseSchema, Outcome } from '@zkl/protocol';
import {
  appendReply,
  ByteWriter,
  CLASS_READ,
  CLASS_WRITE,
  decodeCommand,
  ERROR_CODES,
  OperationReader,
  type ErrorCode,
  type Reply,
} from '@zkl/wire';
import type { Channel, ChannelStream, OpenChannel, StreamListener } from '../transport/channel/channel.ts';

/** The zxid that every reply carries: what these tests look at has no other. */
const ZXID = { epoch: 1, counter: 1 };

/**
 * One server behind a channel of this process, without a network: it takes the numbered writes of
 * session streams as a server does (in order, each number once, none after a gap), but keeps no
 * tree: every delete finds its znode, every read finds none. A disk that is full is a matter of one
 * call, and so is a server that lets clients wait.
 */
export class StreamServer {
  /** The paths of the deletes that were applied, in order. */
  readonly applied: string[] = [];
  /** Writes that were refused. */
  refused = 0;
  /** Writes are applied, and not answered before the next `cut`. */
  isMute = false;
  /** Nobody reaches it. */
  isAway = false;
  /** Streams that are not welcomed yet. */
  readonly waiting = new Set<() => void>();
  /** What a write is refused with. */
  #full: 'DISK_FULL' | 'MEMORY_FULL' | undefined;
  /** The last number of each client that was applied. */
  readonly #numbers = new Map<string, number>();
  /** How each stream is lost. */
  readonly #cuts = new Set<() => void>();

  /** What the data are of; empty: the server names none. */
  history: Uint8Array = new Uint8Array(0);
  parentHistory: Uint8Array = new Uint8Array(0);

  readonly open: OpenChannel = () => this.#channel();

  /**
   * From here on the disk is full, or the memory: a write is refused, and a stream that comes after
   * a refusal is not welcomed before `recover`.
   */
  fill(code: 'DISK_FULL' | 'MEMORY_FULL' = 'DISK_FULL'): void {
    this.#full = code;
  }

  /** There is room again, and those who wait are welcome. */
  recover(): void {
    this.#full = undefined;
    for (const welcome of this.waiting) welcome();
    this.waiting.clear();
  }

  /** All streams are lost. */
  cut(): void {
    this.isMute = false;
    for (const cut of [...this.#cuts]) cut();
  }

  #channel(): Channel {
    const streams = new Set<ChannelStream>();
    const lost = { kind: 'lost', sent: false, reason: 'Only session streams are served', cause: undefined } as const;
    return {
      aliveAtMs: 0,
      unary: (method, _request, _timeoutMs, onResult) => {
        const { history, parentHistory } = this;
        const message = create(method.output, { history, parentHistory } as never);
        queueMicrotask(() => onResult(method.name === 'ListMembers' ? { kind: 'answer', message } : lost));
        return () => false;
      },
      openStream: (_method, listener) => {
        const stream = this.#stream(listener);
        streams.add(stream);
        return stream;
      },
      probe: () => undefined,
      close: () => {
        for (const stream of streams) stream.close();
      },
    };
  }

  #stream(listener: StreamListener): ChannelStream {
    let isOver = false;
    const say = (response: MessageInitShape<typeof AttachResponseSchema>): void => {
      const message = toBinary(AttachResponseSchema, create(AttachResponseSchema, response));
      setImmediate(() => {
        if (!isOver) listener.onMessage(message);
      });
    };
    const welcome = (): void =>
      say({ welcome: { layout: 1, header: { zxid: 1n, serverId: 1, leaderId: 1, epoch: 1, history: this.history } } });
    const close = (): void => {
      isOver = true;
      this.waiting.delete(welcome);
      this.#cuts.delete(cut);
    };
    const cut = (): void => {
      close();
      listener.onEnd({ kind: 'lost', sent: true, reason: 'The connection was cut', cause: undefined });
    };
    this.#cuts.add(cut);
    if (this.isAway) setImmediate(cut);
    return {
      send: (bytes) => {
        const { hello, operations } = fromBinary(AttachRequestSchema, bytes);
        if (hello !== undefined && this.#isOther(hello.history)) {
          say({ goodbye: { code: 'OTHER_HISTORY', outcome: Outcome.REJECTED, retryable: true } });
        } else if (hello !== undefined && this.refused > 0 && this.#full !== undefined) this.waiting.add(welcome);
        else if (hello !== undefined) welcome();
        if (operations.length === 0 || isOver) return true;
        const replies = this.#replies(operations);
        if (!this.isMute) say({ replies });
        return true;
      },
      defer: (callback) => void setImmediate(callback),
      close,
    };
  }

  #isOther(named: Uint8Array): boolean {
    return named.byteLength > 0 && this.history.byteLength > 0 && Buffer.compare(named, this.history) !== 0;
  }

  #replies(operations: Uint8Array): Uint8Array {
    const reader = new OperationReader();
    const writer = new ByteWriter();
    reader.reset(operations);
    while (reader.next()) {
      if (reader.operationClass === CLASS_WRITE)
        appendReply(this.#write(reader.bytes.subarray(reader.bodyStart, reader.bodyEnd)), writer);
      else if (reader.operationClass === CLASS_READ)
        appendReply({ kind: 'exists', zxid: ZXID, stat: undefined }, writer);
      else throw new Error(`an operation of class ${reader.operationClass}`);
    }
    if (reader.failed) throw new Error('operations that cannot be read');
    return writer.content();
  }

  #write(bytes: Uint8Array): Reply {
    const { command, writeId, ordered } = decodeCommand(bytes) ?? {};
    const isKnown = command?.kind === 'delete' || (command?.kind === 'transaction' && command.then.length === 0);
    if (!isKnown || writeId === undefined) throw new Error(`an unexpected ${command?.kind}`);
    const { clientId, requestId } = writeId;
    const last = this.#numbers.get(clientId) ?? 0;
    if (requestId <= last) return { kind: 'deleted', zxid: ZXID };
    if (ordered && requestId > Math.max(last, writeId.answeredThrough) + 1) return this.#refuse('OUT_OF_ORDER');
    if (this.#full !== undefined) return this.#refuse(this.#full);
    this.#numbers.set(clientId, requestId);
    if (command.kind === 'delete') this.applied.push(command.path);
    return { kind: 'deleted', zxid: ZXID };
  }

  #refuse(code: ErrorCode): Reply {
    this.refused += 1;
    const outcome = 'rejected';
    const { retryable } = ERROR_CODES[code];
    return { kind: 'refused', zxid: ZXID, code, outcome, retryable, path: undefined, leaderId: 1 };
  }
}
