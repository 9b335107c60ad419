import type { ChangeVisitor, Moment } from '@zkl/server/backup';
import { formatZxid, hexZxid } from '../../base/format-zxid.ts';
import type { Context } from '../../framework/context.ts';
import { jsonValue, escapeName, formatValue } from '../../output/format-value.ts';
import { countOf } from '../../output/stat.ts';
import { isBelow, toAbsolute, toRelative } from '../../transfer/subtree-entry.ts';
import { type GivenMoment, parseMoment, requireNotAfter, toBigint } from '../../transfer/point-in-time-options.ts';
import { describeMoment, pathInBackup, readerOf, subtreeOf, znodesOf } from '../../transfer/read-backup.ts';
import { requirePath } from '../../transfer/read-source.ts';
import { showNotes } from '../../transfer/print-progress.ts';
import { lastChangesOf, showLastChanges } from '../../undo/changes/show-last-changes.ts';
import { LoggedChanges } from '../../undo/changes/logged-changes.ts';
import { RecentChanges } from '../../undo/changes/recent-changes.ts';

/** The list by author covers only the end of a long log. */
const LISTED_BYTES_MAX = 64 * 1024 * 1024;
const LISTED_MAX = 100;

/** The options of a `history` that lists changes rather than versions. */
export interface ChangeListOptions {
  readonly since?: string | undefined;
  readonly recursive?: boolean | undefined;
  readonly hideValues?: boolean | undefined;
}

/** A change, or for `existing` a value whose change is not in the directory. */
interface Line {
  readonly zxid: bigint;
  readonly timeMs: number;
  readonly change: 'created' | 'set' | 'deleted' | 'existing';
  readonly path: string;
  readonly caller: string;
  readonly author: bigint;
  readonly data: Uint8Array | null;
}

/** A zxid that could be a time of day is accepted only if the directory has that write. */
async function readSince(reader: Awaited<ReturnType<typeof readerOf>>, text: string): Promise<GivenMoment> {
  const since = parseMoment('--since', text);
  if (since.ambiguity !== undefined) await reader.load(since);
  return since;
}

/** Prints the changes at a path that the log in a directory has, oldest first. */
export async function showBackupHistory(
  context: Context,
  path: string,
  options: ChangeListOptions & { readonly from: string },
): Promise<void> {
  const { output, signal } = context;
  requirePath(path);
  const stored = pathInBackup(context, path);
  const reader = await readerOf(options.from);
  const since = options.since === undefined ? undefined : await readSince(reader, options.since);
  const counts = { changes: 0, gaps: 0 };
  /** Each znode's last version before the range that is shown. */
  const earlier = new Map<string, Line>();
  const showEarlier = (): void => {
    const lines = [...earlier.values()].sort((a, b) => Number(a.zxid - b.zxid));
    for (const line of lines) showChange(context, line, options);
    earlier.clear();
  };
  /** Passes on the changes of the znodes that were asked for. */
  const forLines =
    (onLine: (line: Line) => void): ChangeVisitor['onChange'] =>
    (view, timeMs) => {
      signal.throwIfAborted();
      if (view.path !== stored && !(options.recursive === true && isBelow(view.path, stored))) return;
      const changed = toAbsolute(path, toRelative(stored, view.path));
      const { type: change, zxid, caller, author, data } = view;
      onLine({ change, path: changed, zxid: toBigint(zxid), timeMs, caller, author, data: data?.slice() ?? null });
    };
  const log = options.recursive === true ? new LoggedChanges(context, path, LISTED_BYTES_MAX) : undefined;
  const onChange = forLines((line) => {
    showEarlier();
    showChange(context, line, options);
    counts.changes += 1;
  });
  /** The replay keeps changing it, so it ends as the state after the last write. */
  let last: Parameters<ChangeVisitor['onState']>[0] | undefined;
  const { from, to, warnings } = await reader.replay(options.from, since, {
    onState: (state) => {
      last = state;
      log?.restart({ zxid: state.appliedZxid, timeMs: state.lastWriteMs });
      if (state.get(stored).kind === 'error') return;
      for (const { path: relative, data, stat } of znodesOf(state, stored)) {
        const line = { path: toAbsolute(path, relative), zxid: toBigint(stat.mzxid), timeMs: stat.mtimeMs };
        earlier.set(line.path, { ...line, change: 'existing', caller: '', author: 0n, data: data?.slice() ?? null });
        if (options.recursive !== true) break;
      }
    },
    onEarlierChange: forLines((line) => {
      if (line.change === 'deleted' && line.path !== path) earlier.delete(line.path);
      else earlier.set(line.path, line);
    }),
    onChange: (view, timeMs) => {
      onChange(view, timeMs);
      log?.add(view);
    },
    onGap: (after, through) => {
      showEarlier();
      counts.gaps += 1;
      showGap(context, after, through);
    },
  });
  if (since !== undefined && 'zxid' in since) requireNotAfter(toBigint(since.zxid), toBigint(to.zxid));
  showEarlier();
  showNotes(output, warnings);
  const range = { rememberedAfter: hexZxid(toBigint(from.zxid)), zxid: hexZxid(toBigint(to.zxid)) };
  const recent = log && last && new RecentChanges({ ...subtreeOf(last, stored), root: path }, log.listing);
  const list = { limit: LISTED_MAX };
  const byAuthor = recent && output.json && { lastChanges: lastChangesOf(recent, list) };
  output.answer({ command: 'history', path, ...counts, ...range, notes: warnings, ...byAuthor }, () =>
    output.style.quiet(describeRange(counts, from, to)),
  );
  if (recent && !output.json) showLastChanges(context, recent, { ...list, isFromLog: true });
}

function showGap({ output }: Context, after: Moment, through: Moment): void {
  const gap = { after: hexZxid(toBigint(after.zxid)), through: hexZxid(toBigint(through.zxid)) };
  output.answer({ command: 'history', gap }, () =>
    output.style.warn(`gap: the changes after ${describeMoment(after)}, up to ${describeMoment(through)}, are unknown`),
  );
}

function describeRange(counts: Record<'changes' | 'gaps', number>, from: Moment, to: Moment): string {
  const gaps = counts.gaps === 0 ? '' : ` and ${countOf(counts.gaps, 'gap')}`;
  const found = `${countOf(counts.changes, 'change')}${gaps}`;
  return `${found}; read the log after ${describeMoment(from)}, up to ${describeMoment(to)}`;
}

/** Prints one change. */
export function showChange(
  { output }: Context,
  { change, path, zxid: at, timeMs, caller, author: id, data }: Line,
  { hideValues }: ChangeListOptions,
): void {
  const { style } = output;
  const time = new Date(timeMs).toISOString();
  const value = change === 'deleted' || hideValues === true ? undefined : jsonValue(data);
  const author = id === 0n ? null : hexZxid(id);
  // Scripts select the columns by their position, and match the path or the value at the end.
  const client = author !== null && output.isTerminal ? `  client ${author}` : '';
  output.verbatim(
    { command: 'history', path, at: hexZxid(at), time, caller: caller || null, author, change, ...value },
    () =>
      [
        style.quiet(`${formatZxid(at)}  ${time}${client}`),
        escapeName(caller) || '-',
        `${change} ${escapeName(path)}`,
        ...(value ? [style.value(formatValue(data))] : []),
      ].join('  '),
  );
}
