/** How often it is looked whether all requests are over. */
const POLL_MS = 2;

/** Bounds on what is under way on one server. */
export interface AdmissionLimits {
  readonly requestsInFlightMax: number;
  readonly requestBytesInFlightMax: number;
}

/** Counts the requests under way and their bytes, and lets no more in than the limits allow: whoever is refused hears THROTTLED. */
export class Admission {
  readonly #limits: AdmissionLimits;
  #requests = 0;
  #bytes = 0;

  constructor(limits: AdmissionLimits) {
    this.#limits = limits;
  }

  get requests(): number {
    return this.#requests;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Resolves when nothing is under way, or after so long. */
  async whenEmpty(timeoutMs: number): Promise<void> {
    const untilMs = performance.now() + timeoutMs;
    while (this.#requests > 0 && performance.now() < untilMs) await pause();
  }

  /** True when the request may go on: `leave` must be called with the same number of bytes, once, when it is over. */
  tryEnter(bytes: number): boolean {
    if (this.#requests >= this.#limits.requestsInFlightMax) return false;
    if (this.#bytes + bytes > this.#limits.requestBytesInFlightMax) return false;
    this.#requests += 1;
    this.#bytes += bytes;
    return true;
  }

  leave(bytes: number): void {
    this.#requests -= 1;
    this.#bytes -= bytes;
  }
}

/** By the timer of the process, which simulations replace; that of node:timers/promises they do not. */
function pause(): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, POLL_MS);
  });
}
