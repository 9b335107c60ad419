/**
 * Runs an action that resets a stream or destroys a session once nghttp2 has returned.
 *
 * node:http2 emits events, and runs ticks and promise callbacks, while nghttp2 is still processing
 * a received frame. A reset or a destroy sends the pending frames at once, which can free the
 * stream of that frame. nghttp2 then uses the freed memory, and the process may crash at any later
 * time.
 */
export function outsideNghttp2(action: () => void): void {
  setImmediate(action);
}
