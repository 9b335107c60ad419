import type { Socket } from 'node:net';

/**
 * Socket errors which mean that the client's host has closed the connection. Other errors, such as
 * a timeout, may only indicate a network problem.
 */
const RESET_CODES: ReadonlySet<string> = new Set(['ECONNRESET', 'EPIPE']);

/**
 * Calls `callback` when the client's side closes or resets the connection. A connection that merely
 * goes silent does not trigger it, because the client may still be alive.
 */
export function onClientDisconnect(socket: Socket, callback: () => void): void {
  socket.on('end', callback);
  socket.on('error', ({ code = '' }: NodeJS.ErrnoException) => {
    if (RESET_CODES.has(code)) callback();
  });
}
