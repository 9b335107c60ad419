/**
 * The list of a subtree's last changes, from which the user chooses. A line only shortens the
 * list: it says which writes it has, and nothing is taken back unless the user names it.
 */
import type { ChangeListing, PastChange } from '@zkl/client-sdk/internal/tools';
import { hexZxid } from '../../base/format-zxid.ts';
import type { Context } from '../../framework/context.ts';
import { escapeName } from '../../output/format-value.ts';
import type { JsonObject } from '../../output/output.ts';
import { countOf } from '../../output/stat.ts';
import { optionsOf, type Selection } from '../selected-writes.ts';
import { writesOf, type ZnodeChanges } from './znode-changes.ts';

/** One client's successive writes of one kind, without a pause. */
export interface Line {
  /** Oldest first, and never empty. */
  readonly changes: PastChange[];
  writes: number;
  /** The change history begins so shortly before it that it may have had more writes. */
  readonly mayBeCut: boolean;
}

export interface ListOptions {
  readonly limit?: number | undefined;
  /** The changes are those of `--from`, which `undo` then needs too. */
  readonly isFromLog?: boolean;
  /** Selects the lines by their last change. */
  readonly isWanted?: (change: PastChange) => boolean;
}

interface Changes {
  readonly lines: readonly Line[];
  readonly listing: ChangeListing;
  readonly znodes: ZnodeChanges;
}

const PAUSE_MS = 1_000;
const LIMIT_DEFAULT = 20;
/** The highest `--limit` of `undo`. */
const LIMIT_MAX = 10_000;
/** Of lines that change the same znodes, only the last are shown, or heartbeats would be all. */
const REPEATS_MAX = 3;

/** The lines, ordered by their first write. The routine writes of recipes are in none. */
export function linesOf(
  root: string,
  { changes, rememberedAfter, sinceMs }: ChangeListing,
  znodes: ZnodeChanges,
): Line[] {
  const isWhole = rememberedAfter === 0n || (changes[0]?.type === 'created' && changes[0].path === root);
  const lines: Line[] = [];
  const lastOf = new Map<bigint, Line>();
  for (const write of writesOf(changes.filter((change) => !znodes.isRoutine(change)))) {
    const { author, timeMs, type } = write.at(-1)!;
    let line = lastOf.get(author);
    const before = line?.changes.at(-1);
    if (line === undefined || author === 0n || before!.type !== type || timeMs - before!.timeMs > PAUSE_MS) {
      const mayBeCut = line === undefined && !isWhole && timeMs - sinceMs <= PAUSE_MS;
      lines.push((line = { changes: write, writes: 0, mayBeCut }));
      lastOf.set(author, line);
    } else for (const change of write) line.changes.push(change);
    line.writes += 1;
  }
  return lines;
}

/** The narrowest options that include these lines, which must be in the order of the list. */
export function selectionOf(lines: readonly Line[]): Selection {
  const by = new Set(lines.map(({ changes }) => changes[0]!.author));
  const to = lines.map(({ changes }) => changes.at(-1)!.zxid).reduce((a, b) => (a > b ? a : b));
  return { at: lines[0]!.changes[0]!.zxid - 1n, to, by: by.has(0n) ? undefined : by };
}

/** Prints the last lines, and returns them. The first has the number 1. */
export function showLastChanges({ output }: Context, recent: Changes, options: ListOptions = {}): Line[] {
  const { shown, omitted } = select(recent.lines, options);
  const command = options.isFromLog ? 'undo --from' : 'undo';
  if (shown.length > 0) output.note(`the last changes, each with the options of \`${command}\` that take it back:`);
  for (const [index, line] of shown.entries())
    output.note(`${String(index + 1).padStart(3)}  ${describeLine(line)}  ${optionsOf(selectionOf([line])).join(' ')}`);
  const all = options.isFromLog ? 'see above' : `--limit ${Math.min(shown.length + omitted, LIMIT_MAX)} lists more`;
  if (omitted > 0) output.note(`not listed: ${countOf(omitted, 'earlier or repeated line')}; ${all}`);
  const fenced = recent.listing.changes.findLast((change) => recent.znodes.isFencedWrite(change));
  if (fenced !== undefined)
    output.note(`the writes of lock holders are listed only for the znode itself, such as ${escapeName(fenced.path)}`);
  return shown;
}

/** The same list, as the field `lastChanges` of `--json`. */
export function lastChangesOf({ lines }: Changes, options: ListOptions = {}): JsonObject[] {
  return select(lines, options).shown.map((line) => {
    const { at, to, by = [] } = selectionOf([line]);
    const { timeMs, caller, path } = line.changes[0]!;
    const who = { time: new Date(timeMs).toISOString(), caller: caller || null, authors: [...by].map(hexZxid) };
    return { at: hexZxid(at), to: hexZxid(to!), ...who, writes: line.writes, ...countsOf(line), path };
  });
}

/** Such as `2026-03-14T09:41:17.530Z  anna  31 deleted in 31 writes (/app/a, ...)`. */
export function describeLine(line: Line): string {
  const { timeMs, caller, path } = line.changes[0]!;
  const kinds = Object.entries(countsOf(line)).flatMap(([type, count]) => (count > 0 ? [`${count} ${type}`] : []));
  const writes = line.writes > 1 ? ` in ${line.writes} writes` : '';
  const more = line.changes.some((change) => change.path !== path) ? ', ...' : '';
  const what = `${kinds.join(', ')}${writes} (${escapeName(path)}${more})${line.mayBeCut ? ', perhaps more before' : ''}`;
  return `${new Date(timeMs).toISOString()}  ${escapeName(caller) || '-'}  ${what}`;
}

function countsOf({ changes }: Line): Record<PastChange['type'], number> {
  const counts = { created: 0, set: 0, deleted: 0 };
  for (const { type } of changes) counts[type] += 1;
  return counts;
}

/** With a `limit`, repeated lines are shown too. */
function select(lines: readonly Line[], { limit, isWanted }: ListOptions): { shown: Line[]; omitted: number } {
  const wanted = lines.filter(({ changes }) => isWanted?.(changes.at(-1)!) ?? true);
  const repeats = new Map<string, number>();
  const shown: Line[] = [];
  for (const line of wanted.toReversed()) {
    if (shown.length === (limit ?? LIMIT_DEFAULT)) break;
    const key = limit === undefined ? [...new Set(line.changes.map(({ type, path }) => type + path))].join('\0') : '';
    repeats.set(key, (repeats.get(key) ?? 0) + 1);
    if (limit !== undefined || repeats.get(key)! <= REPEATS_MAX) shown.push(line);
  }
  return { shown: shown.reverse(), omitted: wanted.length - shown.length };
}
