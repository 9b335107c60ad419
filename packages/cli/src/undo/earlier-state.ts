/** Finds the state that `undo` goes back to. */
import { stat } from 'node:fs/promises';
import type { ChangeListing } from '@zkl/client-sdk/internal';
import type { Until } from '@zkl/server/backup';
import { formatZxid } from '../base/zxid.js';
import { canConfirm } from '../framework/confirm.js';
import type { Context } from '../framework/context.js';
import { commandLine } from '../framework/command-line.js';
import { type CommandError, UsageError } from '../output/explain-error.js';
import { refused } from '../transfer/errors.js';
import { toBigint } from '../transfer/moment.js';
import { showNotes } from '../transfer/report.js';
import type { Snapshot } from '../transfer/snapshot.js';
import { showLastChanges } from './change-list.js';
import { type Doubts, doubtsAbout, type Origin } from './doubts.js';
import type { RecentChanges } from './recent-changes.js';
import { undoLine } from './undo-line.js';

export const USE_BACKUP =
  "Pass --from with a backup file, a directory of `backup follow`, or a copy of a server's data directory. Make that copy now, before the server trims its log. For a directory, `history <path> -R --from` shows the zxids.";

/** Whether a change history has every change after that moment. */
export function reaches({ rememberedAfter, sinceMs }: ChangeListing, until: Until): boolean {
  return 'zxid' in until ? rememberedAfter <= toBigint(until.zxid) : sinceMs <= until.timeMs;
}

/** What `undo` has read and was given. `kept` are the options that a printed command repeats. */
interface Request {
  readonly present: Snapshot;
  readonly until: Until | undefined;
  readonly backup: Pick<Snapshot, 'zxid'> | undefined;
  readonly origin: Origin;
  readonly by: ReadonlySet<bigint> | undefined;
  readonly dryRun: boolean | undefined;
  readonly kept: readonly string[];
}

/** Chooses the zxid to go back to, and lists the last changes if the user may want another. */
export function chooseMoment(
  context: Context,
  recent: RecentChanges,
  { present, until, backup, origin, by, dryRun, kept }: Request,
): { readonly at: bigint; readonly doubts: Doubts } {
  const at = backup?.zxid ?? earlierZxid(present.root, recent, until, present.zxid);
  const { timeline } = recent;
  const takesNothingBack = (timeline.operations.at(-1)?.writes.at(-1)?.zxid ?? 0n) <= at;
  if (takesNothingBack || (until === undefined && backup === undefined)) showLastChanges(context, recent);
  const operations = timeline.operations.filter(({ writes }) => writes.some(({ author }) => by?.has(author) ?? true));
  const doubts = doubtsAbout(recent.listing, { ...timeline, operations }, at, until, origin);
  if (until !== undefined || dryRun === true || canConfirm(context)) return { at, doubts };
  showNotes(context.output, doubts.notes);
  throw atRequired(context, present.root, doubts.betterAt ?? at, kept);
}

/**
 * The zxid for `--at`, which `requirePast` has checked, or the one just before the last part
 * of the last operation.
 *
 * @throws CommandError HISTORY_GONE, NO_CHANGE
 */
export function earlierZxid(
  root: string,
  recent: RecentChanges,
  until: Until | undefined,
  presentZxid: bigint,
): bigint {
  const { listing } = recent;
  if (until === undefined) {
    const last = recent.timeline.operations.at(-1);
    if (last !== undefined) return last.parts.at(-1)! - 1n;
    if (listing.rememberedAfter > 0n) throw historyGone(`has no change of ${root} that can be undone`, listing);
    throw refused('NO_CHANGE', `${root} has no change that can be undone`, 'Check the path with `history <path>`.');
  }
  if (!reaches(listing, until)) throw historyGone(`no longer has all changes of ${root} since then`, listing);
  if ('zxid' in until) return toBigint(until.zxid);
  const next = listing.changes.find(({ timeMs }) => timeMs > until.timeMs);
  return next === undefined ? presentZxid : next.zxid - 1n;
}

function historyGone(problem: string, { rememberedAfter, sinceMs }: ChangeListing): CommandError {
  const start = `zxid ${formatZxid(rememberedAfter)}, about ${new Date(sinceMs).toISOString()}`;
  return refused(
    'HISTORY_GONE',
    `the servers' change history ${problem}: it starts after ${start}`,
    `${USE_BACKUP} For a single znode, \`history <path>\` may still show earlier values.`,
  );
}

/** In a script, the last change may be another one than its author has in mind. */
function atRequired(context: Context, root: string, at: bigint, options: readonly string[]): UsageError {
  return new UsageError(
    'without a terminal to ask on, undo requires --at; nothing was changed',
    `Review the differences with --dry-run, then run ${undoLine(context, root, at, ...options)}.`,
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
