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
import { whyUnfitForPeers } from './own-certificate.js';
import { TlsAcceptor, type TlsAcceptRules, type Handshaken } from './tls-acceptor.js';
import { watchTlsFiles, type TlsMaterial } from './tls-files.js';

/**
 * Within this interval, each reason for a TLS failure is logged once, up to `REASONS_MAX` reasons.
 */
const TELL_AGAIN_MS = 60_000;
const REASONS_MAX = 32;

type Visitors = TlsAcceptRules['visitors'];

/**
 * Performs the TLS handshakes of a port with the configured certificates. Peers have their own
 * acceptor, so their handshakes never queue behind those of clients.
 */
export class ServerTls {
  readonly #options: ServerOptions['tls'];
  readonly #logger: Logger;
  readonly #material: Watched<TlsMaterial>;
  readonly #doors: Readonly<Record<Visitors, TlsAcceptor>>;
  readonly #certified = new CertifiedClients(() => this.material.authorities);
  readonly #told = new Set<string>();
  #toldSinceMs = 0;

  /**
   * @throws {@link ServerError} `CONFIGURATION` if the certificate, key or CA file is unreadable or
   *   invalid.
   */
  constructor(server: ServerOptions, logger: Logger, files: WatchedFiles) {
    const options = server.tls;
    this.#options = options;
    this.#logger = logger;
    this.#material = watchTlsFiles(options, files, (renewed) => {
      for (const door of Object.values(this.#doors)) door.renew(renewed);
      this.#warnIfUnfit(server);
    });
    const { material } = this;
    const certificates = options.clientCertificates;
    this.#doors = {
      client: new TlsAcceptor(material, { visitors: 'client', certificates }),
      server: new TlsAcceptor(material, {
        visitors: 'server',
        certificates: certificates === 'required' ? 'required' : 'none',
      }),
    };
    this.#warnIfUnfit(server);
    if (material.untimely !== undefined)
      logger.error({ event: 'certificate_invalid' }, `${material.untimely}: clients and peers will reject it`);
  }

  /** The certificates and key currently in use. */
  get material(): TlsMaterial {
    return this.#material.value;
  }

  /** Whether plaintext connections from clients, or from peers, are rejected. */
  isRequiredOf(visitors: Visitors): boolean {
    return visitors === 'server' ? this.#options.peers === 'required' : this.#options.mode !== 'optional';
  }

  /**
   * Performs the handshake, and calls `done` exactly once. `head` is the part of the ClientHello
   * that was already read.
   */
  accept(visitors: Visitors, socket: Socket, head: Buffer, done: (result: Handshaken) => void): void {
    const address = socket.remoteAddress ?? '';
    this.#doors[visitors].accept(socket, head, (result) => {
      if (result.refusal !== undefined) this.#tell(result.refusal, address);
      if (result.secure !== undefined && visitors === 'client')
        this.#certified.add(result.secure, result.material.authorities);
      done(result);
    });
  }

  #warnIfUnfit(server: ServerOptions): void {
    const reason = whyUnfitForPeers(this.material, server);
    if (reason === undefined) return;
    this.#logger.error(
      { event: 'certificate_invalid' },
      `peers will reject new TLS connections with this server: ${reason}`,
    );
  }

  #tell(reason: string, address: string): void {
    const nowMs = performance.now();
    if (nowMs - this.#toldSinceMs > TELL_AGAIN_MS) {
      this.#told.clear();
      this.#toldSinceMs = nowMs;
    }
    if (this.#told.has(reason) || this.#told.size >= REASONS_MAX) return;
    this.#told.add(reason);
    this.#logger.warn({ event: 'tls_failed', reason, address }, `a TLS connection from ${address} failed: ${reason}`);
  }
}
