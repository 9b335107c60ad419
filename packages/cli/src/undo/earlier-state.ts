/** Finds the state that `undo` goes back to. */
import { stat } from 'node:fs/promises';
import type { ChangeListing } from '@zkl/client-sdk/internal';
import type { Until } from '@zkl/server/backup';
import { formatZxid, hexZxid } from '../base/zxid.js';
import type { Context } from '../framework/context.js';
import { showName } from '../output/bytes.js';
import { commandLine } from '../framework/command-line.js';
import { type CommandError, UsageError } from '../output/explain-error.js';
import { refused } from '../transfer/errors.js';
import { toBigint } from '../transfer/read-backup.js';
import type { Operation, RecentChanges } from './recent-changes.js';
import { undoLine } from './undo-line.js';

const OPERATIONS_SHOWN = 5;
const USE_BACKUP = 'Pass --from with a backup file, or with a directory of `backup follow` and --at.';

/** Whether a change history has every change after that moment. */
export function reaches({ rememberedAfter, sinceMs }: ChangeListing, until: Until): boolean {
  return 'zxid' in until ? rememberedAfter <= toBigint(until.zxid) : sinceMs <= until.timeMs;
}

/**
 * The zxid for `--at`, or the one just before the last operation.
 *
 * @throws CommandError HISTORY_GONE, NO_CHANGE, UNIMPLEMENTED
 */
export function earlierZxid(
  root: string,
  recent: RecentChanges,
  until: Until | undefined,
  presentZxid: bigint,
): bigint {
  const { listing } = recent;
  if (listing === undefined)
    throw refused(
      'UNIMPLEMENTED',
      'servers before release 0.11 do not list the changes of a subtree',
      `Upgrade them. ${USE_BACKUP.replace('Pass', 'Or pass')}`,
    );
  if (until === undefined) {
    const last = recent.operations().at(-1);
    if (last !== undefined) return last.zxid - 1n;
    if (listing.rememberedAfter > 0n) throw historyGone(`has no change of ${root} that can be undone`, listing);
    throw refused('NO_CHANGE', `${root} has no change that can be undone`, 'Check the path with `history <path>`.');
  }
  if (!reaches(listing, until)) throw historyGone(`no longer has all changes of ${root} since then`, listing);
  if ('zxid' in until) {
    const at = toBigint(until.zxid);
    if (at <= presentZxid) return at;
    const what = `zxid ${formatZxid(at)} is after the last write, ${formatZxid(presentZxid)}`;
    throw new UsageError(what, 'Check the zxid. A time needs its date and zone, such as 2026-03-14T09:30Z.');
  }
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

/** Lists the last operations, each with the `--at` that undoes it and all later ones. */
export function showOperations({ output }: Context, operations: readonly Operation[]): void {
  if (operations.length > 0) output.note('the last changes, each with the option that goes back to before it:');
  for (const { zxid, timeMs, caller, counts, example } of operations.slice(-OPERATIONS_SHOWN)) {
    const kinds = Object.entries(counts).filter(([, count]) => count > 0);
    const what = kinds.map(([type, count]) => `${count} ${type}`).join(', ');
    const more = counts.created + counts.set + counts.deleted > 1 ? ', ...' : '';
    const when = new Date(timeMs).toISOString();
    output.note(
      `  --at ${hexZxid(zxid - 1n)}  ${when}  ${showName(caller) || '-'}  ${what} (${showName(example)}${more})`,
    );
  }
}

/** In a script, the last change may be another one than its author has in mind. */
export function atRequired(context: Context, root: string, at: bigint, options: readonly string[]): UsageError {
  return new UsageError(
    'without a terminal to ask on, undo requires --at; nothing was changed',
    `Review the differences with --dry-run, then run ${undoLine(context, root, at, ...options)}.`,
  );
}

/** The end of a followed directory already includes the mistake. @throws UsageError */
export async function requireFile(context: Context, root: string, from: string): Promise<void> {
  if ((await stat(from).catch(() => undefined))?.isDirectory() !== true) return;
  const history = commandLine(context, ['history', root, '-R', '--from', from]);
  throw new UsageError(
    'with a directory, --from requires --at; nothing was changed',
    `Pass a time before the mistake. ${history} lists the changes with their times.`,
  );
}
