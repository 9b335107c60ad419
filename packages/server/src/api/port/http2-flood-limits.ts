import type { ResolvedPortLimits } from '../../options/port-limits.ts';

const CONTROL_WINDOW_MS = 10_000;

/**
 * Rate limit for a connection's control frames (pings, settings): at most `max` in each ten-second
 * window.
 */
export class ControlWindow {
  readonly #max: number;
  #count = 0;
  #sinceMs = performance.now();

  constructor(max: number) {
    this.#max = max;
  }

  /** Counts one frame. Returns false if the limit is exceeded. */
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
 * Rate limit for the PING and SETTINGS frames of one HTTP/2 connection. gRPC clients estimate
 * bandwidth by sending a ping whenever data has arrived since their last one. So, as in gRPC's own
 * servers, one frame is exempt from the limit each time the server has sent something.
 */
export class ControlFrames {
  readonly #window: ControlWindow;
  readonly #bytesWritten: () => number;
  /**
   * Bytes of the server's acknowledgements of control frames, sent or pending. They earn no
   * exemption, or each ping would pay for the next one.
   */
  #ownBytes = 0;
  #sentAtLastFree = 0;

  /** @param bytesWritten - Returns the total bytes sent on the connection so far. */
  constructor(max: number, bytesWritten: () => number) {
    this.#window = new ControlWindow(max);
    this.#bytesWritten = bytesWritten;
  }

  /**
   * Counts one frame, whose acknowledgement takes `answerBytes`. Returns false if the limit is
   * exceeded.
   */
  admit(answerBytes: number): boolean {
    const sent = this.#bytesWritten() - this.#ownBytes;
    this.#ownBytes += answerBytes;
    if (sent <= this.#sentAtLastFree) return this.#window.admit();
    this.#sentAtLastFree = sent;
    return true;
  }
}

/**
 * A token bucket for calls that a client starts and cancels before they are answered, against the
 * HTTP/2 rapid reset attack (CVE-2023-44487).
 */
export class ResetBucket {
  readonly #burst: number;
  readonly #perSecond: number;
  #tokens: number;
  #atMs = performance.now();

  constructor({
    http2ResetBurst,
    http2ResetsPerSecond,
  }: Pick<ResolvedPortLimits, 'http2ResetBurst' | 'http2ResetsPerSecond'>) {
    this.#burst = http2ResetBurst;
    this.#perSecond = http2ResetsPerSecond;
    this.#tokens = http2ResetBurst;
  }

  /** Counts one cancelled call. Returns false if the limit is exceeded. */
  admit(): boolean {
    const nowMs = performance.now();
    const earned = ((nowMs - this.#atMs) / 1_000) * this.#perSecond;
    this.#tokens = Math.min(this.#burst, this.#tokens + earned) - 1;
    this.#atMs = nowMs;
    return this.#tokens >= 0;
  }
}
