import type { Duplex } from 'node:stream';
import { Socket } from 'node:net';

/**
 * Makes a custom connection close at end of input instead of emitting `end`; HTTP/2 has no
 * half-closed connections anyway. On `end`, the wrapper that node:http2 puts around streams other
 * than net.Socket starts closing its own side. If the session writes before that has finished, an
 * assertion in Node.js crashes the process (JSStreamSocket.doWrite, ERR_INTERNAL_ASSERTION). A
 * net.Socket needs no wrapper, and is returned unchanged.
 */
export function closeAtEnd<Connection extends Duplex>(connection: Connection): Connection {
  if (connection instanceof Socket) return connection;
  const emit = connection.emit.bind(connection) as (event: string | symbol, ...values: unknown[]) => boolean;
  connection.emit = (event: string | symbol, ...values: unknown[]): boolean => {
    if (event !== 'end') return emit(event, ...values);
    connection.destroy();
    return true;
  };
  return connection;
}
