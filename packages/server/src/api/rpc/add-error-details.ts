import { toBinary } from '@bufbuild/protobuf';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { Code, encodeBinaryHeader } from '@connectrpc/connect';
import type { UniversalServerResponse } from '@connectrpc/connect/protocol';
import { findTrailerError } from '@connectrpc/connect/protocol-grpc';
import { ErrorDetailSchema, type ErrorDetail } from '@zkl/protocol';
import type { ErrorCode } from '@zkl/state-machine';
import { errorDetail } from './connect-error.js';
import { rejected } from '../../base/errors/request-failure.js';

/**
 * Adds zkl's typed `ErrorDetail` to errors that Connect raises before a service runs, such as an
 * undecodable or oversized message or an unknown encoding. Clients can then handle all errors in
 * one way.
 *
 * Successful responses pass unchanged. So do errors that already have a detail, except that
 * `grpc-message` is re-encoded.
 */
export async function withTypedError(
  response: UniversalServerResponse,
  isStream: boolean,
): Promise<UniversalServerResponse> {
  const contentType = response.header?.get('content-type') ?? '';
  if (response.status >= 400)
    return contentType === 'application/json' ? await connectError(response) : bareError(response, isStream);
  if (response.trailer !== undefined) {
    addGrpcDetail(response.trailer);
    return response;
  }
  return contentType.startsWith('application/grpc-web') ? grpcWebError(response) : response;
}

const TYPE_NAME = ErrorDetailSchema.typeName;

/** An error raised by Connect itself, in the form in which it is sent to the client. */
interface TypedError {
  readonly code: Code;
  readonly message: string;
  readonly detail: ErrorDetail;
}

/**
 * Builds the typed error for a request that Connect rejected. The request reached no service, so
 * its outcome is always "rejected".
 *
 * @param unreadable - The status for an undecodable message: the Connect specification prescribes
 *   `invalid_argument`, and gRPC's prescribes INTERNAL.
 */
function typedError(code: Code, message: string, unreadable: Code.InvalidArgument | Code.Internal): TypedError {
  // Connect reports an undecodable request with either of two codes. Only the message text
  // distinguishes its `internal` from a bug in this server.
  const isDefect = message === 'internal error' || message.startsWith('serialize ');
  const isUnreadable = code === Code.InvalidArgument || (code === Code.Internal && !isDefect);
  const detail = errorDetail(
    rejected(isUnreadable ? 'MARSHALLING_ERROR' : (FRAMEWORK_CODES[code] ?? 'SYSTEM_ERROR')),
    0,
  );
  return { code: isUnreadable ? unreadable : code, message: `${detail.code}: ${message}`, detail };
}

const FRAMEWORK_CODES: Readonly<Partial<Record<Code, ErrorCode>>> = {
  [Code.ResourceExhausted]: 'MESSAGE_TOO_LARGE',
  [Code.Unimplemented]: 'UNIMPLEMENTED',
  [Code.DeadlineExceeded]: 'REQUEST_TIMEOUT',
  [Code.Canceled]: 'CANCELLED',
  [Code.Unavailable]: 'SHUTTING_DOWN',
};

const CODES_BY_NAME: ReadonlyMap<string, Code> = new Map(
  Object.entries(Code).flatMap(([name, code]): [string, Code][] =>
    typeof code === 'number' ? [[name.replace(/(?<!^)[A-Z]/g, (letter) => `_${letter}`).toLowerCase(), code]] : [],
  ),
);

const NAMES_BY_CODE: ReadonlyMap<Code, string> = new Map([...CODES_BY_NAME].map(([name, code]) => [code, name]));

/**
 * Adds the detail to a unary error of the Connect protocol, whose body is `{"code": "...",
 * "message": "...", "details": [...]}`.
 */
async function connectError(response: UniversalServerResponse): Promise<UniversalServerResponse> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of response.body ?? []) chunks.push(chunk);
  const body = Buffer.concat(chunks);
  const error = JSON.parse(body.toString('utf8')) as { code: string; message?: string; details?: unknown[] };
  if (error.details !== undefined) return { ...response, body: once(body) };
  const { code, message, detail } = typedError(
    CODES_BY_NAME.get(error.code) ?? Code.Unknown,
    error.message ?? '',
    Code.InvalidArgument,
  );
  const bytes = Buffer.from(
    JSON.stringify({ code: NAMES_BY_CODE.get(code), message, details: [connectDetail(detail)] }),
  );
  response.header?.set('content-length', String(bytes.byteLength));
  return { ...response, status: code === Code.InvalidArgument ? 400 : response.status, body: once(bytes) };
}

function connectDetail(detail: ErrorDetail): { type: string; value: string } {
  const value = Buffer.from(toBinary(ErrorDetailSchema, detail)).toString('base64').replace(/=+$/, '');
  return { type: TYPE_NAME, value };
}

/**
 * Adds a JSON body to an error that has only an HTTP status, such as a wrong method or content
 * type, so that a curl user sees the reason.
 */
function bareError(response: UniversalServerResponse, isStream: boolean): UniversalServerResponse {
  const header = new Headers(response.header);
  header.set('content-type', 'application/json');
  const { message, detail } = typedError(
    Code.InvalidArgument,
    (isStream && response.status === 415 ? STREAM_CONTENT_TYPES : BARE_ERRORS.get(response.status)) ??
      'the request cannot be served',
    Code.InvalidArgument,
  );
  const bytes = Buffer.from(JSON.stringify({ code: 'invalid_argument', message, details: [connectDetail(detail)] }));
  return { ...response, header, body: once(bytes) };
}

const STREAM_CONTENT_TYPES =
  'this method is a stream: set Content-Type to application/connect+json, application/connect+proto, ' +
  'application/grpc or application/grpc-web, and put a zero byte and the length (4 bytes, big-endian) before each message';

const BARE_ERRORS: ReadonlyMap<number, string> = new Map([
  [405, 'use POST; GET is allowed only for methods without side effects, with the message in the query string'],
  [415, 'set Content-Type to application/json, application/proto, application/grpc or application/grpc-web'],
  [505, 'this method is a bidirectional stream, which needs HTTP/2'],
]);

/**
 * Adds the typed detail to gRPC error trailers that lack one. The trailers of a call that failed
 * before its first message are already complete at this point.
 */
export function addGrpcDetail(trailer: Headers): void {
  const code = Number(trailer.get('grpc-status') ?? 0);
  if (code === 0) return;
  const message = decodeURIComponent(trailer.get('grpc-message') ?? '');
  if (trailer.has('grpc-status-details-bin')) {
    trailer.set('grpc-message', encodeGrpcMessage(message));
    const [detail] = findTrailerError(trailer)?.findDetails(ErrorDetailSchema) ?? [];
    if (detail !== undefined) addPlainDetail(trailer, detail);
    return;
  }
  const typed = typedError(code, message, Code.Internal);
  trailer.set('grpc-status', String(typed.code));
  trailer.set('grpc-message', encodeGrpcMessage(typed.message));
  trailer.set('grpc-status-details-bin', encodeBinaryHeader(encodeStatus(typed)));
  addPlainDetail(trailer, typed.detail);
}

/**
 * Repeats the fields that a retry loop needs as text. Some gRPC libraries, such as Python's, cannot
 * decode a typed detail without further packages.
 */
function addPlainDetail(trailer: Headers, { code, retryable }: ErrorDetail): void {
  trailer.set('zkl-error-code', code);
  trailer.set('zkl-error-retryable', String(retryable));
}

/**
 * Percent-encodes only the characters that gRPC requires. Connect also encodes spaces and commas,
 * which some clients (grpc-js) do not decode.
 */
function encodeGrpcMessage(message: string): string {
  return message.replace(/[^\x20-\x24\x26-\x7e]/gu, (character) => encodeURIComponent(character));
}

/** Encodes a `google.rpc.Status` with one detail, the value of `grpc-status-details-bin`. */
function encodeStatus({ code, message, detail }: TypedError): Uint8Array {
  const any = new BinaryWriter()
    .tag(1, WireType.LengthDelimited)
    .string(`type.googleapis.com/${TYPE_NAME}`)
    .tag(2, WireType.LengthDelimited)
    .bytes(toBinary(ErrorDetailSchema, detail));
  return new BinaryWriter()
    .tag(1, WireType.Varint)
    .int32(code)
    .tag(2, WireType.LengthDelimited)
    .string(message)
    .tag(3, WireType.LengthDelimited)
    .bytes(any.finish())
    .finish();
}

const GRPC_WEB_TRAILER_FLAG = 0x80;

/**
 * Adds the detail to a gRPC-Web error. gRPC-Web sends its trailers as text in the last envelope of
 * the body.
 */
function grpcWebError(response: UniversalServerResponse): UniversalServerResponse {
  const { body } = response;
  if (body === undefined) return response;
  return { ...response, body: withWebTrailers(body) };
}

async function* withWebTrailers(body: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  for await (const chunk of body) yield chunk[0] === GRPC_WEB_TRAILER_FLAG ? webTrailerWithDetail(chunk) : chunk;
}

function webTrailerWithDetail(chunk: Uint8Array): Uint8Array {
  const trailer = new Headers();
  for (const line of Buffer.from(chunk.subarray(5)).toString('latin1').split('\r\n')) {
    const at = line.indexOf(':');
    if (at > 0) trailer.append(line.slice(0, at), line.slice(at + 1).trim());
  }
  if (Number(trailer.get('grpc-status') ?? 0) === 0) return chunk;
  addGrpcDetail(trailer);
  const text = Buffer.from([...trailer].map(([name, value]) => `${name}: ${value}\r\n`).join(''), 'latin1');
  const envelope = Buffer.alloc(5 + text.byteLength);
  envelope.writeUInt8(GRPC_WEB_TRAILER_FLAG, 0);
  envelope.writeUInt32BE(text.byteLength, 1);
  text.copy(envelope, 5);
  return envelope;
}

async function* once(bytes: Uint8Array): AsyncIterable<Uint8Array> {
  yield bytes;
}
