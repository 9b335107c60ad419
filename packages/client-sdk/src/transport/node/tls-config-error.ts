import type { PeerCertificate, TLSSocket } from 'node:tls';

/** A handshake failure that will repeat until the configuration is fixed. The message says how. */
export class TlsConfigError extends Error {}

type TlsError = NodeJS.ErrnoException & { host?: string; cert?: PeerCertificate; reason?: string };

const NO_TLS = 'This port does not use TLS: use zkl:// and omit the option tls, or set tls.mode on the server';

const CURES: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "The server's certificate, or its CA certificate, has expired: renew it",
  CERT_NOT_YET_VALID: "The server's certificate is not valid yet: check the clocks of the client and the server",
  INVALID_PURPOSE: 'The server presents a client certificate: create a server certificate with `zkl cert server`',
  UNABLE_TO_GET_ISSUER_CERT:
    'caFile contains an intermediate CA without its root: add the self-signed root certificate',
  ERR_SSL_WRONG_VERSION_NUMBER: NO_TLS,
  ERR_SSL_PACKET_LENGTH_TOO_LONG: NO_TLS,
};

/**
 * Converts a configuration error into a {@link TlsConfigError}. A reset connection is not one,
 * because the server may just be stopping.
 */
export function explainTlsError(error: TlsError, socket: TLSSocket): Error {
  const cure = cureOf(error, Boolean(socket.authorizationError));
  if (cure !== undefined) return new TlsConfigError(cure, { cause: error });
  if (error.code !== 'ECONNRESET') return error;
  return new Error(
    'the server closed the connection during the TLS handshake: it is shutting down, is at its connection limit, or does not use TLS',
    { cause: error },
  );
}

function cureOf({ code = '', message, host = '', cert, reason }: TlsError, isDistrusted: boolean): string | undefined {
  if (Object.hasOwn(CURES, code)) return CURES[code];
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const names = cert?.subjectaltname ?? 'no host';
    return `The server's certificate is for ${names}, not for ${host}: connect with one of those names, or set tls.serverName`;
  }
  if (isDistrusted)
    return `The server's certificate is not signed by a trusted CA (${message}): caFile is missing or contains a different CA. If an intermediate CA issued the certificate, append that CA to the server's tls.certFile`;
  if (!code.startsWith('ERR_SSL_')) return undefined;
  return `The TLS handshake failed (${reason ?? code}): check that a zkl server or an HTTP/2 proxy listens on this port`;
}
