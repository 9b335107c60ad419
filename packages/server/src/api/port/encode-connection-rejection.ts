import { STATUS_CODES } from 'node:http';
import { constants } from 'node:http2';
import { encodeRefusal } from '../../peer/messages/handshake-codec.ts';

/**
 * Why the port rejects a connection, in a form that every protocol can report to the remote side.
 */
export interface Rejection {
  readonly code: 'BAD_ARGUMENTS' | 'CREDENTIALS_REFUSED';
  readonly message: string;
}

export const TLS_NEEDED: Rejection = {
  code: 'BAD_ARGUMENTS',
  message: 'This port requires TLS: use zkls:// instead of zkl://, or https:// instead of http://.',
};

export const PEER_TLS_NEEDED: Rejection = {
  code: 'BAD_ARGUMENTS',
  message:
    'the remote server requires TLS for peer connections: set tls.mode and tls.caFile on the connecting server, or set tls.peers to optional on the remote one',
};

/**
 * Sent in cleartext in response to a TLS handshake. Any non-TLS response lets the client
 * distinguish a port without TLS from a server that went down.
 */
export const NO_TLS: Rejection = { code: 'BAD_ARGUMENTS', message: 'TLS is not enabled on this port.' };

export const ALPN_NEEDED: Rejection = {
  code: 'BAD_ARGUMENTS',
  message: 'HTTP/2 over TLS needs ALPN: offer h2 in the TLS handshake.',
};

/** Encodes a rejection as a complete HTTP/1.1 response. */
export function inHttp1({ code, message }: Rejection): string {
  const status = code === 'BAD_ARGUMENTS' ? 400 : 403;
  const headers = `connection: close\r\ncontent-type: text/plain\r\ncontent-length: ${Buffer.byteLength(message) + 1}`;
  return `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}\r\n${headers}\r\n\r\n${message}\n`;
}

/**
 * Encodes a rejection as the peer protocol's refusal frame. The port rejects peers only for TLS
 * problems, hence the fixed code.
 */
export function inPeerFrame({ message }: Rejection): Buffer {
  return encodeRefusal({ code: 'TLS_FAILED', detail: message });
}

const SETTINGS = 4;
const GOAWAY = 7;

/**
 * Encodes a rejection for HTTP/2: the mandatory initial SETTINGS frame, then a GOAWAY with the
 * message and last stream id 0, which means that no request was processed.
 */
export function inHttp2({ message }: Rejection): Buffer {
  const goAway = Buffer.concat([Buffer.alloc(8), Buffer.from(message)]);
  goAway.writeUInt32BE(constants.NGHTTP2_INADEQUATE_SECURITY, 4);
  return Buffer.concat([frameHeader(SETTINGS, 0), frameHeader(GOAWAY, goAway.byteLength), goAway]);
}

function frameHeader(type: number, payloadBytes: number): Buffer {
  const header = Buffer.alloc(9);
  header.writeUIntBE(payloadBytes, 0, 3);
  header.writeUInt8(type, 3);
  return header;
}
