import { compareZxids, ZXID_ZERO, type Zxid } from '@zkl/wire';

/** The highest zxid that a client, or one of its pipelines, has seen. */
export class SeenZxid {
  #zxid: Zxid = ZXID_ZERO;

  get zxid(): Zxid {
    return this.#zxid;
  }

  /** Resets the zxid, after the cluster's data were replaced or restored. */
  resetForNewCluster(): void {
    this.#zxid = ZXID_ZERO;
  }

  note(zxid: Zxid): void {
    if (compareZxids(zxid, this.#zxid) > 0) this.#zxid = zxid;
  }
}
