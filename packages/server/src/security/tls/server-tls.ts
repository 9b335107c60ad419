/**
 * TLS termination for the server's port. One port serves clients and peers, with and without TLS,
 * so it cannot be a plain `tls.Server`: the port detects a ClientHello and passes the socket to
 * this directory. The code here also reloads certificates without a restart, and keeps a burst of
 * handshakes from blocking the event loop.
 */

import type { Socket } from 'node:net';
import type { Watched, WatchedFiles } from '../../base/files/watched-files.ts';
import type { Logger } from '../../base/logging/logger.ts';
import { ServerError } from '../../base/errors/server-error.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import { firstExpiryMs } from '../certificates/certificate-chain.ts';
import { CertifiedClients } from './client-certificate-expiry.ts';
import { findTlsProblems } from './find-tls-problems.ts';
import { securityOf } from './socket-security.ts';
import { TlsAcceptor, type TlsAcceptRules, type HandshakeResult } from './tls-acceptor.ts';
import { authorityExpiryMs, tlsFiles, type TlsMaterial } from './tls-files.ts';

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
  readonly #options: ServerOptions;
  readonly #logger: Logger;
  readonly #material: Watched<TlsMaterial>;
  readonly #acceptors: Readonly<Record<RemoteRole, TlsAcceptor>>;
  readonly #certified = new CertifiedClients(() => this.material.authorities);
  /** The names of the CAs in `tls.caFile` that have issued the certificate of a client. */
  readonly #clientIssuers = new Set<string>();
  readonly #logged = new Set<string>();
  #loggedSinceMs = 0;
  /** Whether peers will refuse the certificate that is in use. */
  isRefusedByPeers = false;

  /**
   * @throws {@link ServerError} `CONFIGURATION` if the certificate, key or CA file is unreadable or
   *   invalid.
   */
  constructor(server: ServerOptions, logger: Logger, files: WatchedFiles) {
    const options = server.tls;
    this.#options = server;
    this.#logger = logger;
    const group = tlsFiles(options);
    this.#material = files.watch({
      ...group,
      parseAsync: async (texts) => {
        const renewed = group.parse(texts);
        await this.#check(renewed, this.material);
        return renewed;
      },
      onChange: (renewed) => {
        for (const acceptor of Object.values(this.#acceptors)) acceptor.renew(renewed);
      },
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
  }

  /** The certificates and key currently in use. */
  get material(): TlsMaterial {
    return this.#material.value;
  }

  /**
   * When the first certificate in the server's chain expires, and when the first CA in `tls.caFile`
   * that is in use does, in ms since 1970.
   */
  get expiry(): { readonly expiresAtMs: number; readonly authorityExpiresAtMs: number | undefined } {
    return {
      expiresAtMs: firstExpiryMs(this.material.chain),
      authorityExpiresAtMs: authorityExpiryMs(this.material, this.#clientIssuers),
    };
  }

  /**
   * Tests the files that the constructor has loaded, and logs their problems.
   *
   * @throws {@link ServerError} `CONFIGURATION` if the server cannot join a cluster with them.
   */
  checkAtStart(): Promise<void> {
    return this.#check(this.material);
  }

  /** Whether plaintext connections from clients, or from peers, are rejected. */
  isRequiredOf(role: RemoteRole): boolean {
    return role === 'server' ? this.#options.tls.peers === 'required' : this.#options.tls.mode !== 'optional';
  }

  /**
   * Performs the handshake, and calls `done` once unless it is cancelled. `head` is the part of the
   * ClientHello that was already read.
   */
  accept(role: RemoteRole, socket: Socket, head: Buffer, done: (result: HandshakeResult) => void): void {
    const address = socket.remoteAddress ?? '';
    this.#acceptors[role].accept(socket, head, (result) => {
      if (result.refusal !== undefined) this.#logFailure(result.refusal, address);
      if (result.secure !== undefined && role === 'client') {
        this.#certified.add(result.secure, result.material.authorities);
        this.#noteIssuer(securityOf(result.secure).certificate?.issuer);
      }
      done(result);
    });
  }

  /** Forgets the handshake on a socket that this server closes, so that no failure is reported. */
  cancel(socket: Socket): void {
    for (const acceptor of Object.values(this.#acceptors)) acceptor.cancel(socket);
  }

  async #check(material: TlsMaterial, before?: TlsMaterial): Promise<void> {
    const problems = await findTlsProblems(material, this.#options, before);
    const refused = problems.find(({ isRefused }) => isRefused);
    if (refused !== undefined) throw new ServerError('CONFIGURATION', refused.message);
    this.isRefusedByPeers = problems.some(({ isRefusedByPeers }) => isRefusedByPeers);
    for (const { message } of problems) this.#logger.error({ event: 'certificate_invalid' }, message);
  }

  #noteIssuer(issuer: string | undefined): void {
    if (issuer === undefined || this.#clientIssuers.has(issuer)) return;
    if (this.material.trusted.some(({ subject }) => subject === issuer)) this.#clientIssuers.add(issuer);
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
