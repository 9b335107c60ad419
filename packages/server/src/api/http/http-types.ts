import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';

/** A request over HTTP/1.1 or HTTP/2. */
export type HttpRequest = IncomingMessage | Http2ServerRequest;

/** A response over HTTP/1.1 or HTTP/2. TypeScript cannot unite their overloads of `writeHead`. */
export type HttpResponse = (ServerResponse | Http2ServerResponse) & {
  writeHead(statusCode: number, headers?: OutgoingHttpHeaders): { end(): unknown };
};
