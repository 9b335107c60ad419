import type { TLSSocket } from 'node:tls';
import type { CertificateFacts } from '../certificates/certificate-facts.js';

/** What TLS has established about a connection. It never changes. */
export interface SocketSecurity {
  readonly encrypted: boolean;
  /** The client's, if it showed one. An authority of `tls.caFile` vouches for it. */
  readonly certificate: CertificateFacts | undefined;
}

const CLEAR_TEXT: SocketSecurity = { encrypted: false, certificate: undefined };

/** A property and no WeakMap, because node:http2 hands out proxies of its sockets. */
const SECURITY = Symbol('security');

interface Marked {
  [SECURITY]?: SocketSecurity;
}

/**
 * Tells whether a connection is encrypted, and its verified certificate. It takes the socket of a
 * direct connection, `request.socket` and `stream.session?.socket`. An HTTP/2 connection that has
 * ended counts as clear text.
 */
export function securityOf(socket: object | undefined): SocketSecurity {
  try {
    return (socket as Marked | undefined)?.[SECURITY] ?? CLEAR_TEXT;
  } catch {
    // The proxy of an HTTP/2 session throws once its socket is gone.
    return CLEAR_TEXT;
  }
}

/** Only the door calls this, when it has judged the handshake. */
export function markSecure(socket: TLSSocket, certificate: CertificateFacts | undefined): void {
  (socket as Marked)[SECURITY] = { encrypted: true, certificate };
}
