import type { Failure } from '../../base/errors/request-failure.ts';
import { ConnectionCharges, CHARGES, type ChargedSocket } from '../../coordination/client-limits/connection-usage.ts';
import type { Permit } from '../../security/auth/permit.ts';

/** The heap that a call takes, as measured, without and with the Connect library. */
export const STREAM_BYTES = 8 * 1024;
export const CONNECT_CALL_BYTES = 60 * 1024;

/** An HTTP response or an HTTP/2 stream. */
export interface HttpCall {
  on(event: 'close', listener: () => void): unknown;
  destroy(): unknown;
}

/** An HTTP call's charges, and the failure to answer it with if a limit refuses it. */
export interface ChargedCall {
  readonly holding: ConnectionCharges;
  readonly failure: Failure | undefined;
}

/**
 * Charges an HTTP call to its owner until it closes. A unary or refused call counts as a buffer, so
 * that leaked streams do not keep an operator at the same address from finding their client.
 */
export function chargeCall(
  call: HttpCall,
  socket: ChargedSocket,
  permit: Permit | undefined,
  { bytes, isStream }: { readonly bytes: number; readonly isStream: boolean },
): ChargedCall {
  const connection = socket[CHARGES]!;
  const unidentified = connection.identify(permit);
  const owner = permit === undefined ? connection.owner : connection.owner.table.of(permit);
  // Closing is deferred, because nghttp2 may be parsing the call's input.
  const holding = new ConnectionCharges(owner, () => setImmediate(() => call.destroy()));
  call.on('close', () => {
    holding.end();
    if (unidentified !== undefined) setImmediate(() => connection.evict());
  });
  const failure = unidentified ?? (isStream ? holding.take(bytes, permit) : undefined);
  if (!isStream || failure !== undefined) holding.add('bufferedBytes', bytes);
  return { holding, failure };
}
