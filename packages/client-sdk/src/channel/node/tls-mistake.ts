import type { PeerCertificate, TLSSocket } from 'node:tls';

/** A handshake has failed, and will fail again until somebody acts. The message says how. */
export class TlsMistake extends Error {}

type TlsError = NodeJS.ErrnoException & { host?: string; cert?: PeerCertificate; reason?: string };

const NO_TLS = 'This port speaks no TLS: write zkl:// and leave tls away, or give the server a tls.mode';

const CURES: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "The server's certificate, or its authority, has expired: renew it",
  CERT_NOT_YET_VALID: "The server's certificate is not valid yet: compare the clocks",
  INVALID_PURPOSE: 'The server shows the certificate of a client: make one with `zkl cert server`',
  ERR_SSL_WRONG_VERSION_NUMBER: NO_TLS,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: NO_TLS,
};

/** A {@link TlsMistake} where it is one. A connection that ends is none: servers stop. */
export function explainTlsError(error: TlsError, socket: TLSSocket): Error {
  const cure = cureOf(error, Boolean(socket.authorizationError));
  if (cure !== undefined) return new TlsMistake(cure, { cause: error });
  if (error.code !== 'ECONNRESET') return error;
  return new Error('the server ended the TLS handshake: it stops, is full, or speaks no TLS', { cause: error });
}

function cureOf({ code = '', message, host = '', cert, reason }: TlsError, isDistrusted: boolean): string | undefined {
  if (Object.hasOwn(CURES, code)) return CURES[code];
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const names = cert?.subjectaltname ?? 'no host';
    return `The server's certificate names ${names}, and not ${host}: reach it by one of its names, or give tls.serverName`;
  }
  if (isDistrusted)
    return `No known authority vouches for the server's certificate (${message}): caFile is missing, or is of another authority`;
  if (!code.startsWith('ERR_SSL_')) return undefined;
  return `The handshake failed (${reason ?? code}): check that a zkl server, or a proxy with HTTP/2, is at this port`;
}
