import type { UniversalServerRequest, UniversalServerResponse } from '@connectrpc/connect/protocol';

const TEXT = 'application/grpc-web-text';
const BINARY = 'application/grpc-web';

/**
 * Adds support for base64-encoded gRPC-Web, which the grpc-web browser library uses for streaming
 * methods. Connect supports only the binary form.
 *
 * Converts the request to binary in place, and returns a function that converts the response to
 * text. Returns undefined if the request is not `application/grpc-web-text`.
 */
export function fromGrpcWebText(
  request: UniversalServerRequest,
): ((response: UniversalServerResponse) => UniversalServerResponse) | undefined {
  const contentType = request.header.get('content-type') ?? '';
  if (!contentType.startsWith(TEXT)) return undefined;
  request.header.set('content-type', contentType.replace(TEXT, BINARY));
  request.body = decoded(request.body as AsyncIterable<Uint8Array>);
  return (response) => {
    const header = new Headers(response.header);
    const answered = header.get('content-type') ?? '';
    if (!answered.startsWith(BINARY)) return response;
    header.set('content-type', answered.replace(BINARY, TEXT));
    return { ...response, header, ...(response.body === undefined ? {} : { body: encoded(response.body) }) };
  };
}

/**
 * Decodes a base64 body. Chunks may split it anywhere, and padding may occur in the middle,
 * wherever the sender flushed.
 */
async function* decoded(body: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  let rest = '';
  for await (const chunk of body) {
    const text = rest + Buffer.from(chunk).toString('latin1');
    const whole = text.length - (text.length % 4);
    rest = text.slice(whole);
    const parts = text.slice(0, whole).match(/[^=]+=*/g) ?? [];
    if (parts.length > 0) yield Buffer.concat(parts.map((part) => Buffer.from(part, 'base64')));
  }
  if (rest !== '') yield Buffer.from(rest, 'base64');
}

async function* encoded(body: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  for await (const chunk of body) yield Buffer.from(Buffer.from(chunk).toString('base64'));
}
