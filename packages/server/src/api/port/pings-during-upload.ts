import type { Http2Session, Http2Stream } from 'node:http2';
import type { Uploads } from '../rpc/partial-requests.ts';

/**
 * Interval in milliseconds at which the server pings clients whose input it has not finished
 * reading. After 500 ms of silence a client would start asking other servers for the leader.
 */
export const UPLOAD_PING_MS = 250;
/** The acknowledgements wait behind the upload. This many pings cover a minute. */
export const UPLOAD_PINGS_MAX = 240;
/** More than control frames amount to in one interval. */
const DATA_BYTES_MIN = 1_024;

const UPLOADS = Symbol('uploads');
type UploadSession = Http2Session & { [UPLOADS]?: Uploads };

/** The counter for the connection of a stream, unless the stream is destroyed. */
export function uploadsOf(stream: Http2Stream): Uploads | undefined {
  const session: UploadSession | undefined = stream.session;
  return session?.[UPLOADS];
}

/**
 * Pings an HTTP/2 client whose request is still arriving. Its own pings wait behind that data, so
 * it would take this server for dead. The client counts such a ping as a response, so complete
 * requests get none: that would keep it on a leader that has lost its quorum.
 */
export class UploadPings implements Uploads {
  incomplete = 0;
  readonly #session: Http2Session;
  #bytesRead = 0;
  #bytesWritten = 0;

  constructor(session: UploadSession) {
    session[UPLOADS] = this;
    this.#session = session;
  }

  /** Call it every `UPLOAD_PING_MS`. */
  check(): void {
    if (this.#session.destroyed) return;
    const { bytesRead, bytesWritten } = this.#session.socket;
    const isReceiving = this.incomplete > 0 && bytesRead - this.#bytesRead >= DATA_BYTES_MIN;
    if (isReceiving && bytesWritten - this.#bytesWritten < DATA_BYTES_MIN) {
      this.#session.ping(() => undefined);
    }
    this.#bytesRead = bytesRead;
    this.#bytesWritten = bytesWritten;
  }
}
