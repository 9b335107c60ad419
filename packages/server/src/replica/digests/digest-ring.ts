import { compareZxid, type Block, type Zxid } from '@zkl/consensus';
import { hexOf, type DigestLanes } from '@zkl/state-machine';

/** The digest of the whole state right after a block. */
export interface DigestPoint {
  readonly zxid: Zxid;
  readonly digest: string;
}

interface NotedPoint {
  readonly zxid: Zxid;
  readonly lanes: DigestLanes;
}

/** Points kept at each level. */
const POINTS_PER_LEVEL = 16;

/** A level takes the blocks that contain a counter divisible by its step: every block, about every 256th write, every 65,536th write. */
const LEVEL_STEPS = [1, 256, 65_536] as const;

/**
 * A few recent digests at places that are the same on every server, because blocks are: the last blocks, and ever sparser ones before
 * them. So two servers find a zxid that both have a digest of, although one is ahead of the other.
 */
export class DigestRing {
  readonly #levels: readonly NotedPoint[][] = LEVEL_STEPS.map(() => []);
  /** Who asked for the digest of a place that is not reached yet. */
  #awaited: { readonly zxid: Zxid; readonly tell: (digest: string | undefined) => void } | undefined;

  /** Notes the state after `block`; `digest` is asked for only when it is needed. */
  onApplied(block: Block, digest: () => DigestLanes): void {
    const last = block.firstCounter + block.count - 1;
    let point: NotedPoint | undefined;
    for (const [level, step] of LEVEL_STEPS.entries()) {
      if (Math.floor(last / step) === Math.floor((block.firstCounter - 1) / step)) break;
      point ??= { zxid: { epoch: block.epoch, counter: last }, lanes: digest() };
      this.#push(level, point);
    }
    if (this.#awaited !== undefined) this.#tellAwaited();
  }

  /** Notes a state that did not come about by a block: it was restored. */
  onRestored(zxid: Zxid, lanes: DigestLanes): void {
    this.#push(0, { zxid, lanes });
    if (this.#awaited !== undefined) this.#tellAwaited();
  }

  /** The digest of this place, or undefined when none was noted, or not any more. */
  at(zxid: Zxid): string | undefined {
    const found = this.#levels.flat().findLast((point) => compareZxid(point.zxid, zxid) === 0);
    return found === undefined ? undefined : hexOf(found.lanes);
  }

  /** Tells the digest of this place once, when it is reached. Who asks next takes the place of who asked before. */
  whenAt(zxid: Zxid, tell: (digest: string | undefined) => void): void {
    this.#awaited = { zxid, tell };
    this.#tellAwaited();
  }

  /**
   * The point that others are best asked about. One that is kept for long, if there is one after
   * `after`: they may be far behind. Else the newest.
   */
  toCompare(after: Zxid | undefined): DigestPoint | undefined {
    const [all, sparse] = this.#levels.map((points) => points.at(-1));
    const isNew = sparse !== undefined && (after === undefined || compareZxid(sparse.zxid, after) > 0);
    const chosen = isNew ? sparse : all;
    return chosen === undefined ? undefined : { zxid: chosen.zxid, digest: hexOf(chosen.lanes) };
  }

  /** The state was replaced: what was noted belongs to another past. */
  clear(): void {
    for (const level of this.#levels) level.length = 0;
  }

  /** Each point once, the newest last. */
  get points(): readonly DigestPoint[] {
    const points = new Set([...this.#levels].reverse().flat());
    return [...points]
      .sort((a, b) => a.zxid.epoch - b.zxid.epoch || a.zxid.counter - b.zxid.counter)
      .map(({ zxid, lanes }) => ({ zxid, digest: hexOf(lanes) }));
  }

  #tellAwaited(): void {
    const awaited = this.#awaited;
    const newest = this.#levels[0]?.at(-1);
    if (awaited === undefined || newest === undefined || compareZxid(newest.zxid, awaited.zxid) < 0) return;
    this.#awaited = undefined;
    awaited.tell(this.at(awaited.zxid));
  }

  #push(level: number, point: NotedPoint): void {
    const points = this.#levels[level] ?? [];
    points.push(point);
    if (points.length > POINTS_PER_LEVEL) points.shift();
  }
}
