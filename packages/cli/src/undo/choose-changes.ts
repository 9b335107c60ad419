/** `undo` without `--at`: the user chooses from the list. There is no default. */
import { commandLine } from '../framework/hints/format-suggested-command.ts';
import { askLine, canConfirm } from '../framework/confirm.ts';
import type { Context } from '../framework/context.ts';
import { CommandError, NO_EFFECT, UsageError } from '../output/explain-error.ts';
import { refused } from '../transfer/errors.ts';
import { readSubtree } from '../transfer/read-source.ts';
import { describeLine, lastChangesOf, type Line, selectionOf, showLastChanges } from './changes/show-last-changes.ts';
import { historyGone } from './restore-point.ts';
import { RecentChanges } from './changes/recent-changes.ts';
import { isSelected, type Selection } from './selected-writes.ts';

/** @returns Undefined after a dry run without a terminal, which only lists. */
export async function chooseChanges(
  context: Context,
  root: string,
  { dryRun, limit }: { readonly dryRun?: boolean | undefined; readonly limit?: number | undefined },
): Promise<Selection | undefined> {
  using present = await readSubtree(context, root, { withAttributes: true });
  const recent = await RecentChanges.read(context, present, () => false);
  const { listing } = recent;
  if (recent.lines.length === 0) {
    if (listing.rememberedAfter > 0n) throw historyGone(`has no change of ${root} that can be undone`, listing);
    throw refused('NO_CHANGE', `${root} has no change that can be undone`, 'Check the path with `history <path>`.');
  }
  const shown = showLastChanges(context, recent, { limit });
  if (!canConfirm(context)) {
    const hint = `Add the options of a line to ${commandLine(context, ['undo', root, '--dry-run'])}.`;
    if (dryRun !== true)
      throw new UsageError('without a terminal to ask on, undo requires --at; nothing was changed', hint);
    const result = { command: 'undo', path: root, dryRun, at: null, complete: false };
    context.output.answer({ ...result, lastChanges: lastChangesOf(recent, { limit }) }, () => hint);
    return undefined;
  }
  const chosen = parseChoice(await askLine(context, 'Take back which lines? (such as 3, or 2-4,6) '), shown);
  const selection = selectionOf(chosen);
  const skipped = recent.lines.find(
    (line) => !chosen.includes(line) && line.changes.some((change) => isSelected(selection, change)),
  );
  if (skipped === undefined) return selection;
  throw new UsageError(
    `a change that you have not chosen lies between those lines; nothing was changed: ${describeLine(skipped)}`,
    'Choose it too, with --limit if it is not listed, or take the lines back one at a time, the latest first.',
  );
}

/** @throws CommandError CANCELLED unless the answer has only numbers and ranges of the list. */
function parseChoice(answer: string, shown: readonly Line[]): Line[] {
  const ranges = answer
    .replaceAll(/ *- */g, '-')
    .split(/[ ,]+/)
    .map((word) => /^(\d+)(?:-(\d+))?$/.exec(word) ?? []);
  const bounds = ranges.map(([, first, last = first]) => [Number(first), Number(last)] as const);
  if (!bounds.every(([first, last]) => first >= 1 && first <= last && last <= shown.length))
    throw new CommandError(
      'CANCELLED',
      'the answer names no lines of the list',
      `Answer with numbers from 1 to ${shown.length}.`,
      { effect: NO_EFFECT },
    );
  return shown.filter((_, index) => bounds.some(([first, last]) => index + 1 >= first && index < last));
}
