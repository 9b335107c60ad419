import { isAnswered, isCall, isUnknown, isWrite, type Call, type HistoryRecord } from './record.ts';
import { ancestorsOf, sessionKey, touchedBy, type Touched } from './touched-keys.ts';
import { parentOf } from './tree-model.ts';

/** A group of calls that is independent of all other calls, and can be checked separately. */
export interface Component {
  readonly calls: readonly Call[];
  /** The keys that the calls touch: paths, `register` and `session:ID`. */
  readonly keys: ReadonlySet<string>;
  /** The paths that these calls may create, or find missing. All others existed before. */
  readonly creatable: ReadonlySet<string>;
}

/** The client name for the cluster's own writes: expiring sessions, containers and TTL znodes. */
const CLUSTER = 'cluster';

/**
 * Divides a history's calls into components, which share no key. A znode is grouped with its parent
 * only if that matters: if the parent's children are listed, counted or numbered, or the parent
 * itself may be created or deleted.
 */
export function divide(history: readonly HistoryRecord[], calls: readonly Call[]): Component[] {
  const all = [...calls, ...impliedCloses(history, calls), ...impliedDeletes(history, calls)];
  return group(all.filter(({ failed }) => failed === undefined).map((call) => ({ call, touched: touchedBy(call) })));
}

/** Groups calls into components by what they touch. */
export function group(touches: readonly TouchedCall[]): Component[] {
  const relating = relatingPaths(touches);
  const groups = new Groups();
  for (const { touched } of touches) {
    for (const key of touched.keys) {
      groups.join(touched.keys[0]!, key);
      for (const ancestor of ancestorsOf(key)) if (relating.has(ancestor)) groups.join(key, ancestor);
    }
  }
  const components = new Map<string, { calls: Call[]; keys: Set<string>; creatable: Set<string> }>();
  for (const { call, touched } of touches) {
    const [first] = touched.keys;
    if (first === undefined) continue;
    const root = groups.rootOf(first);
    const component = components.get(root) ?? { calls: [], keys: new Set(), creatable: new Set() };
    components.set(root, component);
    component.calls.push(call);
    for (const key of touched.keys) component.keys.add(key);
    for (const path of [...touched.created, ...touched.missing]) component.creatable.add(path);
  }
  return [...components.values()];
}

interface TouchedCall {
  readonly call: Call;
  readonly touched: Touched;
}

function relatingPaths(touches: readonly TouchedCall[]): Set<string> {
  const relating = new Set<string>();
  for (const { touched } of touches) for (const path of touched.relating) relating.add(path);
  // A parent that is created during the history affects all znodes below it.
  const creators = new Map<string, Call[]>();
  for (const { call, touched } of touches) {
    for (const path of touched.created) creators.set(path, [...(creators.get(path) ?? []), call]);
  }
  const earliest = new Map<string, number>();
  for (const { call, touched } of touches) {
    for (const ancestor of new Set(touched.keys.flatMap(ancestorsOf))) {
      if (creators.has(ancestor)) earliest.set(ancestor, Math.min(earliest.get(ancestor) ?? Infinity, call.start));
    }
  }
  // A parent that was created once, before any call below it, counts as having always existed.
  for (const [path, start] of earliest) {
    const [only, ...others] = creators.get(path)!;
    const isMadeBefore = others.length === 0 && isAnswered(only!) && only!.refused === undefined && only!.end! < start;
    if (!isMadeBefore || only!.kind !== 'create') relating.add(path);
  }
  return relating;
}

/** The sessions that the cluster may have ended by itself. */
function* impliedCloses(history: readonly HistoryRecord[], calls: readonly Call[]): Iterable<Call> {
  const ends = new Map<number, number>();
  for (const record of history) {
    if (record.kind === 'session' && record.event === 'ended') ends.set(record.session, record.zxid);
  }
  const closed = new Set<number>();
  const owners = new Map<number, number>();
  for (const call of calls) {
    if (call.kind === 'sessionClose' && isAnswered(call) && call.refused === undefined) closed.add(call.session);
    const { keys } = touchedBy(call);
    if (call.session === undefined || !keys.includes(sessionKey(call.session))) continue;
    owners.set(call.session, Math.min(owners.get(call.session) ?? Infinity, call.start));
  }
  for (const [session, start] of owners) {
    if (closed.has(session)) continue;
    yield { kind: 'sessionClose', client: CLUSTER, session, start, zxid: ends.get(session) };
  }
}

/**
 * The deletions of containers and TTL znodes that the cluster may have made. One that is impossible
 * is left out, because it would excuse a lost znode, and add to the orders that must be tried.
 */
function* impliedDeletes(history: readonly HistoryRecord[], calls: readonly Call[]): Iterable<Call> {
  const creates = calls.flatMap((call) => {
    if (!isWrite(call) || !(isAnswered(call) || isUnknown(call))) return [];
    const steps = call.kind === 'transaction' ? [...call.then, ...(call.else ?? [])] : [call];
    return steps.flatMap((step) => (step.kind === 'create' ? [{ call, step }] : []));
  });
  const parents = new Set(creates.map(({ step }) => parentOf(step.path)));
  const lastTime = history.reduce((last, record) => Math.max(last, timeOf(record)), -Infinity);
  for (const { call, step } of creates) {
    const { path, mode, expiresFrom: start = call.start } = step;
    // A container is deleted only after it has had a child.
    const isDeletable = mode === 'container' ? parents.has(path) : mode === 'ttl' || mode === 'ttlSequential';
    if (!isDeletable || start > lastTime) continue;
    const name = call.kind === 'create' ? call.name : undefined;
    yield { kind: 'delete', client: CLUSTER, path: name ?? path, start };
  }
}

/** The latest time at which a record can have shown the state of a znode. */
function timeOf(record: HistoryRecord): number {
  if (isCall(record)) return record.end ?? record.start;
  return record.kind === 'watch' ? record.at : -Infinity;
}

/** A union-find structure that groups the keys which some call touches together. */
class Groups {
  readonly #parents = new Map<string, string>();

  rootOf(key: string): string {
    let root = key;
    for (let next = this.#parents.get(root); next !== undefined; next = this.#parents.get(root)) root = next;
    for (let at = key; at !== root;) {
      const next = this.#parents.get(at)!;
      this.#parents.set(at, root);
      at = next;
    }
    return root;
  }

  join(a: string, b: string): void {
    const [first, second] = [this.rootOf(a), this.rootOf(b)];
    if (first !== second) this.#parents.set(second, first);
  }
}
