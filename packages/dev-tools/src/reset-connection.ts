import type { Socket } from 'node:net';

/**
 * Resets a TCP connection, or only destroys it while its `end()` is in progress.
 *
 * libuv refuses to reset a socket whose shutdown is pending. Node.js then emits EINVAL and never
 * closes the handle, and at exit it waits for that handle in a busy loop, for ever.
 */
export function resetConnection(socket: Socket): void {
  if (socket.writableEnded && !socket.writableFinished) socket.destroy();
  // oxlint-disable-next-line no-restricted-properties -- No shutdown is pending.
  else socket.resetAndDestroy();
}
