import { ZXID_ZERO, type Zxid } from '@zkl/consensus';
import {
  appendEncodedWrite,
  appendOperation,
  ByteWriter,
  decodeReplies,
  type Reply,
  type StreamOperation,
} from '@zkl/wire';
import type { Failure } from '../base/errors/request-failure.ts';
import { SessionStream } from '../coordination/stream/session-stream.ts';
import { STREAM_LAYOUT, type StreamHello } from '../coordination/stream/stream-attachment.ts';
import type { StepLeader, StreamPort, StreamStep, StreamWelcome } from '../coordination/stream/stream-output.ts';
import type { Permit } from '../security/auth/permit.ts';
import { SECRET, type TestCoordination } from './test-coordination.ts';
import { decodeBatch } from './test-tree.ts';

/** The client of a `SessionStream`. It records its input as text, such as `welcome, node`. */
export class TestStream implements StreamPort {
  readonly stream: SessionStream;
  readonly remoteAddress: string;
  readonly leaders: StepLeader[] = [];
  writable = true;
  detectsClientGone = true;
  welcomed: StreamWelcome | undefined;
  /** How often the stream has asked for more input. */
  resumptions = 0;
  readonly #log: string[] = [];

  constructor(server: TestCoordination, permit?: Permit, remoteAddress = '127.0.0.1') {
    this.remoteAddress = remoteAddress;
    this.stream = new SessionStream(server.coordination.streams, this, permit);
    this.stream.whenWantsMore(() => this.resumptions++);
  }

  hello(session?: Zxid, fields: Partial<StreamHello> = {}, secret: Uint8Array = SECRET): this {
    this.stream.onHello({
      credentials: session && { session, secret, lastSeen: ZXID_ZERO, history: undefined },
      attachment: 1,
      lastSeen: ZXID_ZERO,
      layout: STREAM_LAYOUT,
      history: new Uint8Array(0),
      endsWithConnection: false,
      ...fields,
    });
    return this;
  }

  /** Sends one message. A write is given as its encoded command. */
  send(...operations: (StreamOperation | Uint8Array)[]): void {
    const writer = new ByteWriter();
    for (const operation of operations) {
      if ('kind' in operation) appendOperation(operation, writer);
      else appendEncodedWrite(operation, writer);
    }
    this.stream.onOperations(writer.bytes.slice(0, writer.length));
  }

  resume(): void {
    this.writable = true;
    this.stream.onWritable();
  }

  /** Returns what has arrived since the last call. */
  take(): string {
    return this.#log.splice(0).join(', ');
  }

  welcome(_zxid: Zxid, fields: StreamWelcome): void {
    this.welcomed = fields;
    this.#log.push('welcome');
  }

  step({ events, replies, pong, leader }: StreamStep): void {
    const before = this.#log.length;
    for (const message of events.flatMap(({ batches, ids }) => batches.map((batch) => decodeBatch(batch, ids)))) {
      const paths = (message.snapshot?.nodes ?? message.events).map(({ path }) => path).join(' ');
      const text = message.failure?.code ?? (message.snapshot ? `snapshot ${paths}` : paths || 'progress');
      this.#log.push(`${message.watchIds.join('+') || 'hint'}: ${text}`);
    }
    this.#log.push(...decodeReplies(replies)!.map(textOf));
    if (pong > 0) this.#log.push(`pong ${pong}`);
    if (leader !== undefined) this.leaders.push(leader);
    else if (this.#log.length === before) this.#log.push('empty message');
  }

  goodbye(failure: Failure | undefined): void {
    this.#log.push(failure === undefined ? 'goodbye' : `goodbye ${textOf(failure)}`);
  }
}

function textOf(reply: Reply | Failure): string {
  if ('code' in reply)
    return 'outcome' in reply && reply.outcome === 'unknown' ? `${reply.code} (unknown)` : reply.code;
  if (reply.kind === 'multi') return `[${reply.answers.map(textOf).join(' ')}]`;
  return reply.kind === 'turn' ? `turn ${reply.isFirst}` : reply.kind;
}
