import { STATUS_CODES } from 'node:http';
import { constants } from 'node:http2';
import { encodeRefusal } from '../../peer/handshake-codec.js';

/** Why the port serves a connection nothing, in a form that every protocol can tell. */
export interface Rejection {
  readonly code: 'BAD_ARGUMENTS' | 'CREDENTIALS_REFUSED';
  readonly message: string;
}

export const TLS_NEEDED: Rejection = {
  code: 'BAD_ARGUMENTS',
  message: 'This port speaks TLS only: write zkls:// in place of zkl://, or https:// before its address.',
};

export const PEER_TLS_NEEDED: Rejection = {
  code: 'BAD_ARGUMENTS',
  message:
    'the dialled server takes other servers over TLS only: give this one tls.mode and tls.caFile, or set tls.peers to optional there',
};

/** Any answer that is no TLS lets a client tell such a port from a server that went away. */
export const NO_TLS: Rejection = { code: 'BAD_ARGUMENTS', message: 'This port speaks no TLS.' };

export const ALPN_NEEDED: Rejection = {
  code: 'BAD_ARGUMENTS',
  message: 'HTTP/2 over TLS needs ALPN: ask for h2 in the handshake.',
};

/** A whole response. */
export function inHttp1({ code, message }: Rejection): string {
  const status = code === 'BAD_ARGUMENTS' ? 400 : 403;
  const headers = `connection: close\r\ncontent-type: text/plain\r\ncontent-length: ${Buffer.byteLength(message) + 1}`;
  return `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}\r\n${headers}\r\n\r\n${message}\n`;
}

/** Encodes a rejection as the peer protocol's refusal frame. Peers are only rejected here over TLS. */
export function inPeerFrame({ message }: Rejection): Buffer {
  return encodeRefusal({ code: 'TLS_FAILED', detail: message });
}

const SETTINGS = 4;
const GOAWAY = 7;

/** The SETTINGS that must come first, and a GOAWAY that has taken no stream. */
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
