import type { Socket } from 'node:net';

/**
 * The other side says that there is no such connection any more. Other errors tell of the network.
 */
const RESET_CODES: ReadonlySet<string> = new Set(['ECONNRESET', 'EPIPE']);

/** Calls back when the client's side of a connection has ended: not when nothing is heard of it. */
export function onClientGone(socket: Socket, callback: () => void): void {
  socket.on('end', callback);
  socket.on('error', ({ code = '' }: NodeJS.ErrnoException) => {
    if (RESET_CODES.has(code)) callback();
  });
}
