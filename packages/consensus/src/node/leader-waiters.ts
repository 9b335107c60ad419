import type { ServerId } from '../core/server-id.ts';
import type { NodeStatus } from './node-status.ts';

/** The pending calls of `ConsensusNode.waitForLeader`. */
export class LeaderWaiters {
  readonly #status: () => NodeStatus;
  readonly #waiters = new Set<() => void>();
  #endedBy: Error | undefined;

  constructor(status: () => NodeStatus) {
    this.#status = status;
  }

  async wait(signal: AbortSignal | undefined): Promise<ServerId> {
    for (;;) {
      signal?.throwIfAborted();
      if (this.#endedBy !== undefined) throw this.#endedBy;
      const { caughtUp, standing, leader } = this.#status();
      if (caughtUp && standing === 'voter' && leader !== undefined) return leader;
      await this.#nextWake(signal);
    }
  }

  /** Makes each pending call check the status again. */
  wake(): void {
    for (const wake of this.#waiters) wake();
  }

  /** Rejects all pending and later calls, with the first error that was given. */
  end(error: Error): void {
    this.#endedBy ??= error;
    this.wake();
  }

  #nextWake(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#waiters.delete(wake);
        signal?.removeEventListener('abort', wake);
        resolve();
      };
      this.#waiters.add(wake);
      signal?.addEventListener('abort', wake);
    });
  }
}
