import type { OutgoingHttpHeaders } from 'node:http2';
import { Code, ConnectError } from '@connectrpc/connect';
import { setTrailerStatus } from '@connectrpc/connect/protocol-grpc';
import { ErrorDetailSchema } from '@zkl/protocol';
import { addGrpcDetail } from '../http/framework-errors.js';

/** How a gRPC call ended, as its trailers say it. Without an error it ended well. */
export function trailersOf(error?: ConnectError): OutgoingHttpHeaders {
  const trailers = setTrailerStatus(new Headers(error?.metadata), error && asGrpcHasIt(error));
  addGrpcDetail(trailers);
  return Object.fromEntries(trailers);
}

/**
 * A message that cannot be read is an internal error to gRPC, where Connect has an invalid
 * argument.
 */
function asGrpcHasIt(error: ConnectError): ConnectError {
  const [detail] = error.code === Code.InvalidArgument ? error.findDetails(ErrorDetailSchema) : [];
  if (detail?.code !== 'MARSHALLING_ERROR') return error;
  return new ConnectError(error.rawMessage, Code.Internal, error.metadata, [
    { desc: ErrorDetailSchema, value: detail },
  ]);
}
