import type { LogStore, RecoveredLog } from '@zkl/consensus';

/** The metadata key that says whether the state in a data directory is a witness: `yes` or `no`. */
const WITNESS_NOTE = 'witness';

/**
 * Tracks whether this server's state is a *witness*: independent evidence of what the right state
 * is. A state from another server's snapshot is not, because it repeats that server's faults. It
 * becomes one when a leader confirms its digest. A state built from the log alone is always one.
 *
 * A snapshot of unknown origin is no witness either: one from a restore, one whose origin was not
 * stored, or one next to unreadable metadata.
 */
export class Witness {
  readonly #store: Pick<LogStore, 'note' | 'notes'>;
  #isWitness: boolean | undefined;

  constructor(store: Pick<LogStore, 'note' | 'notes'>) {
    this.#store = store;
  }

  /** Undefined if the origin of the state is unknown. */
  get isWitness(): boolean | undefined {
    return this.#isWitness;
  }

  /** Called once the log is recovered, before this server takes or receives a snapshot. */
  recall({ snapshotZxid }: Pick<RecoveredLog, 'snapshotZxid'>): void {
    const note = this.#store.notes?.get(WITNESS_NOTE);
    if (snapshotZxid === undefined) this.confirm();
    else if (note !== undefined) this.#isWitness = note === 'yes';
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
    await this.#store.note?.({ [WITNESS_NOTE]: 'no' });
  }
}
