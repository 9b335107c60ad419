/** Finds the state that `undo` goes back to. */
import { stat } from 'node:fs/promises';
import type { ChangeListing } from '@zkl/client-sdk/internal/tools';
import type { Until } from '@zkl/server/backup';
import { epochOf, formatZxid, hexZxid } from '../base/format-zxid.ts';
import type { Context } from '../framework/context.ts';
import { commandLine } from '../framework/hints/format-suggested-command.ts';
import { type CommandError, UsageError } from '../output/explain-error.ts';
import { refused } from '../transfer/errors.ts';
import { toBigint } from '../transfer/point-in-time-options.ts';
import { describeLine } from './changes/show-last-changes.ts';
import type { RecentChanges } from './changes/recent-changes.ts';

export const USE_BACKUP =
  "Pass --from with a backup file, a directory of `backup follow`, or a copy of a server's data directory. Make that copy now, before the server trims its log. For a directory, `history <path> -R --from` shows the zxids.";

/** Whether a change history has every change after that moment. */
export function reaches({ rememberedAfter, sinceMs }: ChangeListing, until: Until): boolean {
  return 'zxid' in until ? rememberedAfter <= toBigint(until.zxid) : sinceMs <= until.timeMs;
}

/** What the source cannot tell about the earlier state. With any of these, the exit code is 4. */
export function unknownParts({ listing, lines }: RecentChanges, at: bigint, isBackup: boolean): string[] {
  if (isBackup) {
    const wasDiscarded = listing.epochEnds.some((end) => epochOf(end) === epochOf(at) && end < at);
    const note = `The cluster never committed zxid ${hexZxid(at)}, so some values may be wrong. Pass an earlier --at, or another server's data directory.`;
    return wasDiscarded ? [note] : [];
  }
  const cut = lines.find(({ mayBeCut, changes: [first] }) => mayBeCut && first!.zxid === at + 1n);
  const cutNote =
    cut &&
    `This change may have begun before the change history does: ${describeLine(cut)}. For all of it, pass --from with a backup or a copy of a data directory.`;
  return [cutNote, partialNote(listing, at)].filter((note) => note !== undefined);
}

/** Undefined unless the listing may lack values that have changed since `at`. */
export function partialNote({ partialThrough }: ChangeListing, at: bigint): string | undefined {
  if (at >= partialThrough) return undefined;
  return `Up to zxid ${hexZxid(partialThrough)}, the servers have forgotten changes of TTL znodes or of containers with a value, so those may be missing or newer. A backup or a copy of a data directory has them: see --from.`;
}

/**
 * The zxid of the last write up to a moment, which `requirePast` has checked.
 *
 * @throws CommandError HISTORY_GONE
 */
export function earlierZxid(root: string, recent: RecentChanges, until: Until, presentZxid: bigint): bigint {
  const { listing } = recent;
  if (!reaches(listing, until)) throw historyGone(`no longer has all changes of ${root} since then`, listing);
  if ('zxid' in until) return toBigint(until.zxid);
  const next = listing.changes.find(({ timeMs }) => timeMs > until.timeMs);
  return next === undefined ? presentZxid : next.zxid - 1n;
}

export function historyGone(problem: string, { rememberedAfter, sinceMs }: ChangeListing): CommandError {
  const start = `zxid ${formatZxid(rememberedAfter)}, about ${new Date(sinceMs).toISOString()}`;
  return refused(
    'HISTORY_GONE',
    `the servers' change history ${problem}: it starts after ${start}`,
    `${USE_BACKUP} For a single znode, \`history <path>\` may still show earlier values.`,
  );
}

/** The end of a log already includes the mistake. @throws UsageError */
export async function requireFile(context: Context, root: string, from: string): Promise<void> {
  if ((await stat(from).catch(() => undefined))?.isDirectory() !== true) return;
  const history = commandLine(context, ['history', root, '-R', '--from', from]);
  throw new UsageError(
    'with a directory, --from requires --at; nothing was changed',
    `Pass a time before the mistake. ${history} lists the changes with their times.`,
  );
}
