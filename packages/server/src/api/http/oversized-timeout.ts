import { parseTimeout as parseConnectTimeout } from '@connectrpc/connect/protocol-connect';
import { parseTimeout as parseGrpcTimeout } from '@connectrpc/connect/protocol-grpc';
import { TIMER_MS_MAX } from '@zkl/wire';

/**
 * Removes a timeout header whose value exceeds the range of `setTimeout`. Connect would set a timer
 * that overflows and cancels the call immediately. No deadline is needed then: the server's own
 * request timeout is much shorter, and a long-lived stream runs until its client closes it.
 */
export function dropOversizedTimeout(header: Headers): void {
  const connect = parseConnectTimeout(header.get('connect-timeout-ms'), Number.MAX_VALUE);
  if ((connect.timeoutMs ?? 0) > TIMER_MS_MAX) header.delete('connect-timeout-ms');
  const grpc = parseGrpcTimeout(header.get('grpc-timeout'), Number.MAX_VALUE);
  if ((grpc.timeoutMs ?? 0) > TIMER_MS_MAX) header.delete('grpc-timeout');
}
