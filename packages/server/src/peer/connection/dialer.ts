import type { ServerId } from '@zkl/consensus';
import type { Logger } from '../../base/logging/logger.ts';
import { formatAddress } from '../../options/parse-member-addresses.ts';
import { dialPeer, type Dialled, type PeerAddress } from './dial.ts';
import type { LocalIdentity } from './handshake.ts';
import { isMisconfiguration, isRoutine, peerErrorOf, type PeerError } from '../peer-error.ts';
import type { ResolvedPeerLimits } from '../peer-limits.ts';

/**
 * The delay before the first reconnect attempt. It is short because a restarting peer often reopens
 * its port almost immediately.
 */
const FIRST_REDIAL_MS = 5;
/** The reconnect backoff is reset only after a connection has lasted this long. */
const STABLE_MS = 1_000;

interface DialerOptions {
  readonly peer: ServerId;
  /** The peer's current addresses, best first. Called before each attempt. */
  readonly addresses: () => readonly PeerAddress[];
  readonly local: LocalIdentity;
  readonly limits: ResolvedPeerLimits;
  readonly logger: Logger;
  /**
   * Receives each established connection. The receiver owns it, and must call `lost` when it
   * closes.
   */
  readonly onLink: (link: Dialled, address: PeerAddress) => void;
}

/**
 * Maintains the outgoing connection to one peer, and reconnects with exponential backoff and jitter
 * when it is lost. At most one attempt is in progress at a time, and none while connected. If the
 * peer has several addresses, they are tried in turn.
 */
export class Dialer {
  readonly #options: DialerOptions;
  /**
   * The error of the last failed attempt or lost connection. Undefined while connected, and before
   * the first failure.
   */
  lastError: PeerError | undefined;
  readonly #stopping = new AbortController();
  #state: 'idle' | 'waiting' | 'dialling' | 'linked' | 'stopped' = 'idle';
  #timer: NodeJS.Timeout | undefined;
  #failures = 0;
  #linkedAtMs = 0;
  #dialledAtMs = 0;
  #quietUntilMs = 0;
  /** The addresses that have failed since all were last tried. */
  readonly #failed = new Set<string>();
  /** The last error code that was logged for each address. */
  readonly #logged = new Map<string, string>();
  #dial: Promise<void> = Promise.resolve();

  constructor(options: DialerOptions) {
    this.#options = options;
  }

  /** @param quietMs - For how long failures that may end by themselves are not worth a warning. */
  start(quietMs: number): void {
    if (this.#state !== 'idle') return;
    this.#quietUntilMs = performance.now() + quietMs;
    this.#dialNow();
  }

  /**
   * Skips the remaining backoff and dials now. Called when the peer is known to be running, because
   * it has connected to this server.
   */
  hint(): void {
    if (this.#state !== 'waiting') return;
    clearTimeout(this.#timer);
    this.#dialNow();
  }

  /** Reports that the connection passed to `onLink` has closed, and schedules a reconnect. */
  lost(error: PeerError): void {
    if (this.#state !== 'linked') return;
    this.lastError = error;
    if (performance.now() - this.#linkedAtMs >= STABLE_MS) this.#failures = 0;
    this.#dialLater();
  }

  /** Stops reconnecting. Resolves once any attempt in progress has been cancelled. */
  async stop(): Promise<void> {
    this.#state = 'stopped';
    clearTimeout(this.#timer);
    this.#stopping.abort();
    await this.#dial;
  }

  #dialLater(waitedMs = 0): void {
    const { redialMinMs, redialMaxMs } = this.#options.limits;
    const growing = Math.min(redialMaxMs, redialMinMs * 2 ** Math.min(30, this.#failures - 1));
    const delayMs = this.#failures === 0 ? FIRST_REDIAL_MS : Math.max(0, growing - waitedMs);
    this.#failures += 1;
    this.#state = 'waiting';
    this.#timer = setTimeout(() => this.#dialNow(), delayMs * (0.5 + Math.random() / 2));
  }

  #dialNow(): void {
    const addresses = this.#options.addresses();
    if (addresses.every((at) => this.#failed.has(formatAddress(at)))) this.#failed.clear();
    const address = addresses.find((at) => !this.#failed.has(formatAddress(at)));
    if (address === undefined) return this.#dialLater();
    this.#state = 'dialling';
    this.#dialledAtMs = performance.now();
    this.#dial = this.#dialOnce(address);
  }

  async #dialOnce(address: PeerAddress): Promise<void> {
    let link: Dialled;
    try {
      const { peer, local, limits } = this.#options;
      link = await dialPeer(peer, address, { kind: 'messages' }, local, limits, this.#stopping.signal);
    } catch (error) {
      this.#onFailed(peerErrorOf(error, 'CONNECT_FAILED'), address);
      return;
    }
    // Outside the `try`, so that an exception in `onLink` is not mistaken for a failed dial.
    this.#onDialled(link, address);
  }

  #onDialled(link: Dialled, address: PeerAddress): void {
    if (this.#state === 'stopped') {
      link.frames.close(
        peerErrorOf(new Error('the peer transport stopped while the connection was being established'), 'LINK_CLOSED'),
      );
      return;
    }
    this.#state = 'linked';
    this.#linkedAtMs = performance.now();
    this.#logged.clear();
    this.lastError = undefined;
    this.#options.onLink(link, address);
  }

  #onFailed(error: PeerError, address: PeerAddress): void {
    if (this.#state === 'stopped') return;
    this.lastError = error;
    this.#failed.add(formatAddress(address));
    this.#log(error, `${address.host}:${address.port}`);
    // If the peer has a DNS name, the time spent on the failed attempt counts towards the backoff,
    // because the name may already resolve to a new address.
    this.#dialLater(address.lookup === undefined ? 0 : performance.now() - this.#dialledAtMs);
  }

  /** Logs a failed dial. A repeat of the previous error code is logged at debug level only. */
  #log(error: PeerError, address: string): void {
    const fields = { event: 'peer_dial_failed', peer: this.#options.peer, address, code: error.code };
    if (performance.now() < this.#quietUntilMs && !isMisconfiguration(error.code))
      return this.#options.logger.debug(fields, error.message);
    if (this.#logged.get(address) === error.code) this.#options.logger.debug(fields, error.message);
    else if (isMisconfiguration(error.code)) this.#options.logger.error(fields, error.message);
    else if (isRoutine(error.code)) this.#options.logger.info(fields, error.message);
    else this.#options.logger.warn(fields, error.message);
    this.#logged.set(address, error.code);
  }
}
