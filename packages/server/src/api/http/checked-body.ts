import type { DescMessage } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { compressedFlag, createAsyncIterable, type UniversalServerRequest } from '@connectrpc/connect/protocol';
import { ByteWriter, FrameCutter } from '@zkl/wire';
import { frameOf } from '../grpc/grpc-body.ts';
import { checkBinary, checkJson, tooLarge } from '../rpc/request-decoding-limits.ts';
import { COMPRESSIONS, type Decompressor } from '../rpc/decompress.ts';

/** What the messages of one request are checked against. */
export interface BodyRules {
  readonly schema: DescMessage;
  /** Size limit of one message, before and after decompression. */
  readonly bytesMax: number;
  readonly decompressor: Decompressor;
  /** Called before the first byte of the body is read. Returns the error of a refusal. */
  readonly authorize: () => ConnectError | undefined;
}

/**
 * Replaces the body of a request by one that yields only authorized, decompressed messages within
 * the limits of `request-decoding-limits.ts`. Connect has no hook between reading a message and
 * decoding it, but reports an error of the body in the client's protocol.
 */
export function checkBody(request: UniversalServerRequest, rules: BodyRules): void {
  const { header, signal } = request;
  const { schema, bytesMax, decompressor, authorize } = rules;
  const body = request.body as AsyncIterable<Uint8Array>;
  const contentType = (header.get('content-type') ?? '').toLowerCase();
  const protocol = /^application\/(grpc|connect)/.exec(contentType)?.[1];
  const encoding = header.get(ENCODING_HEADERS[protocol ?? ''] ?? 'content-encoding');
  // Connect rejects an unknown encoding, and a message that is flagged as compressed without one.
  const compression = COMPRESSIONS.find(({ name }) => name === encoding);
  const announcedBytes = Number(header.get('content-length'));
  header.delete('content-length');
  if (compression !== undefined) header.delete('content-encoding');

  const checked = async (bytes: Uint8Array, isCompressed: boolean): Promise<Uint8Array> => {
    const message = isCompressed && compression ? await decompressor.run(compression, bytes, bytesMax, signal) : bytes;
    (contentType.includes('json') ? checkJson : checkBinary)(schema, message);
    return message;
  };
  request.body = (async function* (): AsyncGenerator<Uint8Array, void, void> {
    const refusal = authorize();
    if (refusal !== undefined) throw refusal;
    if (protocol === undefined) return yield await checked(await readAll(body, announcedBytes, bytesMax), true);
    const cutter = new FrameCutter(bytesMax);
    for await (const chunk of body) {
      cutter.push(chunk);
      while (cutter.next()) {
        const flags = cutter.kind;
        const frame = frameOf(await checked(cutter.payload, (flags & compressedFlag) !== 0));
        frame[0] = compression === undefined ? flags : flags & ~compressedFlag;
        yield frame;
      }
      if (cutter.isTooLarge) throw tooLarge(bytesMax);
    }
    if (cutter.held > 0) throw new ConnectError('protocol error: incomplete envelope', Code.InvalidArgument);
  })();
}

/** The header that names the compression, for each protocol that wraps messages in envelopes. */
const ENCODING_HEADERS: Readonly<Record<string, string>> = {
  grpc: 'grpc-encoding',
  connect: 'connect-content-encoding',
};

async function readAll(body: AsyncIterable<Uint8Array>, announcedBytes: number, bytesMax: number): Promise<Uint8Array> {
  if (announcedBytes > bytesMax) throw tooLarge(bytesMax);
  // Chunks are copied instead of being kept: one of a single byte takes a hundred.
  const all = new ByteWriter(0);
  for await (const chunk of body) {
    if (all.length + chunk.byteLength > bytesMax) throw tooLarge(bytesMax);
    all.raw(chunk);
  }
  return all.bytes.subarray(0, all.length);
}

/**
 * Turns a Connect GET, which has its message in the query string, into the equivalent POST, so that
 * `checkBody` sees that message too. Connect rejects any other encoding than these two.
 */
export function moveQueryToBody(request: UniversalServerRequest): void {
  const query = new URL(request.url).searchParams;
  const encoding = query.get('encoding');
  if (encoding !== 'json' && encoding !== 'proto') return;
  request.method = 'POST';
  request.header.set('content-type', `application/${encoding}`);
  request.header.set('content-encoding', encodeURIComponent(query.get('compression') ?? 'identity'));
  request.body = createAsyncIterable([
    Buffer.from(query.get('message') ?? '', query.get('base64') === '1' ? 'base64' : 'utf8'),
  ]);
}
