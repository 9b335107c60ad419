import type { RequestListener } from 'node:http';
import type { Socket } from 'node:net';

/** A connection is closed if more requests than this wait for the response to an earlier one. */
const WAITING_MAX = 32;

/**
 * Serves the pipelined requests of an HTTP/1.1 connection one after the other. node:http would
 * start thousands at once from one read of the socket, and does not notify the queued requests
 * that the connection has closed.
 */
export function oneAtATime(listener: RequestListener): RequestListener {
  const waiting = new WeakMap<Socket, number>();
  const count = (socket: Socket, change: number): number => {
    const requests = (waiting.get(socket) ?? 0) + change;
    waiting.set(socket, requests);
    return requests;
  };
  return (request, response) => {
    // A response gets the socket when all earlier responses are complete.
    if (response.socket !== null) return listener(request, response);
    const { socket } = request;
    if (count(socket, 1) > WAITING_MAX) return void socket.destroy();
    return void response.once('socket', () => {
      count(socket, -1);
      // node:http is still assigning the socket, and would finish a completed response twice.
      process.nextTick(() => socket.destroyed || listener(request, response));
    });
  };
}
