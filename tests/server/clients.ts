import { ConnectError, type Transport } from '@connectrpc/connect';
import { createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { ErrorDetailSchema, type ErrorDetail } from '@zkl/protocol';
import type { Cleanup } from '../support/cleanup.ts';

/** Returns a gRPC transport with its own connection, which is closed when the test ends. */
export function connectTo(cleanup: Cleanup, url: string): Transport {
  const sessionManager = new Http2SessionManager(url);
  cleanup.add(() => sessionManager.abort());
  return createGrpcTransport({ baseUrl: url, sessionManager });
}

/** Returns the ErrorDetail of a failed call. Throws if the call succeeds or has no detail. */
export async function detailOf(call: Promise<unknown>): Promise<ErrorDetail> {
  const error = await call.then(
    () => undefined,
    (reason: unknown) => ConnectError.from(reason),
  );
  const [detail] = error?.findDetails(ErrorDetailSchema) ?? [];
  if (detail === undefined) throw new Error(`no typed detail: ${error?.message ?? 'it did not fail'}`);
  return detail;
}

/**
 * Call options that give the server a deadline and start no timer in the client. The server
 * responds shortly before a deadline, and on a busy machine a client's own timer could fire first.
 */
export function serverDeadline(ms: number): { headers: Record<string, string> } {
  return { headers: { 'grpc-timeout': `${ms}m`, 'connect-timeout-ms': `${ms}` } };
}

/** Server timing with which a request waits for an election, however long that takes. */
export const WAIT_FOR_LEADER = { leaderGraceMs: 60_000 };
