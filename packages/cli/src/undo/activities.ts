/** Says who has done what in a subtree. An activity is one line of the list of the last changes. */
import { hexZxid } from '../base/zxid.js';
import { showName } from '../output/bytes.js';
import { isBelow } from '../transfer/entry.js';
import { MANUAL_MAX, PAUSE_MS_MAX, SLOW_PAUSE_MS_MAX } from './loops.js';
import { changesOf, type Operation, topOf, type Write } from './operations.js';

export interface Activity extends Pick<Operation, 'writes' | 'isCut'> {
  /**
   * - `operation`: the part of an operation that one client, or a shell loop, has made.
   * - `repeated`: writes to the same znodes again and again, such as a heartbeat or a counter.
   * - `series`: writes of one kind without a pause, by one client or by a shell loop.
   */
  readonly kind: 'operation' | 'repeated' | 'series';
}

/** The activities, ordered by their first write. Without authors, they are the operations. */
export function activitiesOf(operations: readonly Operation[]): Activity[] {
  const writesByAuthor = groupBy(
    operations.flatMap(({ writes }) => writes),
    ({ author }) => author,
  );
  const hasAuthors = [...writesByAuthor.keys()].some((author) => author !== 0n);
  // Each command of a shell loop is a new client.
  const isCommand = ({ author }: Write): boolean => author === 0n || writesByAuthor.get(author)!.length === 1;
  const sourceOf = (write: Write): string =>
    `${isCommand(write) && write.author !== 0n ? 'commands' : write.author} ${write.caller}`;
  const activities: Activity[] = [];
  const singles: Write[] = [];
  for (const { writes, isCut } of operations) {
    if (writes.length === 1 && hasAuthors && isCut === 'no') singles.push(writes[0]!);
    else
      for (const part of groupBy(writes, sourceOf).values())
        activities.push({ kind: 'operation', writes: part, isCut });
  }
  const rest: Write[] = [];
  for (const same of groupBy(singles, (write) => `${sourceOf(write)}\0${targetOf(write)}`).values())
    // Separate commands with long pauses are rather a person's edits.
    for (const writes of isCommand(same[0]!) ? splitAtPauses(same, SLOW_PAUSE_MS_MAX) : [same]) {
      if (writes.length > MANUAL_MAX) activities.push({ kind: 'repeated', writes, isCut: 'no' });
      else rest.push(...writes);
    }
  rest.sort(byZxid);
  for (const like of groupBy(rest, (write) => `${write.changes.at(-1)!.type} ${sourceOf(write)}`).values())
    for (const writes of splitAtPauses(like, PAUSE_MS_MAX)) {
      if (writes.length > MANUAL_MAX) activities.push({ kind: 'series', writes, isCut: 'no' });
      else for (const write of writes) activities.push({ kind: 'operation', writes: [write], isCut: 'no' });
    }
  return activities.sort((a, b) => byZxid(a.writes[0]!, b.writes[0]!));
}

/** The authors of the writes, as `--by` takes them. Empty if any is unknown. */
export function authorsOf(writes: readonly Write[]): string[] {
  const authors = new Set(writes.map(({ author }) => author));
  return authors.has(0n) ? [] : [...authors].map(hexZxid);
}

/** The number of changes of each type, and the path of the first. */
export function summarize(writes: readonly Write[]): Record<'created' | 'set' | 'deleted', number> & { path: string } {
  const changes = changesOf(writes);
  const summary = { created: 0, set: 0, deleted: 0, path: changes[0]!.path };
  for (const { type } of changes) summary[type] += 1;
  return summary;
}

/** Such as `31 deleted in 31 writes (/app/a, ...)`. */
export function describeWrites(writes: readonly Write[]): string {
  const { path, ...counts } = summarize(writes);
  const kinds = Object.entries(counts).filter(([, count]) => count > 0);
  const what = kinds.map(([type, count]) => `${count} ${type}`).join(', ');
  const more = changesOf(writes).some((change) => change.path !== path) ? ', ...' : '';
  return `${what}${writes.length > 1 ? ` in ${writes.length} writes` : ''} (${showName(path)}${more})`;
}

/** The options of `undo` that take back these writes, and if possible no other client's. */
export function optionsFor(writes: readonly Write[]): string[] {
  const authors = authorsOf(writes);
  return ['--at', hexZxid(writes[0]!.zxid - 1n), ...(authors.length > 0 ? ['--by', authors.join()] : [])];
}

export function timeOf({ timeMs }: Pick<Write, 'timeMs'>): string {
  return new Date(timeMs).toISOString();
}

/** The same for the `put` that creates a znode and its ancestors, and for each later one. */
function targetOf(write: Write): string {
  return write.counted
    .filter(({ type, path }) => type !== 'created' || !isBelow(topOf(write), path))
    .map(({ type, path }) => (type === 'deleted' ? `-${path}` : path))
    .join('\0');
}

function splitAtPauses(writes: readonly Write[], pauseMsMax: number): Write[][] {
  const runs: Write[][] = [];
  for (const [index, write] of writes.entries()) {
    if (index === 0 || write.timeMs - writes[index - 1]!.timeMs > pauseMsMax) runs.push([]);
    runs.at(-1)!.push(write);
  }
  return runs;
}

function groupBy<Key>(writes: readonly Write[], keyOf: (write: Write) => Key): Map<Key, Write[]> {
  const groups = new Map<Key, Write[]>();
  for (const write of writes) {
    const key = keyOf(write);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)!.push(write);
  }
  return groups;
}

export function byZxid(a: Pick<Write, 'zxid'>, b: Pick<Write, 'zxid'>): number {
  return Number(a.zxid - b.zxid);
}
