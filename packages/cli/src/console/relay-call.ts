/** Serves one call of the Connect protocol by passing it to the cluster. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { ConnectErrorJson, Relay } from '@zkl/client-sdk/internal/channels';

/** Twice the largest value that a cluster can allow: a transaction may compare and set one. */
const REQUEST_BYTES_MAX = 33 * 1024 * 1024;
/**
 * A stream whose page stops reading is closed once this much is buffered, and the page resumes it
 * later. The snapshot of one watch takes up to 64 MiB.
 */
const BUFFERED_BYTES_MAX = 80 * 1024 * 1024;

const ENVELOPE_HEAD_BYTES = 5;
const END_OF_STREAM = 2;

/** Responses contain data that any client may have written, so a browser must never render one. */
const HEADERS = {
  'cache-control': 'no-store',
  'content-security-policy': "default-src 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
};

export function respond(response: ServerResponse, status: number, type: string, body: string | Uint8Array): void {
  response.writeHead(status, { ...HEADERS, 'content-type': type }).end(body);
}

export function respondWithError(response: ServerResponse, status: number, error: ConnectErrorJson): void {
  respond(response, status, 'application/json', JSON.stringify(error));
}

/** No header of the request is passed on, and none of the response is passed back. */
export async function relayCall(
  relay: Relay,
  path: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const kind = relay.kindOf(path);
  if (kind === undefined || request.method !== 'POST') {
    const message = 'zkl console passes on only the calls of the web console';
    return respondWithError(response, 404, { code: 'unimplemented', message, details: [] });
  }
  const body = await readBody(request);
  if (body === undefined) return respond(response, 413, 'text/plain', 'The request is too large.');
  if (response.destroyed) return;
  const cancel = kind === 'unary' ? relayUnary(relay, path, body, response) : relayStream(relay, path, body, response);
  response.on('close', cancel);
}

function relayUnary(relay: Relay, path: string, body: Uint8Array, response: ServerResponse): () => void {
  let reply: Uint8Array = new Uint8Array();
  return relay.call(path, body, {
    onMessage: (message) => (reply = message),
    onEnd: (end) => {
      if (end === 'ok') respond(response, 200, 'application/proto', reply);
      // The page's client treats this as a lost connection, after which the outcome is unknown.
      else if (end === 'lost') respond(response, 503, 'text/plain', 'No server has responded.');
      else respondWithError(response, 400, end);
    },
  });
}

function relayStream(relay: Relay, path: string, body: Uint8Array, response: ServerResponse): () => void {
  response.writeHead(200, { ...HEADERS, 'content-type': 'application/connect+proto' });
  return relay.call(path, body.subarray(ENVELOPE_HEAD_BYTES), {
    onMessage: (message) => {
      if (response.writableLength > BUFFERED_BYTES_MAX) response.destroy();
      else response.write(envelope(0, message));
    },
    onEnd: (end) => {
      const error = end === 'lost' ? { code: 'unavailable', message: 'no server has responded' } : end;
      response.end(envelope(END_OF_STREAM, Buffer.from(JSON.stringify(error === 'ok' ? {} : { error }))));
    },
  });
}

function envelope(flags: number, payload: Uint8Array): Buffer {
  const head = Buffer.alloc(ENVELOPE_HEAD_BYTES, flags);
  head.writeUInt32BE(payload.byteLength, 1);
  return Buffer.concat([head, payload]);
}

/** Resolves with undefined if the body is too large. */
async function readBody(request: IncomingMessage): Promise<Buffer | undefined> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.byteLength;
    if (size <= REQUEST_BYTES_MAX) chunks.push(chunk);
  }
  return size > REQUEST_BYTES_MAX ? undefined : Buffer.concat(chunks);
}
