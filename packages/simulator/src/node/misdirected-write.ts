import type { Zxid } from '@zkl/consensus';
import type { MemoryDisk } from '@zkl/log-store';

/** The first bytes of a frame header. */
const FRAME_MAGIC = 'ZKLF';

/**
 * Decides whether a store may lose an acknowledged, misdirected write without reporting damage.
 *
 * Recovery detects such a write by its frame header at the wrong offset, or by the header of a
 * later frame. If a power loss tears the next write so that it overwrites the first header and
 * lacks its own, neither is left, and the two writes look like one torn write.
 */
export class MisdirectedWrite {
  readonly #path: string;
  readonly #offset: number;
  readonly #durableBefore: Zxid;
  #acknowledgedWrites = 0;

  /** @param offset - The lower of the intended and the actual offset. */
  constructor(path: string, offset: number, durableBefore: Zxid) {
    this.#path = path;
    this.#offset = offset;
    this.#durableBefore = durableBefore;
  }

  /** The store has acknowledged a write: first this one, then later ones. */
  onWritten(): void {
    this.#acknowledgedWrites++;
  }

  /** Where the log may end after a power loss. Undefined if recovery must notice any loss. */
  floorOn(device: MemoryDisk): Zxid | undefined {
    if (this.#acknowledgedWrites !== 1 || !device.files.includes(this.#path)) return undefined;
    const hasHeader = Buffer.from(device.contents(this.#path)).includes(FRAME_MAGIC, this.#offset);
    return hasHeader ? undefined : this.#durableBefore;
  }
}
