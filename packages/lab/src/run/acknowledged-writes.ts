import { cellsOf, type ServerView } from './server-view.ts';
import { writesAfter, type Write } from './linked-log-blocks.ts';

/** Tracks the writes that were acknowledged to clients, and those that were lost afterwards. */
export class AcknowledgedWrites {
  /** Both lists are replaced and never changed, because frames keep them. */
  committed: readonly Write[] = [];
  lost: readonly Write[] = [];
  /** For each epoch, the log position up to which its leader has responded. */
  readonly #answered = new Map<number, number>();
  /** The newest epoch, and the writes that its leader started with. */
  #newest = { epoch: 0, writes: new Set<Write>() };

  /** Observes a serving leader. Returns the writes that it has acknowledged since the last call. */
  observe(leader: ServerView): readonly Write[] {
    const { epoch, last, committedUpTo } = leader;
    if (epoch > this.#newest.epoch) {
      this.#newest = { epoch, writes: new Set(cellsOf(leader).map(({ write }) => write)) };
      this.#findLost(this.committed);
    }
    const answered = this.#answered.get(epoch) ?? 0;
    if (committedUpTo <= answered) return [];
    this.#answered.set(epoch, committedUpTo);
    // Writes of earlier leaders are committed too, but their clients have lost the connection.
    const fresh = writesAfter(last, answered).filter(
      ({ place, zxid }) => place <= committedUpTo && zxid.epoch === epoch,
    );
    this.committed = [...this.committed, ...fresh];
    this.#findLost(fresh);
    return fresh;
  }

  /** A leader that does not serve yet has ordered a follower to drop these writes. */
  onDropped(writes: readonly Write[]): void {
    this.#lose(writes.filter((write) => this.committed.includes(write)));
  }

  #findLost(among: readonly Write[]): void {
    const { epoch, writes } = this.#newest;
    this.#lose(among.filter((write) => write.zxid.epoch < epoch && !writes.has(write)));
  }

  #lose(writes: readonly Write[]): void {
    const gone = writes.filter((write) => !this.lost.includes(write));
    if (gone.length > 0) this.lost = [...this.lost, ...gone];
  }
}
