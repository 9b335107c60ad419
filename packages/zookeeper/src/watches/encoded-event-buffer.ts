import type { Acl } from '@zkl/wire';
import { JuteWriter } from '../jute.ts';
import { ERROR, STATE_CONNECTED, XID } from '../protocol.ts';

/**
 * Decides whether a client gets an event.
 *
 * @param acl - The ACL that the znode had at the time of the change.
 */
export type AdmitEvent = (type: number, path: string, acl: Acl) => boolean;

/** The watch events of consecutive changes, each encoded once for all connections. */
export class EventLog {
  /** When its first event was encoded. Undefined for an event that `setWatches` reports. */
  readonly startedAtMs: number | undefined;
  readonly #frames = new JuteWriter();
  /** Where each frame begins, followed by the end of the last. */
  readonly #offsets = [0];
  readonly #types: number[] = [];
  readonly #paths: string[] = [];
  readonly #acls: Acl[] = [];
  readonly #listBytes = new Map<readonly number[], number>();

  constructor(startedAtMs?: number) {
    this.startedAtMs = startedAtMs;
  }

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

/** Events in a log that a connection has yet to send. Many connections can hold the same object. */
export class PendingEvents {
  readonly log: EventLog;
  /** Ascending indexes into the log. */
  readonly lists: readonly (readonly number[])[];
  /** True if other connections watch one of the same paths. */
  readonly isShared: boolean;
  /** At least their size. Some may be duplicates, or not be admitted. */
  readonly bytes: number = 0;
  /** At least their number. */
  readonly count: number = 0;

  constructor(log: EventLog, lists: readonly (readonly number[])[], isShared: boolean) {
    this.log = log;
    this.lists = lists;
    this.isShared = isShared;
    for (const list of lists) {
      this.count += list.length;
      this.bytes += log.bytesOf(list);
    }
    this.bytes = Math.min(this.bytes, log.bytes);
  }

  get isSmallPartOfLog(): boolean {
    return 4 * this.bytes < this.log.bytes;
  }

  /** The heap that each connection needs for them: a reference, or an object with its arrays. */
  get ownBytes(): number {
    return this.isShared && this.lists.length === 1 ? 16 : 200 + 8 * this.lists.length;
  }
}

/** The position of one connection in the events that it is sending. */
export class EventCursor {
  /** At least the size of the remaining events. */
  bytes: number;
  readonly log: EventLog;
  readonly #indexes: ArrayLike<number>;
  #at = 0;

  constructor({ log, lists, count, bytes }: PendingEvents) {
    this.log = log;
    this.bytes = bytes;
    this.#indexes = merge(lists, count);
  }

  get isDone(): boolean {
    return this.#at === this.#indexes.length;
  }

  /** Takes up to `countMax` events, and writes those admitted. Returns how many it took. */
  write(out: JuteWriter, countMax: number, admit: AdmitEvent): number {
    const { log } = this;
    const indexes = this.#indexes;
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
    if (this.isDone) this.bytes = 0;
    return taken;
  }
}

/** An event for one connection. */
export function singleEvent(type: number, path: string, acl: Acl): PendingEvents {
  const log = new EventLog();
  log.add(type, path, acl);
  return new PendingEvents(log, [[0]], false);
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
