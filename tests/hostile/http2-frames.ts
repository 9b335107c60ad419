/** Helpers that build raw HTTP/2 frames, including ones that no client library would send. */
export const PREFACE: Buffer = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

export const DATA = 0;
export const HEADERS = 1;
export const PRIORITY = 2;
export const RST_STREAM = 3;
export const SETTINGS = 4;
export const PING = 6;
export const WINDOW_UPDATE = 8;
export const CONTINUATION = 9;

export const END_STREAM = 1;
export const END_HEADERS = 4;

export function frame(type: number, flags: number, stream: number, payload: Uint8Array = new Uint8Array(0)): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

export const OPENING: Buffer = Buffer.concat([PREFACE, frame(SETTINGS, 0, 0)]);

/** Encodes one HPACK literal header, without Huffman coding. */
export function literal(name: string | number, value: string): Buffer {
  const text = (words: string): Buffer => Buffer.concat([Buffer.from([words.length]), Buffer.from(words)]);
  // A name from HPACK's static table takes one byte up to index 14, and two for content-type (31).
  const head =
    typeof name === 'string'
      ? Buffer.concat([Buffer.from([0]), text(name)])
      : Buffer.from(name < 15 ? [name] : [15, name - 15]);
  return Buffer.concat([head, text(value)]);
}

/** A gRPC request's header block. */
export function grpcHeaders(path: string, contentType = 'application/grpc', token?: string): Buffer {
  const post = Buffer.from([0x83, 0x86]);
  return Buffer.concat([
    post,
    literal(4, path),
    literal(1, 'localhost'),
    literal(31, contentType),
    ...(token === undefined ? [] : [literal('authorization', `Bearer ${token}`)]),
    literal('te', 'trailers'),
  ]);
}

/** Builds an HPACK bomb: a small header block that repeats one large entry of the dynamic table. */
export function headerBomb(times: number): Buffer {
  const value = Buffer.alloc(120, 0x61);
  const entry = Buffer.concat([Buffer.from([0x40, 1, 0x78, value.length]), value]);
  return Buffer.concat([grpcHeaders('/zkl.v1.RegisterService/Read'), entry, Buffer.alloc(times, 0x80 | 62)]);
}

/** Adds gRPC's five-byte length prefix to a message. */
export function message(payload: Uint8Array, flags = 0): Buffer {
  const head = Buffer.alloc(5);
  head[0] = flags;
  head.writeUInt32BE(payload.length, 1);
  return Buffer.concat([head, payload]);
}
