/** What `history` shows of a whole subtree, from the servers' change history. */
import type { PastChange } from '@zkl/client-sdk/internal';
import { formatZxid, hexZxid } from '../../base/zxid.js';
import { callOptions, type Context } from '../../framework/context.js';
import { countOf } from '../../output/stat.js';
import { isBelow, parentOf, toAbsolute } from '../../transfer/entry.js';
import { parseMoment, requirePast, toBigint } from '../../transfer/moment.js';
import { readSubtree, requirePath } from '../../transfer/read-source.js';
import { showNotes } from '../../transfer/report.js';
import type { Activity } from '../../undo/activities.js';
import { lastChangesOf, showLastChanges } from '../../undo/change-list.js';
import { isSameValue } from '../../undo/decide.js';
import { doubtsAbout, partialNote } from '../../undo/doubts.js';
import { reaches, USE_BACKUP } from '../../undo/earlier-state.js';
import { operationAt } from '../../undo/operations.js';
import { RecentChanges } from '../../undo/recent-changes.js';
import { undoLine } from '../../undo/undo-line.js';
import { type ChangeListOptions, showChange } from './backup-history.js';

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
  const list = { limit, isWanted: ({ writes }: Activity): boolean => isWanted(writes.at(-1)!) };
  const byAuthor = recursive === true && output.json && { lastChanges: lastChangesOf(recent, list) };
  output.answer({ command: 'history', path, changes: shown.length, more, ...range, notes, ...byAuthor }, () => {
    const count = `${more ? `the last ${shown.length} of ` : ''}${countOf(changes.length, 'change', 'changes')}`;
    const start = rememberedAfter === 0n ? 'every change' : `every change after zxid ${formatZxid(rememberedAfter)}`;
    return output.style.quiet(`${count}${more ? ': see --limit' : ''}; the change history has ${start}`);
  });
  if (!output.json && recursive === true) showLastChanges(context, recent, list);
}

/**
 * Prints the command that takes back the whole operation which deleted `path` at `zxid`.
 *
 * @param isLocal - The command must not wait for a quorum, which the list of changes needs.
 * @param hasValue - The znode has a value again. Then only a reaction to the deletion gets a hint.
 */
export async function showUndoOfDeletion(
  context: Context,
  path: string,
  zxid: bigint,
  { isLocal, hasValue }: { readonly isLocal: boolean; readonly hasValue: boolean },
): Promise<void> {
  const { output } = context;
  const { top, atOnce } = await deletedAncestors(context, path, zxid, isLocal);
  const recent = isLocal ? undefined : await readChanges(context, top, zxid);
  if (hasValue && !(recent && isUnrepaired(recent, path, zxid))) return;
  if (recent === undefined) {
    const line = undoLine(context, atOnce, zxid - 1n);
    return output.note(`${line} goes back to before this write. Earlier writes of the same deletion are unknown.`);
  }
  const { listing } = recent;
  if (zxid <= listing.rememberedAfter)
    return output.note(`the deletion has left the change history, so \`undo\` needs another source. ${USE_BACKUP}`);
  const { timeline } = recent;
  const operation = operationAt(timeline.operations, zxid);
  let root = atOnce;
  for (const { changes } of operation?.writes ?? [])
    for (const each of changes) if (each.type === 'deleted' && isBelow(root, each.path)) root = each.path;
  const at = (operation?.parts.findLast((start) => start <= zxid) ?? zxid) - 1n;
  const { notes, isIncomplete } = doubtsAbout(listing, timeline, at, undefined);
  const effect = isIncomplete
    ? 'restores a part of the subtree'
    : 'restores the subtree as it was just before the deletion';
  output.note(`${undoLine(context, root, at)} ${effect}`);
  showNotes(output, notes);
}

/** Whether a znode was created again soon after a deletion, but not all of it is as it was. */
function isUnrepaired(
  { timeline: { operations, reactions }, znodes }: RecentChanges,
  path: string,
  zxid: bigint,
): boolean {
  const writes = operationAt(operations, zxid)?.writes;
  if (writes === undefined || !reactions.isRecreated(path)) return false;
  const [deletion, ...later] = znodes.after(path, zxid - 1n);
  return reactions.hasMissing(writes) || !later.some(({ after }) => isSameValue(after, deletion!.before));
}

/** Undefined if the subtree cannot be read. A missing hint must not fail the command. */
async function readChanges(context: Context, root: string, zxid: bigint): Promise<RecentChanges | undefined> {
  try {
    using present = await readSubtree(context, root, { withAttributes: true });
    return await RecentChanges.read(context, present, ({ rememberedAfter }) => rememberedAfter < zxid);
  } catch (error) {
    if (callOptions(context).signal?.aborted === true) throw error;
    return undefined;
  }
}

/** The highest readable ancestors that were deleted since `zxid`, and in that very write. */
async function deletedAncestors(
  context: Context,
  path: string,
  zxid: bigint,
  isLocal: boolean,
): Promise<{ top: string; atOnce: string }> {
  const client = await context.connection.client();
  const call = { ...callOptions(context), ...(isLocal && { consistency: 'local' as const }) };
  const found = { top: path, atOnce: path };
  for (let parent = parentOf(path); parent !== ''; parent = parentOf(parent)) {
    const versionsOf = async (range: { until?: bigint; limit: number }) =>
      (await client.history(parent, { ...range, ...call }).catch(() => undefined))?.versions ?? [];
    const versions = [
      ...(await versionsOf({ until: zxid, limit: 1 })),
      ...(await versionsOf({ limit: LIMIT_DEFAULT })),
    ];
    const deletion = versions.find((each) => each.stat === undefined && (each.zxid ?? 0n) >= zxid);
    if (deletion === undefined) break;
    found.top = parent;
    if (deletion.zxid === zxid) found.atOnce = parent;
  }
  return found;
}
