import { EventEmitter, on } from 'node:events';
import { formatEntryName } from '@zkl/wire/internal';
import type { ChildrenOptions } from '../base/api/call-options.ts';
import { makeError } from '../base/api/zkl-error.ts';
import type { Session } from '../client/api/session.ts';
import { INTERNALS } from '../client/internals.ts';
import { fakeInternals } from './fake-internals.ts';
import type { Turn } from '../engine/stream/connection/stream-lock-waiters.ts';

export const QUEUE_PATH = '/queue';

interface EntryStat {
  readonly czxid: bigint;
  readonly ephemeralOwner: bigint;
}

/**
 * The children of one lock, and the calls of a session that a contender makes on them. They need
 * neither timers nor I/O, so all consequences of a step are over by the next `setImmediate`.
 */
export class MemoryQueue {
  readonly #entries = new Map<string, EntryStat>();
  readonly #watches = new Map<EventEmitter, string>();
  #zxid = 0n;
  #nextNumber = 0;
  readonly expiry = new AbortController();
  /** The server's reply to the request for a handover. Default: it does not support that. */
  turn: Turn | undefined;

  readonly session = {
    signal: this.expiry.signal,
    [INTERNALS]: fakeInternals({ session: { awaitTurn: () => this.turn, setIdle() {}, refresh: () => undefined } }),
    exists: (path: string) => Promise.resolve(this.#entries.get(path)),
    get: (path: string) =>
      this.#entries.has(path)
        ? Promise.resolve({ stat: this.#entries.get(path), zxid: this.#zxid })
        : Promise.reject(makeError({ code: 'NO_NODE', message: path, outcome: 'rejected' })),
    listChildren: (_: string, options: ChildrenOptions) => Promise.resolve(this.#page(options)),
    multiRead: (reads: readonly (ChildrenOptions & { exists?: string })[]) => {
      const answers = reads.map((read) =>
        read.exists === undefined ? { page: this.#page(read) } : { stat: this.#entries.get(read.exists) },
      );
      return Promise.resolve({ answers, zxid: this.#zxid });
    },
    transaction: () => this.#transaction(),
    watch: (path: string) => this.#watch(path),
  } as unknown as Session;

  get paths(): string[] {
    return [...this.#entries.keys()];
  }

  /** Appends an entry, and returns its path. */
  add(prefix = 'lock-'): string {
    const path = `${QUEUE_PATH}/${formatEntryName(prefix, this.#nextNumber++)}`;
    this.put(path);
    return path;
  }

  /** Creates or replaces a child, without an event. */
  put(path: string, ephemeralOwner = 1n): void {
    this.#entries.set(path, { czxid: (this.#zxid += 1n), ephemeralOwner });
  }

  /** @param isSet - The same transaction has also set the entry. */
  delete(path: string, isSet = false): void {
    const zxid = (this.#zxid += 1n);
    const mzxid = isSet ? zxid : this.#entries.get(path)?.czxid;
    this.#entries.delete(path);
    this.#emit(path, 'event', { type: 'deleted', zxid, stat: { mzxid } });
  }

  resetWatches(path: string): void {
    this.#emit(path, 'event', { type: 'reset', zxid: this.#zxid, nodes: [{ stat: this.#entries.get(path) }] });
  }

  failWatches(path: string, error: Error): void {
    this.#emit(path, 'error', error);
  }

  #emit(path: string, name: string, value: unknown): void {
    for (const [emitter, watched] of this.#watches) if (watched === path) emitter.emit(name, value);
  }

  #page({ startAfter = '', pageSize = 1_000 }: ChildrenOptions): object {
    const children = [...this.#entries]
      .map(([path, stat]) => ({ name: path.slice(QUEUE_PATH.length + 1), stat }))
      .filter(({ name }) => name > startAfter)
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    const stat = { cversion: Number(this.#zxid), numChildren: this.#entries.size };
    return { children: children.slice(0, pageSize), more: children.length > pageSize, stat };
  }

  /** Applies each step at once. Of the conditions, it checks only the czxid of an entry. */
  #transaction(): object {
    const results: object[] = [];
    let committed = true;
    let isSet = false;
    const step =
      <A extends unknown[]>(apply: (...values: A) => unknown) =>
      (...values: A): object => {
        if (committed) apply(...values);
        return steps;
      };
    const commit = () => Promise.resolve({ committed, branch: committed ? 'then' : 'else', results, zxid: this.#zxid });
    const steps: object = {
      when: step((path: string, { czxid }: EntryStat) => (committed = this.#entries.get(path)?.czxid === czxid)),
      exists: step(() => results.push({ kind: 'existed', stat: { numChildren: this.#entries.size } })),
      create: step((path: string) => results.push({ kind: 'created', path: this.add(path.split('/').at(-1)) })),
      set: step(() => (isSet = true)),
      delete: step((path: string) => this.delete(path, isSet)),
      otherwise: () => steps,
      commit,
      run: commit,
    };
    return steps;
  }

  /** Reports only later events. */
  #watch(path: string): object {
    const emitter = new EventEmitter();
    this.#watches.set(emitter, path);
    const close = (): boolean => this.#watches.delete(emitter);
    return {
      close,
      ready: () => Promise.resolve(this.#zxid),
      forEach: (callback: () => void) =>
        new Promise((_, reject) => emitter.on('event', callback).on('error', reject)).finally(close),
      async *[Symbol.asyncIterator]() {
        for await (const [event] of on(emitter, 'event')) yield event;
      },
    };
  }
}
