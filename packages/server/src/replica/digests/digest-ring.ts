import { compareZxid, type Block, type Zxid } from '@zkl/consensus';
import { hexOf, type DigestLanes } from '@zkl/state-machine';

/** The digest of the whole state right after a block. */
export interface DigestPoint {
  readonly zxid: Zxid;
  readonly digest: string;
}

interface RecordedPoint {
  readonly zxid: Zxid;
  readonly lanes: DigestLanes;
}

/** How many digests each of the ring's three lists keeps. */
const POINTS_PER_LEVEL = 16;

/**
 * The spacing of the three lists: every block, the block of every 256th write, and the block of
 * every 65,536th write.
 */
const LEVEL_STEPS = [1, 256, 65_536] as const;

/**
 * Keeps recent state digests at block boundaries, which are the same on every server: the last few
 * blocks, and sparser ones further back. Two servers can therefore find a zxid at which to compare
 * their states even if one lags behind.
 */
export class DigestRing {
  readonly #levels: readonly RecordedPoint[][] = LEVEL_STEPS.map(() => []);
  /** A pending request for the digest at a zxid that has not been applied yet. */
  #pending: { readonly zxid: Zxid; readonly callback: (digest: string | undefined) => void } | undefined;

  /** Records the digest after `block`. `digest` is called only if the block is recorded. */
  onApplied(block: Block, digest: () => DigestLanes): void {
    const last = block.firstCounter + block.count - 1;
    let point: RecordedPoint | undefined;
    for (const [level, step] of LEVEL_STEPS.entries()) {
      if (Math.floor(last / step) === Math.floor((block.firstCounter - 1) / step)) break;
      point ??= { zxid: { epoch: block.epoch, counter: last }, lanes: digest() };
      this.#push(level, point);
    }
    if (this.#pending !== undefined) this.#answerPending();
  }

  /** Records the digest of a state that was loaded from a snapshot. */
  onRestored(zxid: Zxid, lanes: DigestLanes): void {
    this.#push(0, { zxid, lanes });
    if (this.#pending !== undefined) this.#answerPending();
  }

  /** The digest at this zxid. Undefined if none was recorded, or it has been dropped. */
  at(zxid: Zxid): string | undefined {
    const found = this.#levels.flat().findLast((point) => compareZxid(point.zxid, zxid) === 0);
    return found === undefined ? undefined : hexOf(found.lanes);
  }

  /**
   * Calls back once with the digest at `zxid`, as soon as that is applied. A later call replaces a
   * pending one.
   */
  whenAt(zxid: Zxid, callback: (digest: string | undefined) => void): void {
    this.#pending = { zxid, callback };
    this.#answerPending();
  }

  /**
   * Chooses the digest to compare with the followers. It prefers the latest of those recorded every
   * 256 writes, because lagging followers keep these longer. If that was already compared (it is
   * not newer than `after`), it returns the newest digest.
   */
  toCompare(after: Zxid | undefined): DigestPoint | undefined {
    const [all, sparse] = this.#levels.map((points) => points.at(-1));
    const isNew = sparse !== undefined && (after === undefined || compareZxid(sparse.zxid, after) > 0);
    const chosen = isNew ? sparse : all;
    return chosen === undefined ? undefined : { zxid: chosen.zxid, digest: hexOf(chosen.lanes) };
  }

  /** Drops all digests, because a snapshot is replacing the state that they describe. */
  clear(): void {
    for (const level of this.#levels) level.length = 0;
  }

  /** All recorded digests without duplicates, oldest first. */
  get points(): readonly DigestPoint[] {
    const points = new Set([...this.#levels].reverse().flat());
    const sorted = [...points].sort((a, b) => compareZxid(a.zxid, b.zxid));
    return sorted.map(({ zxid, lanes }) => ({ zxid, digest: hexOf(lanes) }));
  }

  #answerPending(): void {
    const awaited = this.#pending;
    const newest = this.#levels[0]?.at(-1);
    if (awaited === undefined || newest === undefined || compareZxid(newest.zxid, awaited.zxid) < 0) return;
    this.#pending = undefined;
    awaited.callback(this.at(awaited.zxid));
  }

  #push(level: number, point: RecordedPoint): void {
    const points = this.#levels[level] ?? [];
    points.push(point);
    if (points.length > POINTS_PER_LEVEL) points.shift();
  }
}
