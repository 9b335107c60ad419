import type { LogStore, RecoveredLog } from '@zkl/consensus';

/** The metadata key that marks a data directory whose state is a witness. */
const WITNESS_NOTE = 'witness';

/**
 * Tracks whether this server's state is a *witness*: independent evidence of what the right state
 * is. A state from another server's snapshot is not, because it repeats that server's faults. It
 * becomes one when a leader confirms its digest. A state built from the log alone is always one.
 *
 * The metadata records that a state is a witness, not that it is a copy. So a snapshot of unknown
 * origin is no witness: one from a restore or an older release, or next to unreadable metadata.
 */
export class Witness {
  readonly #store: Pick<LogStore, 'note' | 'notes'>;
  #isWitness = false;

  constructor(store: Pick<LogStore, 'note' | 'notes'>) {
    this.#store = store;
  }

  get isWitness(): boolean {
    return this.#isWitness;
  }

  /** Called once the log is recovered, before this server takes or receives a snapshot. */
  recall({ snapshotZxid }: Pick<RecoveredLog, 'snapshotZxid'>): void {
    if (snapshotZxid === undefined || this.#store.notes?.has(WITNESS_NOTE) === true) this.confirm();
  }

  /** Makes the current state a witness. */
  confirm(): void {
    this.#isWitness = true;
    // On a full disk this holds until the next restart, after which a leader confirms it again. The
    // log store reports other disk failures itself.
    void this.#store.note?.({ [WITNESS_NOTE]: 'yes' }).catch(() => undefined);
  }

  /** Must resolve before a snapshot from another server is stored. */
  async revoke(): Promise<void> {
    this.#isWitness = false;
    await this.#store.note?.({ [WITNESS_NOTE]: undefined });
  }
}
