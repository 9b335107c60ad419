import { isDeepStrictEqual } from 'node:util';
import { create, toBinary } from '@bufbuild/protobuf';
import { AttachResponseSchema, ErrorDetailSchema, Outcome } from '@zkl/protocol';
import { appendReply, ByteWriter, FrameCutter } from '@zkl/wire';
import * as fc from 'fast-check';
import { MalformedReply } from '../../../packages/client-sdk/src/engine/cluster/unary-request.ts';
import type { Channel, StreamListener } from '../../../packages/client-sdk/src/transport/channel/channel.ts';
import { parseErrorBody } from '../../../packages/client-sdk/src/transport/channel/connect-protocol.ts';
import { readGrpcStatus } from '../../../packages/client-sdk/src/transport/http2/grpc-status.ts';
import { decodeText } from '../../../packages/client-sdk/src/engine/codec/znode-data.ts';
import { encodeEdit, jsonCodec } from '../../../packages/client-sdk/src/client/typed-znode/codec.ts';
import { AttachStream } from '../../../packages/client-sdk/src/engine/stream/connection/attach-stream.ts';
import { ExchangeStream } from '../../../packages/client-sdk/src/engine/stream/connection/exchange-stream.ts';
import { STREAMING } from '../../../packages/client-sdk/src/engine/stream/connection/node-streaming-parts.ts';
import type { SessionStreamListener } from '../../../packages/client-sdk/src/engine/stream/connection/session-stream.ts';
import { SharedBatch } from '../../../packages/client-sdk/src/engine/stream/watches/shared-batch.ts';
import { WatchBatches } from '../../../packages/client-sdk/src/client/watch/watch-batches.ts';
import { result } from '../../../packages/wire/src/testing/arbitraries.ts';
import { Random } from '../engine/random.ts';
import { bytesOfText, codeOf, must, textOf, type FuzzTarget } from '../engine/target.ts';

const detail = toBinary(
  ErrorDetailSchema,
  create(ErrorDetailSchema, { code: 'NO_NODE', number: -101, outcome: Outcome.REJECTED, path: '/a' }),
);

const errorBody: FuzzTarget = {
  name: 'client-error-body',
  covers: ['packages/client-sdk/src/transport/channel/connect-protocol.ts'],
  valid: fc
    .constantFrom(
      {
        code: 'not_found',
        message: 'x',
        details: [{ type: 'zkl.v1.ErrorDetail', value: Buffer.from(detail).toString('base64') }],
      },
      { code: 'internal', __proto__: { message: 'x' } },
      { code: 'x', details: [{}, null, 5, { type: 'zkl.v1.ErrorDetail', value: 5 }] },
    )
    .map((body) => bytesOfText(JSON.stringify(body))),
  run: (input) => {
    const refused = parseErrorBody(input);
    if (refused === undefined) return 'none';
    must(typeof refused.code === 'string' && typeof refused.message === 'string', 'an error without code or message');
    return refused.detail === undefined ? 'error' : 'detail';
  },
};

const grpcStatus: FuzzTarget = {
  name: 'client-grpc-status',
  covers: ['packages/client-sdk/src/transport/http2/grpc-status.ts'],
  valid: fc
    .constantFrom(
      ['5', 'no%20node', 'CAUSGC=='],
      ['0', '', ''],
      ['16', '%', Buffer.from([0x1a, 4, 10, 2, 47, 97]).toString('base64')],
    )
    .map((parts) => bytesOfText(parts.join('\n'))),
  run: (input) => {
    const [status, message, details] = textOf(input).split('\n');
    const read = readGrpcStatus({
      'grpc-status': status ?? '',
      'grpc-message': message ?? '',
      'grpc-status-details-bin': details ?? '',
    });
    if (read === undefined || read === 'ok') return String(read);
    must(typeof read.code === 'string' && read.code !== '', 'a status without a name');
    return `${read.code} ${read.detail === undefined}`;
  },
};

function envelope(payload: Uint8Array, flags = 0): Buffer {
  const head = Buffer.alloc(5);
  head[0] = flags;
  head.writeUInt32BE(payload.length, 1);
  return Buffer.concat([head, payload]);
}

const frames: FuzzTarget = {
  name: 'client-frames',
  covers: ['packages/wire/src/frames/frame-cutter.ts'],
  valid: fc
    .array(fc.uint8Array({ maxLength: 300 }), { maxLength: 5 })
    .map((list) => new Uint8Array(Buffer.concat(list.map((one) => envelope(one))))),
  run: (input) => {
    // The decoded messages must be the same however the bytes are split into chunks.
    const read = (size: () => number): { readonly messages: Uint8Array[]; readonly failed: string | undefined } => {
      const cutter = new FrameCutter(65_536);
      const messages: Uint8Array[] = [];
      for (let at = 0; at < input.length;) {
        cutter.push(input.slice(at, (at += size())));
        while (cutter.next()) messages.push(new Uint8Array([cutter.kind, ...cutter.payload]));
        if (cutter.isTooLarge) return { messages, failed: 'too large' };
      }
      return { messages, failed: undefined };
    };
    const random = new Random(input.length);
    const whole = read(() => input.length || 1);
    const pieces = read(() => random.pick([1, 2, 5, 100, 4_000]));
    must(isDeepStrictEqual(whole, pieces), 'messages that differ with the pieces that they come in');
    return whole.failed ?? `${Math.min(3, whole.messages.length)}`;
  },
};

const replies = fc.array(result, { maxLength: 3 }).map((list) => {
  const writer = new ByteWriter();
  for (const one of list) appendReply(one, writer);
  return writer.content();
});
const node = { path: '/a', stat: { version: 1 }, data: new Uint8Array([1]) };
const welcome = { layout: 1, sessionTimeoutMs: 1_000 };
const response = fc
  .oneof(
    fc.constant({ welcome }),
    replies.map((bytes) => ({ replies: bytes })),
    fc.constant<object>({
      events: [{ zxid: 5n, watchIds: [1], events: [{ type: 1, path: '/a', stat: { version: 1 } }] }],
    }),
    fc.constant<object>({
      events: [{ zxid: 5n, watchIds: [1], snapshot: { first: true, last: true, nodes: [node] } }],
    }),
    fc.constant({ pong: 7n }),
    replies.map((bytes) => ({ leader: { leaderId: 2, epoch: 3 }, replies: bytes })),
    fc.constant({ goodbye: { code: 'SHUTTING_DOWN' } }),
  )
  .map((fields) => envelope(toBinary(AttachResponseSchema, create(AttachResponseSchema, fields))));

/** A fake channel through which a test delivers messages to a session stream. */
class Script {
  listener: StreamListener | undefined;
  closed = false;
  /** True for an Exchange stream, whose first response ends after its first message. */
  isExchange = false;
  readonly channel = {
    openStream: (_method: unknown, listener: StreamListener) => {
      this.listener = listener;
      return {
        send: () => true,
        defer: (callback: () => void) => callback(),
        close: () => (this.closed = true),
      };
    },
  } as unknown as Channel;
}

const streamed = fc
  .array(response, { maxLength: 5 })
  .map(
    (list) =>
      new Uint8Array(
        Buffer.concat([envelope(toBinary(AttachResponseSchema, create(AttachResponseSchema, { welcome }))), ...list]),
      ),
  );

/**
 * Feeds the messages in an input to a session stream, and returns a summary of its events.
 *
 * @param open - Creates the stream on the fake channel.
 */
function runStream(input: Uint8Array, script: Script, open: (listener: SessionStreamListener) => unknown): string {
  const batches = new WatchBatches({ data: true, stat: true, previousData: true, root: '/app' });
  let ends = 0;
  let outcome = '';
  open({
    onWelcome: () => (outcome += 'w'),
    onMet: () => (outcome += 'm'),
    onLeader: () => (outcome += 'l'),
    onEvents: (list) => {
      for (const batch of list) outcome += (batches.step(new SharedBatch(batch), undefined)?.kind ?? '-')[0];
    },
    onReplies: () => (outcome += 'r'),
    onPong: (number) => must(Number.isInteger(number), 'a pong that is no number'),
    onDrain: () => (outcome += 'd'),
    onEnd: ({ kind }) => {
      ends += 1;
      outcome += ` ${kind}`;
    },
  });
  try {
    const cutter = new FrameCutter(65_536);
    cutter.push(input);
    for (let isFirst = true; cutter.next(); isFirst = false) {
      script.listener?.onMessage(cutter.payload);
      if (isFirst && script.isExchange)
        script.listener?.onEnd({ kind: 'lost', sent: true, reason: '', cause: undefined });
    }
  } catch (error) {
    return codeOf(error, MalformedReply);
  }
  must(ends <= 1, 'a stream that ended twice');
  // A stream that ended must be closed, except for an Exchange, whose connection is reused.
  must(ends === 0 || script.closed || script.isExchange, 'a stream that stayed open');
  return outcome.slice(0, 4) + outcome.replace(/^[^ ]*/, '');
}

const attached: FuzzTarget = {
  name: 'client-session-stream',
  covers: [
    'packages/client-sdk/src/engine/stream/connection/attach-stream.ts',
    'packages/client-sdk/src/client/watch/watch-batches.ts',
    'packages/client-sdk/src/engine/codec/proto-stat.ts',
  ],
  valid: streamed,
  run: (input) => {
    const script = new Script();
    return runStream(input, script, (listener) => new AttachStream(script.channel, {}, listener));
  },
};

const exchanged: FuzzTarget = {
  name: 'client-exchange-stream',
  covers: ['packages/client-sdk/src/engine/stream/connection/exchange-stream.ts'],
  valid: streamed,
  run: (input) => {
    const script = new Script();
    script.isExchange = true;
    const user = { hello: () => ({}), isAnswered: () => true, stays: () => false };
    return runStream(input, script, (listener) => {
      const stream = new ExchangeStream(
        script.channel,
        user,
        {
          ...listener,
          onWelcome: (told) => {
            listener.onWelcome(told);
            stream.sendOperations(new Uint8Array([1]));
          },
        },
        STREAMING,
      );
    });
  },
};

const data: FuzzTarget = {
  name: 'client-data',
  covers: [
    'packages/client-sdk/src/engine/codec/znode-data.ts',
    'packages/client-sdk/src/client/typed-znode/codec.ts',
    'packages/client-sdk/src/client/typed-znode/json-text.ts',
    'packages/client-sdk/src/client/typed-znode/json-rewrite.ts',
  ],
  valid: fc.oneof(
    fc.json({ depthSize: 'large' }).map(bytesOfText),
    fc.constant(bytesOfText('{"__proto__":{"polluted":true},"constructor":{"prototype":{}}}')),
  ),
  run: async (input) => {
    must(typeof decodeText(input) === 'string', 'no text');
    try {
      const value = await jsonCodec().decode(input);
      const codec = jsonCodec({ '~standard': { version: 1, vendor: 'fuzz', validate: (json) => ({ value: json }) } });
      // A value may be refused for its depth, but never altered.
      const text = await encodeEdit('/a', codec, { data: input, value, changes: 'output' }).catch(() => undefined);
      if (typeof text !== 'string') return 'refused';
      must(JSON.stringify(JSON.parse(text)) === JSON.stringify(value), 'an update without a change altered the value');
      return typeof value;
    } catch (error) {
      return codeOf(error, SyntaxError);
    }
  },
};

/** The fuzz targets for the client's decoders of server responses. */
export const clientTargets: readonly FuzzTarget[] = [errorBody, grpcStatus, frames, attached, exchanged, data];
