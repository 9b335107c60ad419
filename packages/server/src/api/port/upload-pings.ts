import type { ServerHttp2Session } from 'node:http2';

/**
 * Interval in milliseconds at which the server pings clients whose input it has not finished
 * reading. After 500 ms of silence a client would start asking other servers for the leader.
 */
export const UPLOAD_PING_MS = 250;
/** The acknowledgements wait behind the upload. This many pings cover a minute. */
export const UPLOAD_PINGS_MAX = 240;
/** More than control frames amount to in one interval. */
const DATA_BYTES_MIN = 1_024;

/**
 * Pings an HTTP/2 client whose data keeps arriving without getting a response. Its own pings wait
 * behind that data, so it would take this server for dead.
 */
export class UploadPings {
  readonly #session: ServerHttp2Session;
  #bytesRead = 0;
  #bytesWritten = 0;

  constructor(session: ServerHttp2Session) {
    this.#session = session;
  }

  /** Call it every `UPLOAD_PING_MS`. */
  check(): void {
    if (this.#session.destroyed) return;
    const { bytesRead, bytesWritten } = this.#session.socket;
    if (bytesRead - this.#bytesRead >= DATA_BYTES_MIN && bytesWritten - this.#bytesWritten < DATA_BYTES_MIN) {
      this.#session.ping(() => undefined);
    }
    this.#bytesRead = bytesRead;
    this.#bytesWritten = bytesWritten;
  }
}
