import type { TLSSocket } from 'node:tls';
import { securityOf } from './socket-security.ts';

const SWEEP_MS = 1_000;

/**
 * After a CA is removed, the disconnects are spread over at most this many sweeps, because each
 * client reconnects with a costly handshake.
 */
const SWEEPS_MAX = 40;
const PER_SWEEP_MIN = 16;

type Authorities = ReadonlySet<string>;

/**
 * Tracks the connections of clients that presented a certificate. Closes a connection when its
 * certificate expires, or when any CA that was trusted during its handshake is removed. The client
 * then reconnects and OpenSSL verifies it again, so this class needs no chain validation of its
 * own.
 */
export class CertifiedClients {
  readonly #trusted: () => Authorities;
  readonly #clients = new Map<TLSSocket, { readonly expiresAtMs: number; readonly authorities: Authorities }>();
  #timer: NodeJS.Timeout | undefined;
  #perSweep = PER_SWEEP_MIN;

  /** @param trusted - Returns the fingerprints of the currently trusted CAs. */
  constructor(trusted: () => Authorities) {
    this.#trusted = trusted;
  }

  add(secure: TLSSocket, authorities: Authorities): void {
    const { certificate } = securityOf(secure);
    if (certificate === undefined) return;
    this.#clients.set(secure, { expiresAtMs: certificate.expiresAtMs, authorities });
    this.#timer ??= setInterval(() => this.#sweep(), SWEEP_MS).unref();
    secure.once('close', () => {
      this.#clients.delete(secure);
      if (this.#clients.size > 0) return;
      clearInterval(this.#timer);
      this.#timer = undefined;
    });
  }

  #sweep(): void {
    const nowMs = Date.now();
    const trusted = this.#trusted();
    const isTrusted = (authorities: Authorities): boolean => authorities.isSubsetOf(trusted);
    const stillTrusted = new Map<Authorities, boolean>();
    const toReverify: TLSSocket[] = [];
    for (const [secure, { expiresAtMs, authorities }] of this.#clients) {
      if (expiresAtMs < nowMs) secure.destroy();
      else if (!stillTrusted.getOrInsertComputed(authorities, isTrusted)) toReverify.push(secure);
    }
    // Keep the disconnect rate computed for the initial backlog, so that it does not slow down as
    // the backlog shrinks.
    const needed = Math.ceil(toReverify.length / SWEEPS_MAX);
    this.#perSweep = needed === 0 ? PER_SWEEP_MIN : Math.max(this.#perSweep, needed);
    for (const secure of toReverify.slice(0, this.#perSweep)) secure.destroy();
  }
}
