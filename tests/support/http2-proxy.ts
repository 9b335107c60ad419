import { once } from 'node:events';
import {
  connect,
  createServer,
  type ClientHttp2Session,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo } from 'node:net';

const ignore = (): void => undefined;

/** Forwards HTTP/2 requests, with one connection to the server for each of a client. */
export class Http2Proxy implements AsyncDisposable {
  /** The number of bidirectional session streams that it has answered with status 501. */
  refusedStreams = 0;
  readonly #server = createServer();
  readonly #sessions = new Set<ServerHttp2Session>();

  private constructor(target: string, forwardsStreams: boolean) {
    this.#server.on('session', (session) => {
      let upstream: ClientHttp2Session | undefined;
      this.#sessions.add(session);
      session.on('error', ignore).on('close', () => {
        this.#sessions.delete(session);
        upstream?.close();
      });
      session.on('stream', (stream, headers) => {
        stream.on('error', ignore);
        if (!forwardsStreams && headers[':path']?.endsWith('/Attach')) {
          this.refusedStreams += 1;
          return stream.respond({ ':status': 501 }, { endStream: true });
        }
        if (upstream === undefined || upstream.closed || upstream.destroyed)
          upstream = connect(`http://${target}`).on('error', ignore);
        forward(stream, headers, upstream);
      });
    });
  }

  static async start(target: string, { forwardsStreams = true } = {}): Promise<Http2Proxy> {
    const proxy = new Http2Proxy(target, forwardsStreams);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    return proxy;
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const session of this.#sessions) session.destroy();
    await closed;
  }
}

function forward(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, upstream: ClientHttp2Session): void {
  const request = upstream.request(headers);
  // A reset inside a callback of nghttp2 can free memory that it still uses.
  request.on('error', () => setImmediate(() => stream.destroy()));
  stream.on('close', () => setImmediate(() => request.destroy()));
  let trailers = {};
  request.on('trailers', (received: object) => (trailers = received));
  request.on('response', (response) => {
    if (stream.destroyed || stream.closed) return;
    stream.respond(response, { waitForTrailers: true });
    request.pipe(stream.on('wantTrailers', () => stream.sendTrailers(trailers)));
  });
  stream.pipe(request);
}
