import type { Acl } from '@zkl/wire';
import { JuteWriter } from '../jute.js';
import { ERROR, STATE_CONNECTED, XID } from '../protocol.js';

/**
 * Decides whether a client gets an event.
 *
 * @param acl - The ACL that the znode had at the time of the change.
 */
export type AdmitEvent = (type: number, path: string, acl: Acl) => boolean;

/** The watch events of consecutive changes, each encoded once for all connections. */
export class EventLog {
  readonly #frames = new JuteWriter();
  /** Where each frame begins, followed by the end of the last. */
  readonly #offsets = [0];
  readonly #types: number[] = [];
  readonly #paths: string[] = [];
  readonly #acls: Acl[] = [];
  readonly #listBytes = new Map<readonly number[], number>();

  get length(): number {
    return this.#types.length;
  }

  get bytes(): number {
    return this.#frames.length;
  }

  /**
   * Appends an event. Its zxid is -1, as in ZooKeeper 3.8, so that no client takes a transaction as
   * seen after the first of its events.
   */
  add(type: number, path: string, acl: Acl): void {
    const frames = this.#frames;
    const start = frames.beginFrame();
    frames.int(XID.event).long(-1).int(ERROR.ok).int(type).int(STATE_CONNECTED).text(path).endFrame(start);
    this.#offsets.push(frames.length);
    this.#types.push(type);
    this.#paths.push(path);
    this.#acls.push(acl);
  }

  bytesAt(index: number): number {
    return this.#offsets[index + 1]! - this.#offsets[index]!;
  }

  /** The size of the events in a list. It is computed once, because connections share lists. */
  bytesOf(indexes: readonly number[]): number {
    if (indexes.length === 1) return this.bytesAt(indexes[0]!);
    const bytes = this.#listBytes.get(indexes) ?? indexes.reduce((sum, index) => sum + this.bytesAt(index), 0);
    this.#listBytes.set(indexes, bytes);
    return bytes;
  }

  isAdmitted(index: number, admit: AdmitEvent): boolean {
    return admit(this.#types[index]!, this.#paths[index]!, this.#acls[index]!);
  }

  /** Copies the frames from index `from` up to, but excluding, `to`. */
  copy(from: number, to: number, out: JuteWriter): void {
    if (to > from) out.raw(this.#frames.bytes, this.#offsets[from], this.#offsets[to]);
  }
}

/** The events in a log that one connection has yet to send. */
export class PendingEvents {
  /** At least their size. Some may be duplicates, or not be admitted. */
  bytes = 0;
  /** At least their number. */
  count = 0;
  readonly #log: EventLog;
  readonly #lists: readonly (readonly number[])[];
  /** The lists merged, in ascending order. Merging waits for the connection's turn. */
  #indexes: ArrayLike<number> | undefined;
  #at = 0;

  /** @param lists - Ascending indexes into the log, which other connections may share. */
  constructor(log: EventLog, lists: readonly (readonly number[])[]) {
    this.#log = log;
    this.#lists = lists;
    for (const list of lists) {
      this.count += list.length;
      this.bytes += log.bytesOf(list);
    }
    this.bytes = Math.min(this.bytes, log.bytes);
  }

  get isSmallPartOfLog(): boolean {
    return 4 * this.bytes < this.#log.bytes;
  }

  /** Takes up to `countMax` events, and writes those admitted. Returns how many it took. */
  write(out: JuteWriter, countMax: number, admit: AdmitEvent): number {
    const log = this.#log;
    const indexes = (this.#indexes ??= merge(this.#lists, this.count));
    const taken = Math.min(countMax, indexes.length - this.#at);
    // Consecutive events are copied together.
    let [from, to] = [0, 0];
    for (const end = this.#at + taken; this.#at < end; this.#at++) {
      const index = indexes[this.#at]!;
      this.bytes -= log.bytesAt(index);
      if (!log.isAdmitted(index, admit)) continue;
      if (index !== to) {
        log.copy(from, to, out);
        from = index;
      }
      to = index + 1;
    }
    log.copy(from, to, out);
    this.count = indexes.length - this.#at;
    if (this.count === 0) this.bytes = 0;
    return taken;
  }
}

/** An event for one connection. */
export function singleEvent(type: number, path: string, acl: Acl): PendingEvents {
  const log = new EventLog();
  log.add(type, path, acl);
  return new PendingEvents(log, [[0]]);
}

/** A client gets an event once, however many of its watches match. */
function merge(lists: readonly (readonly number[])[], count: number): ArrayLike<number> {
  if (lists.length === 1) return lists[0]!;
  const all = new Int32Array(count);
  let at = 0;
  for (const list of lists) for (const index of list) all[at++] = index;
  all.sort();
  let length = 0;
  for (const index of all) if (length === 0 || index !== all[length - 1]) all[length++] = index;
  return all.subarray(0, length);
}
