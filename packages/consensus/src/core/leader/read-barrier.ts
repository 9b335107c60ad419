import type { ServerId } from '../server-id.ts';
import type { Zxid } from '../zxid.ts';

interface RemoteRead {
  readonly from: ServerId;
  readonly attempt: number;
  readonly request: number;
}

export interface Barrier {
  readonly number: number;
  readonly zxid: Zxid;
  readonly tickets: readonly number[];
  readonly remote: readonly RemoteRead[];
}

/** With this many unconfirmed barriers, further reads wait for a confirmation or a heartbeat. */
const BARRIERS_MAX = 4;

/**
 * Serves linearizable reads without writing to the log, like Raft's ReadIndex (Ongaro 2014, section
 * 6.4). All waiting reads share one barrier: a round of heartbeats that confirms that a quorum
 * still follows this leader. The reads can then be served at the commit point that was current when
 * the barrier was opened.
 */
export class ReadBarriers {
  #tickets: number[] = [];
  #remote: RemoteRead[] = [];
  #open: Barrier[] = [];

  get pending(): boolean {
    return this.#tickets.length > 0 || this.#remote.length > 0;
  }

  addLocal(ticket: number): void {
    this.#tickets.push(ticket);
  }

  addRemote(read: RemoteRead): void {
    this.#remote.push(read);
  }

  /**
   * Opens a barrier for all waiting reads. `ping` must start a round of pings, and return its
   * number. Returns false if no read is waiting, or if too many barriers are open.
   */
  openNext(committed: Zxid, ping: () => number): boolean {
    if (!this.pending || this.#open.length >= BARRIERS_MAX) return false;
    this.onPing(committed, ping());
    return true;
  }

  /** Lets the waiting reads use a round of pings that is being sent anyway. */
  onPing(committed: Zxid, number: number): void {
    if (!this.pending) return;
    this.#open.push({ number, zxid: committed, tickets: this.#tickets, remote: this.#remote });
    this.#tickets = [];
    this.#remote = [];
  }

  /** Removes and returns the barriers that a quorum has confirmed. */
  passed(isConfirmed: (barrier: number) => boolean): Barrier[] {
    let done = 0;
    while (done < this.#open.length && isConfirmed(this.#open[done]!.number)) done++;
    return done === 0 ? [] : this.#open.splice(0, done);
  }

  /** Removes and returns the tickets of all waiting local reads, when the leader steps down. */
  end(): number[] {
    const tickets = [...this.#open.flatMap((barrier) => barrier.tickets), ...this.#tickets];
    this.#open = [];
    this.#tickets = [];
    this.#remote = [];
    return tickets;
  }
}
