import type { TLSSocket } from 'node:tls';
import type { CertificateInfo } from '../certificates/certificate-info.ts';

/** The result of a connection's TLS handshake. It is fixed for the lifetime of the connection. */
export interface SocketSecurity {
  readonly encrypted: boolean;
  /** The client's certificate, if it presented one. It has been verified against `tls.caFile`. */
  readonly certificate: CertificateInfo | undefined;
  /** The same certificate in DER. The socket's own can change by renegotiation, unverified. */
  readonly der?: Buffer | undefined;
}

const CLEAR_TEXT: SocketSecurity = { encrypted: false, certificate: undefined };

/**
 * Stored as a property of the socket instead of in a WeakMap, because node:http2 exposes proxies of
 * its sockets, which would be different keys.
 */
const SECURITY = Symbol('security');

interface Marked {
  [SECURITY]?: SocketSecurity;
}

/**
 * Returns whether a connection is encrypted, and its verified client certificate. Accepts the
 * socket of a direct-protocol connection, `request.socket` or `stream.session?.socket`. A closed
 * HTTP/2 connection is reported as plaintext.
 */
export function securityOf(socket: object | undefined): SocketSecurity {
  try {
    return (socket as Marked | undefined)?.[SECURITY] ?? CLEAR_TEXT;
  } catch {
    // The socket proxy of an HTTP/2 session throws after the socket has closed.
    return CLEAR_TEXT;
  }
}

/**
 * Records a successful handshake on the socket. Only `TlsAcceptor` may call this, after it has
 * verified the certificate.
 */
export function markSecure(socket: TLSSocket, certificate: CertificateInfo | undefined, der?: Buffer): void {
  (socket as Marked)[SECURITY] = { encrypted: true, certificate, der };
}
