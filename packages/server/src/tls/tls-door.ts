import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type Server, type TlsOptions, type TLSSocket } from 'node:tls';
import { factsOf } from './certificate-facts.js';
import { markSecure } from './socket-security.js';
import type { TlsMaterial } from './tls-files.js';

/** Whether clients show a certificate: see the option `tls.clientCertificates`. */
export type ClientCertificates = 'none' | 'optional' | 'required';

/**
 * Handshakes under way, at most; more connections wait unread. A handshake costs some milliseconds
 * of processor time, and after a change of leader all clients come at once.
 */
const HANDSHAKES_MAX = 128;
/**
 * How long a handshake may take, in milliseconds; and how long one may be silent while others wait.
 */
const HANDSHAKE_MS = 30_000;
const SILENCE_MS = 2_000;
const LOOK_MS = 500;

interface Handshake {
  readonly socket: Socket;
  bytesRead: number;
  heardAtMs: number;
  /** Why it ended, if that is known. */
  reason: string;
}

/** Whom a door tells what became of a connection. */
export interface TlsDoorEvents {
  /** The handshake is done. @param raw - The connection below. */
  onSecure(secure: TLSSocket, raw: Socket): void;
  /** There was none, and the connection is closed. */
  onFailed(reason: string): void;
}

/**
 * The TLS of a port that speaks other things too: takes connections that have begun with a TLS
 * hello, and gives back what is within.
 */
export class TlsDoor {
  readonly #certificates: ClientCertificates;
  readonly #events: TlsDoorEvents;
  readonly #server: Server;
  /** By `keyOf`: an encrypted socket does not tell which one it is on. */
  readonly #underWay = new Map<string, Handshake>();
  readonly #waiting = new Set<{ readonly socket: Socket; readonly head: Buffer }>();
  #timer: NodeJS.Timeout | undefined;

  constructor(material: TlsMaterial, certificates: ClientCertificates, events: TlsDoorEvents) {
    this.#certificates = certificates;
    this.#events = events;
    // It never listens: connections are handed to it.
    this.#server = createServer(optionsOf(material, certificates));
    this.#server.on('secureConnection', (secure: TLSSocket) => this.#onSecure(secure));
    this.#server.on('tlsClientError', (error: Error, secure: TLSSocket) => {
      this.#end(secure, error.message);
    });
  }

  /** Connections from now on get these; those that stand are left alone. */
  renew(material: TlsMaterial): void {
    this.#server.setSecureContext(optionsOf(material, this.#certificates));
  }

  /** @param head - What was read of it. The socket is paused. */
  accept(socket: Socket, head: Buffer): void {
    const waiting = { socket, head };
    // A socket that is closed does not tell it any more.
    const key = keyOf(socket);
    this.#waiting.add(waiting);
    socket.once('close', () => {
      this.#waiting.delete(waiting);
      this.#onClosed(key, socket);
    });
    this.#next();
  }

  #next(): void {
    for (const waiting of this.#waiting) {
      if (this.#underWay.size >= HANDSHAKES_MAX) break;
      this.#waiting.delete(waiting);
      this.#begin(waiting.socket, waiting.head);
    }
    if (this.#waiting.size > 0) this.#timer ??= setInterval(() => this.#endSilent(), LOOK_MS).unref();
    else {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
  }

  #begin(socket: Socket, head: Buffer): void {
    const heardAtMs = performance.now();
    const reason = 'the connection ended';
    this.#underWay.set(keyOf(socket), { socket, bytesRead: socket.bytesRead, heardAtMs, reason });
    socket.unshift(head);
    this.#server.emit('connection', socket);
  }

  /**
   * Whoever says nothing gives way. The oldest would be the wrong one to end: it may be about to be
   * done.
   */
  #endSilent(): void {
    const nowMs = performance.now();
    for (const handshake of this.#underWay.values()) {
      const { socket, bytesRead, heardAtMs } = handshake;
      if (socket.bytesRead !== bytesRead) {
        handshake.bytesRead = socket.bytesRead;
        handshake.heardAtMs = nowMs;
      } else if (nowMs - heardAtMs > SILENCE_MS) socket.destroy();
    }
  }

  #onSecure(secure: TLSSocket): void {
    const key = keyOf(secure);
    const handshake = this.#underWay.get(key);
    if (handshake === undefined) return void secure.destroy();
    const refusal = refusalOf(secure, this.#certificates);
    if (refusal !== undefined) return this.#end(secure, refusal);
    this.#underWay.delete(key);
    const certificate = secure.authorized ? secure.getPeerX509Certificate() : undefined;
    markSecure(secure, certificate && factsOf(certificate));
    this.#events.onSecure(secure, handshake.socket);
    return this.#next();
  }

  /** Node.js leaves a socket open whose handshake has failed. */
  #end(secure: TLSSocket, reason: string): void {
    const handshake = this.#underWay.get(keyOf(secure));
    if (handshake !== undefined) handshake.reason = reason;
    secure.destroy();
    handshake?.socket.destroy();
  }

  #onClosed(key: string, socket: Socket): void {
    const handshake = this.#underWay.get(key);
    if (handshake?.socket !== socket) return;
    this.#underWay.delete(key);
    this.#events.onFailed(handshake.reason);
    this.#next();
  }
}

/** One place makes them: what is left out at a renewal falls back to the defaults of Node.js. */
function optionsOf({ cert, key, ca }: TlsMaterial, certificates: ClientCertificates): TlsOptions {
  return {
    cert,
    key,
    ...(ca && { ca }),
    requestCert: certificates !== 'none',
    // `refusalOf` decides, and nobody else.
    rejectUnauthorized: false,
    ALPNProtocols: ['h2', 'http/1.1'],
    handshakeTimeout: HANDSHAKE_MS,
    // On Node.js 20 and 22 a client without a certificate counts as authorized when it comes back
    // with a ticket.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}

/** Why this client may not stay; undefined when it may. */
function refusalOf(secure: TLSSocket, certificates: ClientCertificates): string | undefined {
  if (certificates === 'none') return undefined;
  if (secure.getPeerX509Certificate() === undefined) {
    return certificates === 'required' ? 'the client shows no certificate' : undefined;
  }
  if (secure.authorized) return undefined;
  return `the certificate of the client is not trusted: ${String(secure.authorizationError)}`;
}

function keyOf({ localAddress = '', remoteAddress = '', remotePort = 0 }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}
