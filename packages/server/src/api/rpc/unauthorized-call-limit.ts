import type { Permit } from '../../security/auth/permit.ts';
import type { HttpCall } from './call-memory-accounting.ts';

/** A streaming call takes about 40 KiB of heap. */
const CALLS_MAX = 1_024;

/**
 * Limits the running HTTP calls of all clients that have no grant. They can keep a call open by
 * watching the server's health, or by not finishing the request or not reading the response, and
 * one HTTP/2 connection carries a thousand. The oldest call is reset, so probes still get through.
 */
export class UngrantedCalls {
  readonly #running = new Set<HttpCall>();
  /** Calls to reset after the current I/O events, because nghttp2 may be parsing their input. */
  readonly #evicted: HttpCall[] = [];

  /** Like `add` if the policy is enforced and grants the caller nothing, and true otherwise. */
  addIfStranger(call: HttpCall, permit: Permit | undefined): boolean {
    return permit?.isEnforced !== true || permit.identity.caller.meets('any grant') || this.add(call);
  }

  /**
   * Counts the call until it closes. Returns false if it need not be served, because calls arrive
   * faster than older ones can be freed and it is reset itself.
   */
  add(call: HttpCall): boolean {
    if (this.#evicted.length >= CALLS_MAX / 4) {
      this.#evict(call);
      return false;
    }
    this.#running.add(call);
    call.on('close', () => this.#running.delete(call));
    if (this.#running.size > CALLS_MAX) this.#evict(this.#running.values().next().value!);
    return true;
  }

  #evict(call: HttpCall): void {
    this.#running.delete(call);
    if (this.#evicted.push(call) > 1) return;
    setImmediate(() => {
      for (const evicted of this.#evicted.splice(0)) evicted.destroy();
    });
  }
}
