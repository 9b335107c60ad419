import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type Server, type TlsOptions, type TLSSocket } from 'node:tls';
import { factsOf, hasUse } from '../certificates/certificate-facts.js';
import { whenFirstRecord } from './first-record.js';
import { HandshakeQueue } from './handshake-queue.js';
import { markSecure } from './socket-security.js';
import type { TlsMaterial } from './tls-files.js';

/**
 * How long the hello may take, and then the wait for a turn with the handshake; in milliseconds.
 */
const HELLO_MS = 5_000;
const HANDSHAKE_MS = 15_000;

/** Who comes to a door, and whether they show a certificate. */
export interface TlsAcceptRules {
  readonly visitors: 'client' | 'server';
  readonly certificates: 'none' | 'optional' | 'required';
}

/** What became of a connection. */
export type Handshaken =
  | {
      readonly secure: TLSSocket;
      /** The files by which its certificate was judged. */
      readonly material: TlsMaterial;
      /** Why it may not stay. It is open only to be told so. */
      readonly refusal: string | undefined;
    }
  | { readonly secure: undefined; readonly refusal: string };

interface Handshake {
  material: TlsMaterial;
  timer: NodeJS.Timeout;
  readonly done: (result: Handshaken) => void;
}

/**
 * The TLS of a port that speaks other things too: takes connections that have begun with a TLS
 * hello, and gives back what is within.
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
    // It never listens: connections are handed to it.
    this.#server = createServer(optionsOf(material, rules));
    this.#server.on('secureConnection', (secure: TLSSocket) => this.#onSecure(secure));
    this.#server.on('tlsClientError', (error: Error & { reason?: string }, secure: TLSSocket) => {
      const socket = this.#socketBelow(secure);
      // Node.js leaves it open.
      secure.destroy();
      if (socket !== undefined) this.#fail(socket, error.reason ?? ENDED);
    });
  }

  /** Connections from now on get these; those that stand are left alone. */
  renew(material: TlsMaterial): void {
    this.#server.setSecureContext(optionsOf(material, this.#rules));
    this.#material = material;
  }

  /** Calls `done` once. `head` is what was read of the hello; the socket is paused. */
  accept(socket: Socket, head: Buffer, done: (result: Handshaken) => void): void {
    // node:http makes sockets that stay when the other side has gone.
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
    // A damaged record is an error that Node.js tells, and after which it leaves the socket open.
    secure.on('error', () => secure.destroy());
    secure.disableRenegotiation();
    const socket = this.#socketBelow(secure);
    const handshake = socket && this.#take(socket);
    if (handshake === undefined) secure.destroy();
    else handshake.done({ secure, material: handshake.material, refusal: judge(secure, this.#rules) });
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
   * Node.js has no public way to ask. Its own fields answer also for a socket that has failed, and
   * for a connection in memory; should they ever go, the addresses tell.
   */
  #socketBelow(secure: TLSSocket): Socket | undefined {
    const { _parent, _handle } = secure as { _parent?: Socket; _handle?: { _parentWrap?: { stream?: Socket } } };
    const isBelow = (socket: Socket): boolean => ENDS.every((end) => socket[end] === secure[end]);
    return _handle?._parentWrap?.stream ?? _parent ?? [...this.#handshakes.keys()].find(isBelow);
  }
}

const ENDS = ['remotePort', 'remoteAddress', 'localAddress'] as const;
const ENDED = 'the connection ended in the handshake; the other side may not trust this certificate';

/** One place makes them: what is left out at a renewal falls back to the defaults of Node.js. */
function optionsOf({ pems }: TlsMaterial, { visitors, certificates }: TlsAcceptRules): TlsOptions {
  return {
    ...pems,
    // The key that binds a server's proof to its connection is unique to it in TLS 1.3.
    minVersion: visitors === 'server' ? 'TLSv1.3' : 'TLSv1.2',
    requestCert: certificates !== 'none',
    // `judge` decides, and nobody else.
    rejectUnauthorized: false,
    ALPNProtocols: ['zkl', 'h2', 'http/1.1'],
    // On Node.js 20 and 22 a client without a certificate counts as authorized when it comes back
    // with a ticket.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}

/** Why the other side may not stay. If it may, notes what is known of it for `securityOf`. */
function judge(secure: TLSSocket, { visitors, certificates }: TlsAcceptRules): string | undefined {
  const certificate = certificates === 'none' ? undefined : secure.getPeerX509Certificate();
  if (certificate === undefined) {
    if (certificates === 'required')
      return `The ${visitors} shows no certificate, and needs one: give certFile and keyFile.`;
  } else if (!secure.authorized) {
    const code = String(secure.authorizationError);
    return `The certificate of the ${visitors} is not trusted (${code}): ${CURES[code] ?? OTHER_AUTHORITY}.`;
  } else if (visitors === 'server' && !hasUse(certificate, 'server')) {
    return 'The certificate of the server that dials is one of a client: it needs both uses.';
  }
  markSecure(secure, certificate && factsOf(certificate));
  return undefined;
}

const OTHER_AUTHORITY = "it must come from an authority in the dialled server's tls.caFile";
const CURES: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: 'it has expired; renew it',
  CERT_NOT_YET_VALID: 'it is not valid yet; compare the clocks',
  INVALID_PURPOSE: 'it lacks the use "client" (clientAuth)',
};
