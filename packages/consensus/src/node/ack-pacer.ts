import type { Envelope } from '../core/core-io.ts';
import type { PeerTransport } from './ports.ts';

/**
 * Work that follows from applied writes, and is done in later turns of the event loop.
 *
 * @internal
 */
export interface Downstream {
  /** True if writes are applied faster than this work is done. */
  readonly isCongested: boolean;
  /** Calls `task` once, after a bounded amount of work. */
  wait(task: () => void): void;
}

/**
 * Delays a follower's acks while its downstream work is congested, so that writers cannot outrun
 * that work. Writes wait only if their quorum needs this follower. It still writes its log, applies
 * commits and answers heartbeats, so neither its disk nor its state appears slow.
 */
export class AckPacer {
  downstream: Downstream | undefined;
  readonly #transport: Pick<PeerTransport, 'send'>;
  /** Acks are cumulative, so only the last one is kept. */
  #held: Envelope | undefined;

  constructor(transport: Pick<PeerTransport, 'send'>) {
    this.#transport = transport;
  }

  /** Sends a message that has waited for the disk. */
  send(envelope: Envelope, isServingFollower: boolean): void {
    const { to, message } = envelope;
    const mustWait = this.#held !== undefined || this.downstream?.isCongested === true;
    if (!mustWait || !isServingFollower || message.kind !== 'ack') return this.#transport.send(to, message);
    if (this.#held === undefined) this.downstream!.wait(this.#release);
    this.#held = envelope;
  }

  /** Call it when the role ends, because the next leader may truncate the acknowledged blocks. */
  discard(): void {
    this.#held = undefined;
  }

  readonly #release = (): void => {
    const held = this.#held;
    this.#held = undefined;
    if (held !== undefined) this.#transport.send(held.to, held.message);
  };
}
