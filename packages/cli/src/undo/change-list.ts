/** Prints the last changes of a subtree by author, each with its `--at`. */
import { hexZxid } from '../base/zxid.js';
import type { Context } from '../framework/context.js';
import { showName } from '../output/bytes.js';
import type { JsonObject } from '../output/output.js';
import { type Activity, authorsOf, byZxid, describeWrites, summarize, timeOf } from './activities.js';
import type { RecentChanges } from './recent-changes.js';

export interface ListOptions {
  readonly limit?: number | undefined;
  /** The changes are those of `--from`, which `undo` then needs too. */
  readonly isFromLog?: boolean;
  /** Selects from all activities. */
  readonly isWanted?: (activity: Activity) => boolean;
}

const LIMIT_DEFAULT = 5;

export function showLastChanges({ output }: Context, recent: RecentChanges, options: ListOptions = {}): void {
  const { listing, znodes } = recent;
  const { shown, omitted } = select(recent, options);
  const [command, more] = options.isFromLog
    ? ['undo --from', 'the lines above']
    : ['undo', '`history <path> -R --limit <n>`'];
  if (shown.length > 0)
    output.note(`the last changes, each with the option of \`${command}\` that goes back to before it:`);
  if (omitted > 0) output.note(`  ... ${omitted} earlier: see ${more}`);
  for (const { writes, isCut } of shown) {
    const first = writes[0]!;
    const authors = authorsOf(writes);
    const client = authors.length > 1 ? `${authors.length} clients` : authors.map((author) => `client ${author}`);
    const undo = first.counted[0] && znodes.isUndo(first.counted[0]) ? ', restored earlier values' : '';
    const cut = isCut === 'no' ? '' : `, ${isCut} the rest of an earlier change`;
    const columns = [`--at ${hexZxid(first.zxid - 1n)}`, timeOf(first), showName(first.caller) || '-', client];
    output.note(`  ${columns.flat().join('  ')}  ${describeWrites(writes)}${undo}${cut}`);
  }
  const fenced = listing.changes.findLast((change) => znodes.isFencedWrite(change));
  if (fenced !== undefined)
    output.note(`the writes of lock holders are listed only for the znode itself, such as ${showName(fenced.path)}`);
}

/** The same list, as the field `lastChanges` of `--json`. */
export function lastChangesOf(recent: RecentChanges, options: ListOptions = {}): JsonObject[] {
  return select(recent, options).shown.map(({ writes }) => ({
    at: hexZxid(writes[0]!.zxid - 1n),
    time: timeOf(writes[0]!),
    caller: writes[0]!.caller || null,
    authors: authorsOf(writes),
    writes: writes.length,
    ...summarize(writes),
  }));
}

/** Repeated writes have a limit of their own, so that heartbeats do not displace a mistake. */
function select(
  { timeline }: RecentChanges,
  { limit = LIMIT_DEFAULT, isWanted = () => true }: ListOptions,
): { shown: Activity[]; omitted: number } {
  const wanted = timeline.activities.filter(isWanted);
  const byLastWrite = wanted.toSorted((a, b) => byZxid(a.writes.at(-1)!, b.writes.at(-1)!));
  const lastOf = (isRepeated: boolean): Activity[] =>
    byLastWrite.filter(({ kind }) => (kind === 'repeated') === isRepeated).slice(-limit);
  const kept = new Set([...lastOf(false), ...lastOf(true)]);
  return { shown: wanted.filter((each) => kept.has(each)), omitted: wanted.length - kept.size };
}
