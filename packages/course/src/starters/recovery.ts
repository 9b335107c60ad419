// Exercise 8: docs/course/8-after-the-power-cut.md

/** A frame whose header is intact, but whose body fails its checksum. */
export interface BadFrame {
  /** The sectors that lie wholly inside the body, as they are now. A short body has none. */
  readonly sectors: readonly Uint8Array[];
  /** From the header: how many of those sectors were meant to hold only zeros. */
  readonly sectorsWrittenEmpty: number;
  /** The frame's last bytes, as they are now. As written, some may be zero, but never the last. */
  readonly trailer: Uint8Array;
  /** The rest of the file, as it is now. */
  readonly after: Uint8Array;
}

export function classify(frame: BadFrame): 'torn' | 'damaged' {
  // YOUR TURN: this server takes every bad frame for the result of a power cut.
  return 'torn';
}
