import type { OutgoingHttpHeaders } from 'node:http2';
import { Code, ConnectError } from '@connectrpc/connect';
import { setTrailerStatus } from '@connectrpc/connect/protocol-grpc';
import { ErrorDetailSchema } from '@zkl/protocol';
import { addGrpcDetail } from '../rpc/add-error-details.ts';

export const REPLY_HEADERS: OutgoingHttpHeaders = { ':status': 200, 'content-type': 'application/grpc+proto' };

/** Builds the gRPC trailers that carry a call's final status: OK if `error` is undefined. */
export function trailersOf(error?: ConnectError): OutgoingHttpHeaders {
  const trailers = setTrailerStatus(new Headers(error?.metadata), error && withGrpcStatus(error));
  addGrpcDetail(trailers);
  return Object.fromEntries(trailers);
}

/** The gRPC specification prescribes UNIMPLEMENTED for a wrong number of messages. */
export function notOneRequest(): ConnectError {
  return new ConnectError('the call must have exactly one request message', Code.Unimplemented);
}

/** The error of a call whose `grpc-timeout` has passed. */
export function timedOut(): ConnectError {
  return new ConnectError('the operation timed out', Code.DeadlineExceeded);
}

/**
 * Changes the status of an undecodable message to INTERNAL, as gRPC specifies. Connect uses
 * `invalid_argument` for it.
 */
function withGrpcStatus(error: ConnectError): ConnectError {
  const [detail] = error.code === Code.InvalidArgument ? error.findDetails(ErrorDetailSchema) : [];
  if (detail?.code !== 'MARSHALLING_ERROR') return error;
  return new ConnectError(error.rawMessage, Code.Internal, error.metadata, [
    { desc: ErrorDetailSchema, value: detail },
  ]);
}
