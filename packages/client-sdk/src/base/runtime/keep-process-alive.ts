/**
 * A client's sockets and housekeeping timers never keep the process alive, so a server that does
 * not respond cannot either. What the application waits for does: a call by the timer of its
 * deadline, and a watch, a session or a running function by a {@link ProcessHold}.
 */

type Timer = ReturnType<typeof setTimeout>;

/** Like `setTimeout`, but lets the process exit. */
export function backgroundTimeout(callback: () => void, delayMs: number): Timer {
  const timer = setTimeout(callback, delayMs);
  // Browser timers have no `unref`.
  (timer as { unref?: () => void }).unref?.();
  return timer;
}

/** Keeps the process alive while it is set. */
export class ProcessHold {
  #timer: Timer | undefined;

  set(isHeld: boolean): void {
    if (isHeld) this.#timer ??= setInterval(() => undefined, 60_000);
    else {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
  }
}
