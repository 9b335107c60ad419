import type { Socket } from 'node:net';
import type { Watched, WatchedFiles } from '../../base/watched-files.js';
import type { Logger } from '../../base/logger.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import { CertifiedClients } from './certified-clients.js';
import { whyUnfitForPeers } from './own-certificate.js';
import { TlsAcceptor, type TlsAcceptRules, type Handshaken } from './tls-acceptor.js';
import { watchTlsFiles, type TlsMaterial } from './tls-files.js';

/** In this time each reason of a failure is logged once, and so many reasons at most. */
const TELL_AGAIN_MS = 60_000;
const REASONS_MAX = 32;

type Visitors = TlsAcceptRules['visitors'];

/**
 * The TLS of a server's port, with the certificates of its files. Other servers have a door of
 * their own, so they never wait behind clients.
 */
export class ServerTls {
  readonly #options: ServerOptions['tls'];
  readonly #logger: Logger;
  readonly #material: Watched<TlsMaterial>;
  readonly #doors: Readonly<Record<Visitors, TlsAcceptor>>;
  readonly #certified = new CertifiedClients(() => this.material.authorities);
  readonly #told = new Set<string>();
  #toldSinceMs = 0;

  /** @throws {@link ServerError} `CONFIGURATION` when the files cannot be used. */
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
      logger.error({ event: 'certificate_invalid' }, `${material.untimely}: nobody will trust it`);
  }

  /** What is in force. */
  get material(): TlsMaterial {
    return this.#material.value;
  }

  /** Whether clear text of these is refused. */
  isRequiredOf(visitors: Visitors): boolean {
    return visitors === 'server' ? this.#options.peers === 'required' : this.#options.mode !== 'optional';
  }

  /** Makes the handshake, and calls `done` once. `head` is what was read of the hello. */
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
      `other servers will refuse new TLS links with this one: ${reason}`,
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
