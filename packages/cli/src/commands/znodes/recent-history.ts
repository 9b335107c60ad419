/** What `history` shows of a whole subtree, from the servers' change history. */
import type { PastChange } from '@zkl/client-sdk/internal/tools';
import { formatZxid, hexZxid } from '../../base/format-zxid.ts';
import { commandLine } from '../../framework/hints/format-suggested-command.ts';
import { callOptions, type Context } from '../../framework/context.ts';
import { countOf } from '../../output/stat.ts';
import { parentOf, toAbsolute } from '../../transfer/subtree-entry.ts';
import { parseMoment, requirePast, toBigint } from '../../transfer/point-in-time-options.ts';
import { readSubtree, requirePath } from '../../transfer/read-source.ts';
import { showNotes } from '../../transfer/print-progress.ts';
import { lastChangesOf, showLastChanges } from '../../undo/changes/show-last-changes.ts';
import { partialNote, reaches } from '../../undo/restore-point.ts';
import { RecentChanges } from '../../undo/changes/recent-changes.ts';
import { type ChangeListOptions, showChange } from './backup-history.ts';
import { limitHeapGrowth } from './limit-heap-growth.ts';

const LIMIT_DEFAULT = 100;

/** Prints the last changes at or below a path, oldest first, and then how to undo them. */
export async function showRecentChanges(
  context: Context,
  path: string,
  options: ChangeListOptions & { readonly limit?: number | undefined },
): Promise<void> {
  const { output } = context;
  const { limit = LIMIT_DEFAULT, recursive } = options;
  requirePath(path);
  const since = options.since === undefined ? undefined : parseMoment('--since', options.since);
  await requirePast(context, path, since);
  using _limit = limitHeapGrowth();
  using present = await readSubtree(context, path, { withAttributes: true });
  const recent = await RecentChanges.read(context, present, (each) => since !== undefined && reaches(each, since));
  const { listing } = recent;
  const isWanted = ({ zxid, timeMs }: Pick<PastChange, 'zxid' | 'timeMs'>): boolean =>
    since === undefined || ('zxid' in since ? zxid > toBigint(since.zxid) : timeMs > since.timeMs);
  const changes = listing.changes.filter((each) => isWanted(each) && (recursive === true || each.path === path));
  const shown = changes.slice(-limit);
  // A change has only the value that it replaced. Its own is that of the next one, or the present.
  const values = new Map<string, Uint8Array | null>(shown.map((each) => [each.path, null]));
  for (const { path: relative, data = null } of present)
    if (values.has(toAbsolute(path, relative))) values.set(toAbsolute(path, relative), data);
  const lines = shown.toReversed().map((change) => {
    const data = values.get(change.path) ?? null;
    values.set(change.path, change.previousData);
    return { ...change, change: change.type, data };
  });
  for (const line of lines.reverse()) showChange(context, line, options);
  const { rememberedAfter } = listing;
  const more = changes.length > shown.length;
  const notes = [partialNote(listing, rememberedAfter)].filter((note) => note !== undefined);
  showNotes(output, notes);
  const range = { rememberedAfter: hexZxid(rememberedAfter), zxid: hexZxid(present.zxid) };
  const list = { limit: options.limit, isWanted };
  const byAuthor = recursive === true && output.json && { lastChanges: lastChangesOf(recent, list) };
  output.answer({ command: 'history', path, changes: shown.length, more, ...range, notes, ...byAuthor }, () => {
    const count = `${more ? `the last ${shown.length} of ` : ''}${countOf(changes.length, 'change')}`;
    const start = rememberedAfter === 0n ? 'every change' : `every change after zxid ${formatZxid(rememberedAfter)}`;
    return output.style.quiet(`${count}${more ? ': see --limit' : ''}; the change history has ${start}`);
  });
  if (!output.json && recursive === true) showLastChanges(context, recent, list);
}

/**
 * Names the `undo` for the highest readable ancestor that was deleted since `zxid`.
 *
 * @param isLocal - The command must not wait for a quorum.
 */
export async function showUndoOfDeletion(
  context: Context,
  path: string,
  zxid: bigint,
  isLocal: boolean,
): Promise<void> {
  const client = await context.connection.client();
  const call = { ...callOptions(context), ...(isLocal && { consistency: 'local' as const }) };
  let top = path;
  for (let parent = parentOf(path); parent !== ''; parent = parentOf(parent)) {
    const versionsOf = async (range: { until?: bigint; limit: number }) =>
      (await client.history(parent, { ...range, ...call }).catch(() => undefined))?.versions ?? [];
    const versions = [
      ...(await versionsOf({ until: zxid, limit: 1 })),
      ...(await versionsOf({ limit: LIMIT_DEFAULT })),
    ];
    if (!versions.some((each) => each.stat === undefined && (each.zxid ?? 0n) >= zxid)) break;
    top = parent;
  }
  context.output.note(`${commandLine(context, ['undo', top])} lists the last changes, and asks which to take back`);
}
