import { readUtf8, type SessionId, type Zxid, type NodeRef } from '@zkl/wire';
import { PathBuilder } from '../history/change-recorder.ts';
import { COUNT_NODES_MAX } from '../limits.ts';
import { isJobQueue, JOB_QUEUE, SCHEDULE_MARK } from '../locks/lock-names.ts';
import type {
  CountAnswer,
  EphemeralScan,
  ExpiredNodeAnswer,
  JobScan,
  QuotaAnswer,
  ReadError,
  SessionAnswer,
  SessionScan,
  SoftQuotaExcess,
  TtlClock,
} from '../read-result-types.ts';
import type { Rows } from '../store/rows.ts';
import { NO_SLOT } from '../store/slot-hash-index.ts';
import type { State } from '../state.ts';
import { notFound, type TreeReader } from './tree-reader.ts';
import { measureSubtree } from '../writes/measure-subtree.ts';
import type { ColumnStore } from '../store/column-store.ts';
import * as f from '../store/node-fields.ts';

/**
 * Serves the reads that are not about a znode's data: sessions, znodes due for removal, counts and
 * quotas. They take no zxid and do not change the state.
 */
export class StateReader {
  /** The total number of znodes that `count` has visited. */
  walked = 0;
  readonly #state: State;
  readonly #tree: TreeReader;
  readonly #pathBuilder: PathBuilder;

  constructor(state: State, tree: TreeReader) {
    this.#state = state;
    this.#tree = tree;
    this.#pathBuilder = new PathBuilder(state.store);
  }

  session(id: SessionId): SessionAnswer | undefined {
    const { sessions } = this.#state.store.extras;
    const slot = sessions.find(id.epoch, id.counter);
    return slot === NO_SLOT ? undefined : this.#sessionAt(slot);
  }

  *sessions(): IterableIterator<SessionAnswer> {
    const { sessions } = this.#state.store.extras;
    for (let slot = 0; slot < sessions.rows.end; slot++) if (sessions.isLive(slot)) yield this.#sessionAt(slot);
  }

  scanSessions(cursor: number, limit: number): SessionScan {
    const { sessions: table } = this.#state.store.extras;
    const { found, next } = scan(table.rows, cursor, limit, (slot) => (table.isLive(slot) ? slot : undefined));
    return { sessions: found.map((slot) => this.#sessionAt(slot)), next };
  }

  scanEphemerals(cursor: number, limit: number): EphemeralScan {
    const { store } = this.#state;
    const { found, next } = scan(store.extras.table.rows, cursor, limit, (slot) => store.extras.ephemeralAt(slot));
    return { nodes: found.map((node) => ({ path: this.#pathOf(node), stat: store.stat(node) })), next };
  }

  scanJobs(cursor: number, limit: number): JobScan {
    const { store } = this.#state;
    const { table } = store;
    // The lengths rule out nearly all znodes without building their paths.
    const { found, next } = scan(table.rows, cursor, limit, (slot) =>
      table.nameLength(slot) === JOB_QUEUE.length && store.dataLength(slot) === SCHEDULE_MARK.length ? slot : undefined,
    );
    const paths = found
      .filter((node) => store.name(node) === JOB_QUEUE)
      .map((node) => this.#pathOf(node))
      .filter((path) => isJobQueue(this.#tree, path))
      .map((path) => path.slice(0, path.lastIndexOf('/')));
    return { paths: paths.filter((path) => path !== ''), next };
  }

  someEphemerals(id: SessionId, limit: number): string[] {
    const { extras } = this.#state.store;
    const slot = extras.sessions.find(id.epoch, id.counter);
    return slot === NO_SLOT ? [] : extras.ephemerals(slot, limit).map((node) => this.#pathOf(node));
  }

  #sessionAt(slot: number): SessionAnswer {
    const { sessions } = this.#state.store.extras;
    return {
      id: { epoch: sessions.epoch(slot), counter: sessions.counter(slot) },
      timeoutMs: sessions.timeoutMs(slot),
      secretHash: sessions.secretHash(slot),
      ephemerals: sessions.ephemerals(slot),
      attachment: sessions.attachment(slot),
    };
  }

  ephemerals(id: SessionId): string[] {
    const { extras } = this.#state.store;
    const slot = extras.sessions.find(id.epoch, id.counter);
    if (slot === NO_SLOT) return [];
    return this.#state.store.inOrderOfCreation(extras.ephemerals(slot)).map((node) => this.#pathOf(node));
  }

  *newestEphemerals(id: SessionId): IterableIterator<NodeRef> {
    const { store } = this.#state;
    const slot = store.extras.sessions.find(id.epoch, id.counter);
    if (slot === NO_SLOT) return;
    for (const node of newestEphemerals(store, slot)) yield* this.#refs([node]);
  }

  emptyContainers(limit: number, isDue: (pzxid: Zxid) => boolean): NodeRef[] {
    return this.#refs(this.#state.store.extras.emptyContainers(limit, isDue));
  }

  expiredTtl(clock: TtlClock, limit: number): ExpiredNodeAnswer[] {
    return this.#state.store.extras.expired(clock, limit).map((node) => {
      const { czxid, mzxid } = this.#state.store.stat(node);
      return { path: this.#pathOf(node), czxid, mzxid };
    });
  }

  #refs(nodes: readonly number[]): NodeRef[] {
    return nodes.map((node) => ({ path: this.#pathOf(node), czxid: this.#state.store.stat(node).czxid }));
  }

  #pathOf(node: number): string {
    const { bytes, start, end } = this.#pathBuilder.build(node);
    return readUtf8(bytes, start, end);
  }

  *pathsWithAcl(): IterableIterator<string> {
    for (const node of this.#state.store.acls.nodes()) yield this.#pathOf(node);
  }

  count(path: string, nodesMax = COUNT_NODES_MAX): CountAnswer | ReadError {
    const { store } = this.#state;
    const node = this.#tree.find(path);
    if (node < 0) return notFound(node, path);
    if (node === store.root) return { kind: 'count', count: store.count - 1 };
    const known = store.quotas.get(node);
    if (known !== undefined) return { kind: 'count', count: known.count - 1 };
    const found = measureSubtree(store.table, node, nodesMax);
    this.walked += found?.count ?? nodesMax;
    return found === undefined
      ? { kind: 'error', code: 'TOO_MANY_NODES', path }
      : { kind: 'count', count: found.count - 1 };
  }

  quota(path: string): QuotaAnswer | ReadError {
    const node = this.#tree.find(path);
    if (node < 0) return notFound(node, path);
    const entry = this.#state.store.quotas.get(node);
    if (entry === undefined) return { kind: 'quota', quota: undefined, count: 0, bytes: 0 };
    return { kind: 'quota', quota: entry.quota, count: entry.count, bytes: entry.bytes };
  }

  *quotasWhere(test: (use: Omit<SoftQuotaExcess, 'path'>) => boolean): Generator<SoftQuotaExcess> {
    for (const [node, entry] of this.#state.store.quotas.entries()) {
      if (test(entry)) yield { path: this.#pathOf(node), ...entry };
    }
  }
}

/** One step of a scan looks at no more table rows than this, even if most of them are free. */
const SCAN_ROWS_MAX = 65_536;

function scan(
  rows: Rows,
  cursor: number,
  limit: number,
  pick: (slot: number) => number | undefined,
): { found: number[]; next: number | undefined } {
  const found: number[] = [];
  const end = Math.min(rows.end, cursor + SCAN_ROWS_MAX);
  let slot = cursor;
  for (; slot < end && found.length < limit; slot++) {
    const picked = pick(slot);
    if (picked !== undefined) found.push(picked);
  }
  return { found, next: slot < rows.end ? slot : undefined };
}

/** The most znodes whose index fits into a float64 sort key together with a 32-bit zxid counter. */
const NODES_MAX = 1 << 21;

/**
 * Iterates over the ephemeral znodes that a session owned at one moment, newest first, and skips
 * those deleted since. They are sorted once, in typed arrays, which takes about 50 ms for 500,000.
 */
function* newestEphemerals(store: ColumnStore, session: number): Generator<number> {
  const { rows } = store.table;
  const nodes = Int32Array.from(store.extras.ephemerals(session).slice(0, NODES_MAX));
  const counts = new Map<number, number>();
  for (const node of nodes) {
    const epoch = rows.get(node, f.CZXID_EPOCH) >>> 0;
    counts.set(epoch, (counts.get(epoch) ?? 0) + 1);
  }
  const epochs = [...counts.keys()].sort((a, b) => b - a);
  // The keys of each epoch, newest epoch first. A key is counter * NODES_MAX + index in `nodes`.
  const keysOf = new Map(epochs.map((epoch) => [epoch, new Float64Array(counts.get(epoch)!)]));
  nodes.forEach((node, i) => {
    const epoch = rows.get(node, f.CZXID_EPOCH) >>> 0;
    const at = counts.get(epoch)! - 1;
    counts.set(epoch, at);
    keysOf.get(epoch)![at] = (rows.get(node, f.CZXID_COUNTER) >>> 0) * NODES_MAX + i;
  });
  for (const keys of keysOf.values()) keys.sort();
  for (const [epoch, keys] of keysOf) {
    for (let at = keys.length - 1; at >= 0; at--) {
      const key = keys[at]!;
      const node = nodes[key % NODES_MAX]!;
      if (store.wasCreatedBy(node, epoch, Math.floor(key / NODES_MAX)) && store.isEphemeral(node)) yield node;
    }
  }
}
