import type { ResolvedPortLimits } from '../../options/port-limits.js';

const CONTROL_WINDOW_MS = 10_000;

/** Counts what a connection may send for nothing (pings, settings): so many in ten seconds. */
export class ControlWindow {
  readonly #max: number;
  #count = 0;
  #sinceMs = performance.now();

  constructor(max: number) {
    this.#max = max;
  }

  /** One more has come. False when it is a flood. */
  admit(): boolean {
    const nowMs = performance.now();
    if (nowMs - this.#sinceMs > CONTROL_WINDOW_MS) {
      this.#count = 0;
      this.#sinceMs = nowMs;
    }
    this.#count += 1;
    return this.#count <= this.#max;
  }
}

/**
 * Counts the PING and SETTINGS frames of one HTTP/2 connection that nothing called for. gRPC's
 * clients measure the bandwidth with a ping for the data that came since the last one, so one such
 * frame is free each time the server has sent something, as with gRPC's own servers.
 */
export class ControlFrames {
  readonly #window: ControlWindow;
  readonly #bytesWritten: () => number;
  /**
   * What the server has sent in answer to such frames, or will: that alone earns no further ones.
   */
  #ownBytes = 0;
  #sentAtLastFree = 0;

  /** `bytesWritten`: what was sent on the connection so far. */
  constructor(max: number, bytesWritten: () => number) {
    this.#window = new ControlWindow(max);
    this.#bytesWritten = bytesWritten;
  }

  /** One more has come, which is answered with so many bytes. False when it is a flood. */
  admit(answerBytes: number): boolean {
    const sent = this.#bytesWritten() - this.#ownBytes;
    this.#ownBytes += answerBytes;
    if (sent <= this.#sentAtLastFree) return this.#window.admit();
    this.#sentAtLastFree = sent;
    return true;
  }
}

/** Counts calls that are begun and given up before they are answered (CVE-2023-44487): a token bucket. */
export class ResetBucket {
  readonly #burst: number;
  readonly #perSecond: number;
  #tokens: number;
  #atMs = performance.now();

  constructor({ http2ResetBurst, http2ResetsPerSecond }: ResolvedPortLimits) {
    this.#burst = http2ResetBurst;
    this.#perSecond = http2ResetsPerSecond;
    this.#tokens = http2ResetBurst;
  }

  /** One more was given up. False when it is a flood. */
  admit(): boolean {
    const nowMs = performance.now();
    const earned = ((nowMs - this.#atMs) / 1_000) * this.#perSecond;
    this.#tokens = Math.min(this.#burst, this.#tokens + earned) - 1;
    this.#atMs = nowMs;
    return this.#tokens >= 0;
  }
}
