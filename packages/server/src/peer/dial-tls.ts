import { X509Certificate } from 'node:crypto';
import { isIP, type Socket } from 'node:net';
import { checkServerIdentity, connect, type PeerCertificate, type SecureContext, type TLSSocket } from 'node:tls';
import type { ServerId } from '@zkl/consensus';
import { PEER_MAGIC } from '../port/protocol-sniffer.js';
import type { PeerError } from './peer-error.js';

/** How a server dials others with TLS. */
export interface PeerTls {
  /** False: when TLS fails, the same server is dialled in clear text. */
  readonly isRequired: boolean;
  readonly context: () => SecureContext;
  /** A link in clear text stands, since TLS has failed for this reason. */
  readonly onClearText: (peer: ServerId, reason: PeerError) => void;
}

/**
 * Begins TLS on a connection to `host`, the name that stands in `members`. The magic goes first, in
 * clear text: so the port knows a server before it does any work.
 */
export function startTls(socket: Socket, host: string, secureContext: SecureContext): TLSSocket {
  socket.on('error', () => undefined).write(PEER_MAGIC);
  const servername = isIP(host) === 0 ? host : '';
  const options = { socket, host, servername, secureContext, rejectUnauthorized: true };
  const secure = connect({ ...options, checkServerIdentity: (_, certificate) => checkName(host, certificate) });
  return secure.on('error', () => secure.destroy());
}

/** A common name does not count, though Node.js would fall back on it. */
export function checkName(host: string, certificate: PeerCertificate): Error | undefined {
  const isNamed =
    isIP(host) === 0
      ? checkServerIdentity(host, { ...certificate, subject: { ...certificate.subject, CN: '' } }) === undefined
      : new X509Certificate(certificate.raw).checkIP(host.replace(/%.*/, '')) !== undefined;
  if (isNamed) return undefined;
  return new Error(`its certificate names ${certificate.subjectaltname ?? 'no host'}, and not ${host} as in members`);
}

/** What the error of a handshake means for whoever runs the servers. */
export function explainTlsError({ code, message }: NodeJS.ErrnoException): string {
  if (code === undefined) return message;
  if (/^(?:ECONNRESET|EPIPE|EPROTO|ERR_SSL_)/.test(code)) return 'it ended the handshake; is its tls.mode off?';
  return `its certificate is not trusted (${message}); it must be valid, and of an authority in tls.caFile`;
}
