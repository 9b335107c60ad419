import { cellsOf, type ServerView } from './server-view.js';
import { writesAfter, type Write } from './writes.js';

/** What clients were promised, and what of it is lost. It needs no checker to be on. */
export class Promises {
  /** Both lists are replaced and never changed, because frames keep them. */
  promised: readonly Write[] = [];
  lost: readonly Write[] = [];
  /** For each epoch, the place up to which its leader has answered. */
  readonly #answered = new Map<number, number>();
  /** The history from which the newest epoch began. */
  #newest = { epoch: 0, writes: new Set<Write>() };

  /** Takes a look at a leader that serves. Returns what it has promised since the last look. */
  observe(leader: ServerView): readonly Write[] {
    const { epoch, last, keptUpTo } = leader;
    if (epoch > this.#newest.epoch) {
      this.#newest = { epoch, writes: new Set(cellsOf(leader).map(({ write }) => write)) };
      this.#findLost(this.promised);
    }
    const answered = this.#answered.get(epoch) ?? 0;
    if (keptUpTo <= answered) return [];
    this.#answered.set(epoch, keptUpTo);
    // Writes of earlier leaders are kept too, but their clients have lost the connection.
    const fresh = writesAfter(last, answered).filter(({ place, zxid }) => place <= keptUpTo && zxid.epoch === epoch);
    this.promised = [...this.promised, ...fresh];
    this.#findLost(fresh);
    return fresh;
  }

  /** A leader that does not serve yet has ordered a follower to drop these. */
  onDisowned(writes: readonly Write[]): void {
    this.#lose(writes.filter((write) => this.promised.includes(write)));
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
