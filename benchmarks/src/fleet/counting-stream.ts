import type { Socket } from 'node:net';
import { inspect } from 'node:util';
import { create, toBinary, type MessageInitShape } from '@bufbuild/protobuf';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { AttachRequestSchema, AttachResponseSchema, WatchBatchSchema } from '@zkl/protocol';
import * as wire from '@zkl/wire';

type Request = MessageInitShape<typeof AttachRequestSchema>;

const { welcome: WELCOME, events: BATCH, replies: REPLIES } = AttachResponseSchema.field;
const { events: EVENT, snapshot: SNAPSHOT, failure: FAILURE } = WatchBatchSchema.field;

/**
 * A stream like the SDK's, which counts events instead of decoding them. One process can so play a
 * whole fleet, and leave the cores to the servers. It never reconnects.
 */
export class CountingStream {
  events = 0;
  isReset = false;
  /** Whether the connection, the call or the watch has ended. */
  hasEnded = false;
  readonly #socket: Socket;
  readonly #session: wire.SessionId | undefined;
  readonly #frames = new wire.FrameCutter(2 ** 30);
  readonly #waiting: PromiseCallbacks[] = [];
  #greetingBytesLeft = wire.CALL_GREETING.length;
  #pings = 0n;

  private constructor(socket: Socket, session: wire.SessionId | undefined) {
    this.#socket = socket.setNoDelay(true);
    this.#session = session;
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    socket.on('error', () => undefined).on('close', () => this.close());
  }

  static async open(socket: Socket, session?: { id: wire.SessionId; secret: Uint8Array }): Promise<CountingStream> {
    const stream = new CountingStream(socket, session?.id);
    socket.write(wire.CALL_MAGIC);
    socket.write(wire.encodeCallStart({ id: 1, timeoutMs: undefined, path: '/zkl.v1.SessionService/Attach' }));
    const attached = session && {
      session: { sessionId: (BigInt(session.id.epoch) << 32n) | BigInt(session.id.counter), secret: session.secret },
      attachment: 1n,
    };
    await stream.#ask({ hello: { layout: 1, codes: wire.ERROR_CODES_EDITION, ...attached } }, 1);
    return stream;
  }

  /** Pipelines writes. Rejects if one is refused, or if the stream ends first. */
  write(commands: readonly wire.Command[]): Promise<wire.Reply[]> {
    const writer = new wire.ByteWriter(1_024);
    for (const command of commands) wire.appendWrite(command, { session: this.#session }, writer);
    return this.#ask({ operations: writer.bytes.subarray(0, writer.length) }, commands.length);
  }

  /** Watches a subtree as a mirror does after its first snapshot. */
  async mirror(path: string, from?: wire.Zxid): Promise<void> {
    const writer = new wire.ByteWriter(256);
    const watch = { id: 1, path, scope: 'subtree', withData: true, withStat: true, from } as const;
    wire.appendOperation({ kind: 'watch', watch }, writer);
    await this.#ask({ operations: writer.bytes.subarray(0, writer.length) }, 1);
  }

  /** Sends a heartbeat of the session. */
  ping(): void {
    this.#send({ ping: ++this.#pings });
  }

  /** Drops the connection. The session stays until it expires. */
  close(): void {
    this.hasEnded = true;
    this.#socket.destroy();
    for (const { reject } of this.#waiting.splice(0)) reject(new Error('a stream ended before its reply'));
  }

  #ask(request: Request, replies: number): Promise<wire.Reply[]> {
    const next = (): Promise<wire.Reply> => new Promise((resolve, reject) => this.#waiting.push({ resolve, reject }));
    const all = Promise.all(Array.from({ length: replies }, next));
    if (this.hasEnded) this.close();
    else this.#send(request);
    return all;
  }

  #send(request: Request): void {
    const body = toBinary(AttachRequestSchema, create(AttachRequestSchema, request));
    const frame = Buffer.concat([new Uint8Array(wire.FRAME_HEAD_BYTES), body]);
    wire.writeFrameHead(frame, wire.FRAME_MESSAGE, body.length);
    this.#socket.write(frame);
  }

  #onData(chunk: Buffer): void {
    const frames = this.#frames;
    if (chunk.length > this.#greetingBytesLeft) frames.push(chunk.subarray(this.#greetingBytesLeft));
    this.#greetingBytesLeft = Math.max(0, this.#greetingBytesLeft - chunk.length);
    while (frames.next()) {
      if (frames.kind === wire.FRAME_MESSAGE) this.#onResponse(new BinaryReader(frames.payload));
      else if (frames.kind === wire.FRAME_END) this.close();
      else if (frames.kind === wire.FRAME_PING)
        this.#socket.write(wire.encodePing(wire.FRAME_PONG, wire.decodePing(frames.payload) ?? 0));
    }
  }

  #onResponse(reader: BinaryReader): void {
    while (reader.pos < reader.len) {
      const [field, type] = reader.tag();
      if (field === BATCH.number) this.#onBatch(reader, reader.uint32() + reader.pos);
      else if (field === REPLIES.number) this.#onReplies(reader.bytes());
      else reader.skip(type);
      if (field === WELCOME.number) this.#waiting.shift()?.resolve(undefined as never);
    }
  }

  #onReplies(bytes: Uint8Array): void {
    const replies = wire.decodeReplies(bytes);
    if (replies === undefined) throw new Error('the server sent malformed replies');
    for (const reply of replies) {
      const waiting = this.#waiting.shift();
      if (reply.kind === 'error') waiting?.reject(new Error(`an operation was refused: ${inspect(reply)}`));
      else waiting?.resolve(reply);
    }
  }

  #onBatch(reader: BinaryReader, end: number): void {
    while (reader.pos < end) {
      const [field, type] = reader.tag();
      if (field === EVENT.number) {
        this.events++;
        const length = reader.uint32();
        reader.pos += length;
      } else reader.skip(type);
      if (field === SNAPSHOT.number) this.isReset = true;
      if (field === FAILURE.number) this.close();
    }
  }
}

interface PromiseCallbacks {
  readonly resolve: (reply: wire.Reply) => void;
  readonly reject: (error: Error) => void;
}
