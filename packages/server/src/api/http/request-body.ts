import type { HttpRequest, HttpResponse } from './http-types.ts';

/**
 * How much of a rejected request's body is still read and discarded, so that the client can finish
 * sending and then read the error.
 */
const DISCARDED_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Returns the response for Connect to write. On a keep-alive connection of HTTP/1.1, Connect would
 * wait for 256 KiB more of an unfinished body before it answers, and then close the connection. A
 * stalled or slow sender would never read its error. So Connect sees `shouldKeepAlive` as false,
 * and `discardRest` reads the body after the response.
 */
export function answeringAtOnce(request: HttpRequest, response: HttpResponse): HttpResponse {
  if ('stream' in request || request.complete) return response;
  return new Proxy(response, {
    get: (target, name): unknown => {
      if (name === 'shouldKeepAlive') return false;
      const value: unknown = Reflect.get(target, name);
      // Node.js itself must see the real value.
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}

/**
 * Discards the unread rest of an HTTP/1.1 body, up to a limit, after the response was written. Many
 * clients read the response only once they have sent the whole body.
 */
export function discardRest(request: HttpRequest): void {
  if ('stream' in request || request.complete || request.destroyed) return;
  let discarded = 0;
  request.on('data', (chunk: Buffer) => {
    discarded += chunk.byteLength;
    if (discarded > DISCARDED_BYTES_MAX) request.destroy();
  });
  request.resume();
}
