/** The timeout of a connection's ping. At most one ping is pending at a time. */
export class Probe {
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** When the server was last known to be alive, on the `performance.now()` clock; 0 if never. */
  aliveAtMs = 0;

  get isUnderWay(): boolean {
    return this.#timer !== undefined;
  }

  /** @param onSilence - Called when neither `alive` nor `end` was called within the time. */
  begin(timeoutMs: number, onSilence: () => void): void {
    this.end();
    const timer = setTimeout(() => {
      // If this process was paused, the pong may be waiting in the socket. Two immediates let it be
      // read first.
      setImmediate(() =>
        setImmediate(() => {
          if (this.#timer === timer) onSilence();
        }),
      );
    }, timeoutMs);
    timer.unref();
    this.#timer = timer;
  }

  /** Records that data has arrived. */
  alive(): void {
    this.aliveAtMs = performance.now();
    this.end();
  }

  /** Cancels the timeout. */
  end(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
