import type { Propose } from '../session/session-endings.js';
import type { DeliveryQueue } from '../watch/delivery-queue.js';

/**
 * Delays client writes while they produce watch events faster than this server can send them.
 * Otherwise clients that read at full speed would lag more and more, until their watches are reset.
 *
 * A write waits only for the clients that are in the delivery queue when it arrives, each of which
 * takes one send. A client that does not read is not in that queue, and delays no write.
 */
export class WritePacer {
  readonly #delivery: DeliveryQueue;
  readonly #propose: Propose;
  readonly #isLeading: () => boolean;
  /** The limits on requests in flight and on forwarded writes also limit this list. */
  #held: Parameters<Propose>[] = [];

  constructor(delivery: DeliveryQueue, propose: Propose, isLeading: () => boolean) {
    this.#delivery = delivery;
    this.#propose = propose;
    this.#isLeading = isLeading;
  }

  readonly propose: Propose = (operation, done) => {
    if (this.#held.length === 0) {
      if (!this.#delivery.isCongested || !this.#isLeading()) return this.#propose(operation, done);
      this.#delivery.wait(this.flush);
    }
    return void this.#held.push([operation, done]);
  };

  /** Passes on the held writes. Call it when leadership ends, so that no later epoch gets them. */
  readonly flush = (): void => {
    const held = this.#held;
    this.#held = [];
    for (const [operation, done] of held) this.#propose(operation, done);
  };
}
