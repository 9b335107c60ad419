import { toBinary } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { createAsyncIterable, encodeEnvelope, type UniversalServerResponse } from '@connectrpc/connect/protocol';
import { codeFromString, codeToString } from '@connectrpc/connect/protocol-connect';
import { findTrailerError, setTrailerStatus } from '@connectrpc/connect/protocol-grpc';
import { trailerFlag, trailerParse, trailerSerialize } from '@connectrpc/connect/protocol-grpc-web';
import { ErrorDetailSchema, type ErrorDetail } from '@zkl/protocol';
import type { ErrorCode } from '@zkl/state-machine';
import { errorDetail } from './connect-error.ts';
import { rejected } from '../../base/errors/request-failure.ts';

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
  const { body } = response;
  return body && contentType.startsWith('application/grpc-web')
    ? { ...response, body: withWebTrailers(body) }
    : response;
}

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

/**
 * Adds the detail to a unary error of the Connect protocol, whose body is `{"code": "...",
 * "message": "...", "details": [...]}`.
 */
async function connectError(response: UniversalServerResponse): Promise<UniversalServerResponse> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of response.body ?? []) chunks.push(chunk);
  const body = Buffer.concat(chunks);
  const error = JSON.parse(body.toString('utf8')) as { code: string; message?: string; details?: unknown[] };
  if (error.details !== undefined) return { ...response, body: createAsyncIterable([body]) };
  const typed = typedError(codeFromString(error.code) ?? Code.Unknown, error.message ?? '', Code.InvalidArgument);
  const bytes = connectBody(typed);
  response.header?.set('content-length', String(bytes.byteLength));
  const status = typed.code === Code.InvalidArgument ? 400 : response.status;
  return { ...response, status, body: createAsyncIterable([bytes]) };
}

function connectBody({ code, message, detail }: TypedError): Buffer {
  const value = Buffer.from(toBinary(ErrorDetailSchema, detail)).toString('base64').replace(/=+$/, '');
  const details = [{ type: ErrorDetailSchema.typeName, value }];
  return Buffer.from(JSON.stringify({ code: codeToString(code), message, details }));
}

/**
 * Adds a JSON body to an error that has only an HTTP status, such as a wrong method or content
 * type, so that a curl user sees the reason.
 */
function bareError(response: UniversalServerResponse, isStream: boolean): UniversalServerResponse {
  const header = new Headers(response.header);
  header.set('content-type', 'application/json');
  const typed = typedError(
    Code.InvalidArgument,
    (isStream && response.status === 415 ? STREAM_CONTENT_TYPES : BARE_ERRORS.get(response.status)) ??
      'the request cannot be served',
    Code.InvalidArgument,
  );
  return { ...response, header, body: createAsyncIterable([connectBody(typed)]) };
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
  const details = [{ desc: ErrorDetailSchema, value: typed.detail }];
  setTrailerStatus(trailer, new ConnectError(typed.message, typed.code, undefined, details));
  trailer.set('grpc-message', encodeGrpcMessage(typed.message));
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

/**
 * Adds the detail to a gRPC-Web error. gRPC-Web sends its trailers as text in the last envelope of
 * the body.
 */
async function* withWebTrailers(body: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  for await (const chunk of body) yield chunk[0] === trailerFlag ? webTrailerWithDetail(chunk) : chunk;
}

function webTrailerWithDetail(chunk: Uint8Array): Uint8Array {
  const trailer = trailerParse(chunk.subarray(5));
  if (Number(trailer.get('grpc-status') ?? 0) === 0) return chunk;
  addGrpcDetail(trailer);
  return encodeEnvelope(trailerFlag, trailerSerialize(trailer));
}
