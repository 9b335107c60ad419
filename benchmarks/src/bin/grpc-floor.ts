/** The least that a unary gRPC call costs on `node:http2`: every call gets the same reply. */
import { createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';

/** About the size of a znode of 256 bytes with its stat. */
const MESSAGE_BYTES = 320;
const HEADERS = { ':status': 200, 'content-type': 'application/grpc+proto' };
const OPTIONS = { waitForTrailers: true, sendDate: false };
const TRAILERS = { 'grpc-status': '0' };

const frame = Buffer.alloc(5 + MESSAGE_BYTES);
frame.writeUInt32BE(MESSAGE_BYTES, 1);

function reply(this: ServerHttp2Stream): void {
  if (this.closed) return;
  this.respond(HEADERS, OPTIONS);
  this.end(frame);
}

function sendTrailers(this: ServerHttp2Stream): void {
  this.sendTrailers(TRAILERS);
}

const server = createServer().on('stream', (stream) => {
  stream
    .on('error', () => undefined)
    .on('end', reply)
    .on('wantTrailers', sendTrailers)
    .resume();
});
server.listen(0, '127.0.0.1', () => {
  console.log(JSON.stringify({ event: 'listening', port: (server.address() as AddressInfo).port }));
});
