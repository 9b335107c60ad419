import { compareZxids, ZXID_ZERO, type Zxid } from '@zkl/wire';

/** The highest zxid that a client has seen on any of its streams and calls. */
export class SeenZxid {
  #zxid: Zxid = ZXID_ZERO;

  get zxid(): Zxid {
    return this.#zxid;
  }

  /** Resets the zxid, after a switch to an unrelated cluster. */
  resetForNewCluster(): void {
    this.#zxid = ZXID_ZERO;
  }

  note(zxid: Zxid): void {
    if (compareZxids(zxid, this.#zxid) > 0) this.#zxid = zxid;
  }
}
