/** Tells a mistake from what running services have written after it. */
import type { PastChange } from '@zkl/client-sdk/internal';
import { isBelow, parentOf } from '../transfer/entry.js';
import type { Activity } from './activities.js';
import { SLOW_PAUSE_MS_MAX } from './loops.js';
import { changesOf, isLoss, type Operation, operationAt, type Write } from './operations.js';

/** A znode that was created again shortly after its deletion. */
interface Recreation {
  readonly deletion: PastChange;
  readonly creation: PastChange;
}

/** The znodes that were deleted, and whether they have been created again. */
export class Reactions {
  readonly #operations: readonly Operation[];
  /** By path. Only those that are the last creation of their path. */
  readonly #recreations = new Map<string, Recreation>();
  /** By path, the deletions that nothing has followed. */
  readonly #missing = new Map<string, PastChange>();
  /** The changes begin with the creation of all that they concern. */
  readonly #isFromStart: boolean;

  constructor(changes: readonly PastChange[], operations: readonly Operation[]) {
    this.#operations = operations;
    const top = changes[0]?.type === 'created' ? changes[0].path : undefined;
    this.#isFromStart = top !== undefined && changes.every(({ path }) => path === top || isBelow(path, top));
    for (const change of changes) {
      const { type, path, timeMs } = change;
      if (type === 'set') continue;
      const deletion = this.#missing.get(path);
      this.#missing.delete(path);
      this.#recreations.delete(path);
      if (isLoss(change)) this.#missing.set(path, change);
      else if (type === 'created' && deletion && timeMs - deletion.timeMs <= SLOW_PAUSE_MS_MAX)
        this.#recreations.set(path, { deletion, creation: change });
    }
  }

  /** Whether a znode was created again shortly after its deletion. */
  isRecreated(path: string): boolean {
    return this.#recreations.has(path);
  }

  /** Whether a znode that these writes have deleted is still missing. */
  hasMissing(writes: readonly Write[]): boolean {
    return changesOf(writes).some((change) => this.#missing.get(change.path) === change);
  }

  /**
   * The deletion to which some writes only react. They create its paths again. While some of its
   * znodes are missing, they may also create new ones there, or update what their client created.
   */
  causeOf(writes: readonly Write[]): readonly Write[] | undefined {
    let earliest: PastChange | undefined;
    let isOnlyRecreation = true;
    for (const change of changesOf(writes)) {
      const found = this.#nearest(change.path);
      if (found === undefined || !follows(change, found) || found.deletion.zxid >= writes[0]!.zxid) return undefined;
      isOnlyRecreation &&= found.creation === change;
      if (earliest === undefined || found.deletion.zxid < earliest.zxid) earliest = found.deletion;
    }
    const operation = earliest && operationAt(this.#operations, earliest.zxid);
    if (operation === undefined) return undefined;
    const start = operation.loop === 'recurring' ? operation.parts.findLast((zxid) => zxid <= earliest!.zxid)! : 0n;
    const cause = operation.writes.filter(({ zxid }) => zxid >= start && (start === 0n || zxid <= earliest!.zxid));
    return isOnlyRecreation || this.hasMissing(cause) ? cause : undefined;
  }

  /** The writes that may be a mistake: no heartbeat, nor the creations that begin a subtree. */
  candidates(activities: readonly Activity[]): (readonly Write[])[] {
    let isSetup = this.#isFromStart;
    return activities.flatMap(({ kind, writes }) => {
      isSetup &&= changesOf(writes).every(({ type }) => type === 'created');
      return isSetup || kind === 'repeated' ? [] : [writes];
    });
  }

  /** The last of those or, if it only reacts to a deletion, that deletion. */
  lastChange(activities: readonly Activity[]): readonly Write[] | undefined {
    const last = this.candidates(activities).at(-1);
    return last && (this.causeOf(last) ?? last);
  }

  #nearest(path: string): Recreation | undefined {
    for (let at = path; at !== ''; at = parentOf(at)) if (this.#recreations.has(at)) return this.#recreations.get(at);
    return undefined;
  }
}

function follows({ type, zxid, timeMs, author }: PastChange, { deletion, creation }: Recreation): boolean {
  if (type === 'deleted' || zxid < creation.zxid) return false;
  if (type === 'created' && timeMs - deletion.timeMs <= SLOW_PAUSE_MS_MAX) return true;
  return author === creation.author && author !== deletion.author;
}
