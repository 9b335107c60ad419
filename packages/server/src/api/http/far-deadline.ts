import { parseTimeout as parseConnectTimeout } from '@connectrpc/connect/protocol-connect';
import { parseTimeout as parseGrpcTimeout } from '@connectrpc/connect/protocol-grpc';
import { TIMER_MS_MAX } from '@zkl/wire';

/**
 * Takes a deadline out of a request that is further away than a timer reaches: Connect's library
 * would set one, which ends the call at once. The server's own bound on requests is far nearer, and
 * a stream that is to live for weeks ends when its client says so.
 */
export function dropFarDeadline(header: Headers): void {
  const connect = parseConnectTimeout(header.get('connect-timeout-ms'), Number.MAX_VALUE);
  if ((connect.timeoutMs ?? 0) > TIMER_MS_MAX) header.delete('connect-timeout-ms');
  const grpc = parseGrpcTimeout(header.get('grpc-timeout'), Number.MAX_VALUE);
  if ((grpc.timeoutMs ?? 0) > TIMER_MS_MAX) header.delete('grpc-timeout');
}
