import { X509Certificate } from 'node:crypto';
import { isIP, type Socket } from 'node:net';
import { connect, type SecureContext, type TLSSocket } from 'node:tls';
import type { ServerId } from '@zkl/consensus';
import { checkName } from '../../security/certificates/check-host-name.ts';
import { PEER_MAGIC } from '../frames/peer-magic.ts';
import type { PeerError } from '../peer-error.ts';

/** The TLS settings for outgoing connections to other servers. */
export interface PeerTls {
  /** If false, a failed TLS handshake is followed by a second attempt in clear text. */
  readonly isRequired: boolean;
  readonly context: () => SecureContext;
  /** Called when a peer was connected in clear text because TLS failed with `reason`. */
  readonly onClearText: (peer: ServerId, reason: PeerError) => void;
}

/**
 * Starts TLS on a connection to a peer, and verifies its certificate against `host`, the peer's
 * name in the member list. The peer protocol's magic bytes are sent first, in clear text, so that
 * the remote port can tell a server from a client before the costly TLS handshake.
 */
export function startTls(socket: Socket, host: string, secureContext: SecureContext): TLSSocket {
  socket.on('error', () => undefined).write(PEER_MAGIC);
  const servername = isIP(host) === 0 ? host : '';
  const options = { socket, host, servername, secureContext, rejectUnauthorized: true };
  const secure = connect({
    ...options,
    checkServerIdentity: (_, { raw }) => checkName(host, new X509Certificate(raw)),
  });
  return secure.on('error', () => secure.destroy());
}

/** Turns a TLS handshake error into a message that tells the operator what to check. */
export function explainTlsError({ code, message }: NodeJS.ErrnoException): string {
  if (code === undefined) return message;
  if (/^(?:ECONNRESET|EPIPE|EPROTO|ERR_SSL_)/.test(code))
    return 'the peer closed the connection during the TLS handshake; unless it is stopping, check whether its tls.mode is off';
  return `the peer's certificate is not trusted (${message}); it must be valid and signed by a CA in tls.caFile; if an intermediate CA issued it, append that CA to the peer's tls.certFile`;
}
