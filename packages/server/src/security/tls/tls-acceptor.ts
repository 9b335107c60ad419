import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type Server, type TlsOptions, type TLSSocket } from 'node:tls';
import { certificateInfoOf, hasUse } from '../certificates/certificate-info.ts';
import { whenFirstRecord } from './await-client-hello.ts';
import { HandshakeQueue } from './handshake-queue.ts';
import { markSecure } from './socket-security.ts';
import type { TlsMaterial } from './tls-files.ts';

/**
 * Timeouts for receiving the ClientHello, and then for the handshake, including its time in the
 * queue.
 */
const HELLO_MS = 5_000;
const HANDSHAKE_MS = 15_000;

/** Whether an acceptor serves clients or peers, and whether they must present a certificate. */
export interface TlsAcceptRules {
  readonly role: 'client' | 'server';
  readonly certificates: 'none' | 'optional' | 'required';
}

/** The result of a TLS handshake. `secure` is undefined if the handshake failed. */
export type HandshakeResult =
  | {
      readonly secure: TLSSocket;
      /** The certificates and CAs that were in effect for this handshake. */
      readonly material: TlsMaterial;
      /**
       * Why the remote side is rejected, if it is. The socket is then still open only to send this
       * reason.
       */
      readonly refusal: string | undefined;
    }
  | { readonly secure: undefined; readonly refusal: string };

interface Handshake {
  material: TlsMaterial;
  timer: NodeJS.Timeout;
  readonly done: (result: HandshakeResult) => void;
}

/**
 * Terminates TLS on a port that also serves other protocols. Takes a socket that has started with a
 * ClientHello, and returns the decrypted socket.
 */
export class TlsAcceptor {
  readonly #rules: TlsAcceptRules;
  readonly #server: Server;
  readonly #handshakes = new Map<Socket, Handshake>();
  readonly #queue = new HandshakeQueue((socket) => this.#begin(socket));
  #material: TlsMaterial;

  constructor(material: TlsMaterial, rules: TlsAcceptRules) {
    this.#rules = rules;
    this.#material = material;
    // This TLS server never listens. Sockets are passed to it by emitting `connection`.
    this.#server = createServer(optionsOf(material, rules));
    this.#server.on('secureConnection', (secure: TLSSocket) => this.#onSecure(secure));
    this.#server.on('tlsClientError', (error: Error & { reason?: string }, secure: TLSSocket) => {
      const socket = this.#rawSocketOf(secure);
      // Node.js does not close the socket after a handshake error.
      secure.destroy();
      if (socket !== undefined) this.#fail(socket, error.reason ?? ENDED);
    });
  }

  /** Uses the new certificates for future handshakes. Established connections are not affected. */
  renew(material: TlsMaterial): void {
    this.#server.setSecureContext(optionsOf(material, this.#rules));
    this.#material = material;
  }

  /**
   * Performs the handshake on a paused socket, and calls `done` once unless it is cancelled. `head`
   * is the part of the ClientHello that was already read.
   */
  accept(socket: Socket, head: Buffer, done: (result: HandshakeResult) => void): void {
    // Sockets from node:http are half-open by default, and would stay open after the remote side
    // closes.
    socket.allowHalfOpen = false;
    this.#handshakes.set(socket, { material: this.#material, timer: this.#limit(socket, 'hello', HELLO_MS), done });
    socket.once('close', () => this.#fail(socket, ENDED));
    whenFirstRecord(socket, head, () => {
      const handshake = this.#handshakes.get(socket);
      if (handshake === undefined) return;
      clearTimeout(handshake.timer);
      handshake.timer = this.#limit(socket, 'handshake', HANDSHAKE_MS);
      this.#queue.add(socket);
    });
  }

  /** Forgets the handshake on this socket, if there is one. */
  cancel(socket: Socket): void {
    if (this.#handshakes.has(socket)) this.#take(socket);
  }

  #limit(socket: Socket, what: string, timeoutMs: number): NodeJS.Timeout {
    return setTimeout(() => this.#fail(socket, `the ${what} took more than ${timeoutMs} ms`), timeoutMs).unref();
  }

  #begin(socket: Socket): void {
    const handshake = this.#handshakes.get(socket);
    if (handshake === undefined) return;
    handshake.material = this.#material;
    this.#server.emit('connection', socket);
  }

  #onSecure(secure: TLSSocket): void {
    // Node.js emits an error for a corrupt TLS record, but leaves the socket open.
    secure.on('error', () => secure.destroy());
    secure.disableRenegotiation();
    const socket = this.#rawSocketOf(secure);
    const handshake = socket && this.#take(socket);
    if (handshake === undefined) secure.destroy();
    else handshake.done({ secure, material: handshake.material, refusal: verifyRemote(secure, this.#rules) });
  }

  #fail(socket: Socket, refusal: string): void {
    this.#take(socket)?.done({ secure: undefined, refusal });
    socket.destroy();
  }

  #take(socket: Socket): Handshake | undefined {
    const handshake = this.#handshakes.get(socket);
    clearTimeout(handshake?.timer);
    this.#handshakes.delete(socket);
    this.#queue.done(socket);
    return handshake;
  }

  /**
   * Finds the raw socket under a TLS socket. Node.js has no public API for this. Its private fields
   * also work for failed and in-memory sockets. If they are ever removed, matching by address is
   * the fallback.
   */
  #rawSocketOf(secure: TLSSocket): Socket | undefined {
    const { _parent, _handle } = secure as { _parent?: Socket; _handle?: { _parentWrap?: { stream?: Socket } } };
    const isBelow = (socket: Socket): boolean => ENDS.every((end) => socket[end] === secure[end]);
    return _handle?._parentWrap?.stream ?? _parent ?? [...this.#handshakes.keys()].find(isBelow);
  }
}

const ENDS = ['remotePort', 'remoteAddress', 'localAddress'] as const;
const ENDED =
  'the connection was closed during the handshake; the remote side may not trust the certificate of this server';

/**
 * Builds the TLS options for both startup and renewal, because `setSecureContext` resets every
 * omitted option to the Node.js default.
 */
export function optionsOf({ pems }: TlsMaterial, { role, certificates }: TlsAcceptRules): TlsOptions {
  return {
    ...pems,
    // Peer authentication is bound to the connection with exported keying material, which only TLS
    // 1.3 guarantees to be unique.
    minVersion: role === 'server' ? 'TLSv1.3' : 'TLSv1.2',
    requestCert: certificates !== 'none',
    // Complete the handshake for any certificate. `verifyRemote` then rejects it, with a reason
    // that the remote side can read.
    rejectUnauthorized: false,
    ALPNProtocols: ['zkl', 'h2', 'http/1.1'],
    // Disable session tickets, so that every connection presents its certificate. Node.js has had a
    // bug that marks a client without one as authorized when it resumes a session.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}

/**
 * Returns why the remote side must be rejected. If it is accepted, records its certificate for
 * `securityOf` and returns undefined.
 */
export function verifyRemote(secure: TLSSocket, { role, certificates }: TlsAcceptRules): string | undefined {
  // `getPeerCertificate` crashes Node.js 26 for a Brainpool key.
  const certificate = certificates === 'none' ? undefined : secure.getPeerX509Certificate();
  if (certificate === undefined) {
    if (certificates === 'required')
      return `The ${role} presented no certificate, but one is required: set certFile and keyFile.`;
  } else if (!secure.authorized) {
    const code = String(secure.authorizationError);
    return `The certificate of the ${role} is not trusted (${code}): ${FIXES[code] ?? otherAuthority(role)}.`;
  } else if (role === 'server' && !hasUse(certificate, 'server')) {
    return 'The connecting server presented a client-only certificate: it needs both serverAuth and clientAuth.';
  }
  markSecure(secure, certificate && certificateInfoOf(certificate), certificate?.raw);
  return undefined;
}

/** OpenSSL reports a missing intermediate CA and an unknown CA with the same codes. */
function otherAuthority(role: TlsAcceptRules['role']): string {
  const file = role === 'client' ? "the client's certFile (--cert-file)" : "the connecting server's tls.certFile";
  return `it must be signed by a CA in the tls.caFile of the server that it connects to; if an intermediate CA issued it, append that CA to ${file}`;
}

const FIXES: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'it has expired; renew it',
  CERT_NOT_YET_VALID: 'it is not valid yet; compare the clocks',
  UNABLE_TO_GET_ISSUER_CERT: 'tls.caFile contains its intermediate CA, but not the root; add the root certificate',
  INVALID_PURPOSE: 'it lacks the extended key usage clientAuth',
};
