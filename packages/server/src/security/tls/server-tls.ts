/**
 * TLS termination for the server's port. One port serves clients and peers, with and without TLS,
 * so it cannot be a plain `tls.Server`: the port detects a ClientHello and passes the socket to
 * this directory. The code here also reloads certificates without a restart, and keeps a burst of
 * handshakes from blocking the event loop.
 */

import type { Socket } from 'node:net';
import type { Watched, WatchedFiles } from '../../base/watched-files.js';
import type { Logger } from '../../base/logger.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import { CertifiedClients } from './certified-clients.js';
import { whyPeersWouldReject } from './own-certificate.js';
import { TlsAcceptor, type TlsAcceptRules, type HandshakeResult } from './tls-acceptor.js';
import { watchTlsFiles, type TlsMaterial } from './tls-files.js';

/**
 * Within this interval, each reason for a TLS failure is logged once, up to `REASONS_MAX` reasons.
 */
const LOG_REPEAT_MS = 60_000;
const REASONS_MAX = 32;

type RemoteRole = TlsAcceptRules['role'];

/**
 * Performs the TLS handshakes of a port with the configured certificates. Peers have their own
 * acceptor, so their handshakes never queue behind those of clients.
 */
export class ServerTls {
  readonly #options: ServerOptions['tls'];
  readonly #logger: Logger;
  readonly #material: Watched<TlsMaterial>;
  readonly #acceptors: Readonly<Record<RemoteRole, TlsAcceptor>>;
  readonly #certified = new CertifiedClients(() => this.material.authorities);
  readonly #logged = new Set<string>();
  #loggedSinceMs = 0;

  /**
   * @throws {@link ServerError} `CONFIGURATION` if the certificate, key or CA file is unreadable or
   *   invalid.
   */
  constructor(server: ServerOptions, logger: Logger, files: WatchedFiles) {
    const options = server.tls;
    this.#options = options;
    this.#logger = logger;
    this.#material = watchTlsFiles(options, files, (renewed) => {
      for (const acceptor of Object.values(this.#acceptors)) acceptor.renew(renewed);
      this.#warnIfPeersWouldReject(server);
    });
    const { material } = this;
    const certificates = options.clientCertificates;
    this.#acceptors = {
      client: new TlsAcceptor(material, { role: 'client', certificates }),
      server: new TlsAcceptor(material, {
        role: 'server',
        certificates: certificates === 'required' ? 'required' : 'none',
      }),
    };
    this.#warnIfPeersWouldReject(server);
    if (material.validityError !== undefined)
      logger.error({ event: 'certificate_invalid' }, `${material.validityError}: clients and peers will reject it`);
  }

  /** The certificates and key currently in use. */
  get material(): TlsMaterial {
    return this.#material.value;
  }

  /** Whether plaintext connections from clients, or from peers, are rejected. */
  isRequiredOf(role: RemoteRole): boolean {
    return role === 'server' ? this.#options.peers === 'required' : this.#options.mode !== 'optional';
  }

  /**
   * Performs the handshake, and calls `done` exactly once. `head` is the part of the ClientHello
   * that was already read.
   */
  accept(role: RemoteRole, socket: Socket, head: Buffer, done: (result: HandshakeResult) => void): void {
    const address = socket.remoteAddress ?? '';
    this.#acceptors[role].accept(socket, head, (result) => {
      if (result.refusal !== undefined) this.#logFailure(result.refusal, address);
      if (result.secure !== undefined && role === 'client')
        this.#certified.add(result.secure, result.material.authorities);
      done(result);
    });
  }

  #warnIfPeersWouldReject(server: ServerOptions): void {
    const reason = whyPeersWouldReject(this.material, server);
    if (reason === undefined) return;
    this.#logger.error(
      { event: 'certificate_invalid' },
      `peers will reject new TLS connections with this server: ${reason}`,
    );
  }

  #logFailure(reason: string, address: string): void {
    const nowMs = performance.now();
    if (nowMs - this.#loggedSinceMs > LOG_REPEAT_MS) {
      this.#logged.clear();
      this.#loggedSinceMs = nowMs;
    }
    if (this.#logged.has(reason) || this.#logged.size >= REASONS_MAX) return;
    this.#logged.add(reason);
    this.#logger.warn({ event: 'tls_failed', reason, address }, `a TLS connection from ${address} failed: ${reason}`);
  }
}
