import { isZklError } from '../base/api/zkl-error.ts';
import { StateFeed } from './session/state-feed.ts';
import type { ClientState } from './api/client.ts';
import { backgroundTimeout, ProcessHold } from '../base/runtime/keep-process-alive.ts';
import type { Diagnostics } from '../engine/shared/background-diagnostics.ts';

/** The delay between a successful poll and the next, in milliseconds. */
const ASK_EVERY_MS = 2_000;
/**
 * The state becomes `suspended` if a poll takes this long, in milliseconds. Most elections are
 * faster.
 */
const LATE_MS = 1_000;
/** A poll on a younger stream is being retried, so a transfer is not why it is late. */
const STREAM_AGE_MS = 500;
/** The delay between a failed poll and the next, in milliseconds. */
const RETRY_MS = 250;

/**
 * Implements `client.state` by polling the cluster, starting when the application first asks for
 * the state. An open connection would prove less: the servers may have lost their quorum, and a
 * connection that died silently looks open for hours.
 */
export class StatePoller {
  readonly #ask: () => Promise<unknown>;
  readonly #isLed: () => boolean;
  readonly #isTransferring: (ageMs: number) => boolean;
  readonly #feed: StateFeed<ClientState>;
  /** Keeps the process alive for a listener that waits for the result of the first poll. */
  readonly #hold = new ProcessHold();
  #isAsking = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  /**
   * @param ask - Resolves once a majority has responded, and rejects on timeout.
   * @param isLed - Whether earlier calls have found a leader that is believed to be healthy.
   * @param isTransferring - Whether the poll's stream is this old, and waits behind a transfer.
   */
  constructor(
    ask: () => Promise<unknown>,
    isLed: () => boolean,
    isTransferring: (ageMs: number) => boolean,
    diagnostics: Diagnostics,
  ) {
    this.#feed = new StateFeed<ClientState>('connecting', diagnostics);
    this.#ask = ask;
    this.#isLed = isLed;
    this.#isTransferring = isTransferring;
  }

  get state(): ClientState {
    this.#begin();
    this.#believeCalls();
    return this.#feed.state;
  }

  get states(): AsyncIterable<ClientState> {
    this.#begin();
    this.#believeCalls();
    this.#holdIfConnecting();
    return this.#feed;
  }

  subscribe(callback: (state: ClientState) => void): () => void {
    this.#begin();
    this.#holdIfConnecting();
    return this.#feed.subscribe(callback);
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#hold.set(false);
    this.#feed.end('closed');
  }

  #holdIfConnecting(): void {
    if (this.#feed.state === 'connecting') this.#hold.set(true);
  }

  #begin(): void {
    if (this.#isAsking || this.#feed.state === 'closed') return;
    this.#isAsking = true;
    void this.#look();
  }

  /** Until the first poll returns, a leader found by earlier calls counts as `connected`. */
  #believeCalls(): void {
    if (this.#feed.state === 'connecting' && this.#isLed()) this.#feed.set('connected');
  }

  async #look(): Promise<void> {
    // A server without a leader closes its streams, so a transfer cannot hide an outage for long.
    let isBehindTransfer = false;
    const onLate = (): void => {
      isBehindTransfer = this.#isTransferring(STREAM_AGE_MS);
      late = backgroundTimeout(onLate, LATE_MS);
      this.#feed.set(isBehindTransfer ? 'connected' : 'suspended');
    };
    let late = backgroundTimeout(onLate, LATE_MS);
    const state = await this.#ask().then(() => 'connected' as const, stateOf);
    clearTimeout(late);
    this.#hold.set(false);
    // The client was closed during the poll.
    if (this.#feed.state === 'closed') return;
    if (state !== undefined && !isBehindTransfer) this.#feed.set(state);
    this.#timer = backgroundTimeout(() => void this.#look(), state === 'connected' ? ASK_EVERY_MS : RETRY_MS);
  }
}

/** The state that a failed poll implies; undefined if the error says nothing about the cluster. */
function stateOf(error: unknown): 'connected' | 'suspended' | undefined {
  if (!isZklError(error) || error.code === 'CLIENT_OVERLOADED') return undefined;
  // A non-retryable error, such as NO_AUTH, still shows that the cluster responds.
  return error.retryable || error.code === 'PROTOCOL' ? 'suspended' : 'connected';
}
