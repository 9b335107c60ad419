import { formatZxid, hexZxid } from '../../base/zxid.js';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.js';
import { canConfirm, confirm } from '../../framework/confirm.js';
import type { Context } from '../../framework/context.js';
import type { OptionValues } from '../../framework/option-values.js';
import { showName } from '../../output/bytes.js';
import { commandLine } from '../../output/command-line.js';
import { CommandError, EXIT_UNKNOWN } from '../../output/explain-error.js';
import { parseMoment, pathInBackup, readBackupSubtree } from '../../transfer/read-backup.js';
import { readSubtree, requirePath } from '../../transfer/read-source.js';
import { EXIT_DIFFERENT, runPlan } from '../../transfer/run-plan.js';
import { dropAcls } from '../../transfer/transfer-options.js';
import { atRequired, earlierZxid, reaches, showOperations } from '../../undo/earlier-state.js';
import { RecentChanges } from '../../undo/recent-changes.js';
import { requireWrites } from '../../undo/require-writes.js';
import { RescueFile } from '../../undo/rescue-file.js';
import { targetOf } from '../../undo/target.js';
import { undoLine } from '../../undo/undo-line.js';
import { undoSteps } from '../../undo/undo-steps.js';

const undoOptions = [
  {
    flags: '--at <zxid|time>',
    summary: 'go back to this zxid or time; default: to just before the last change, or with --from to its end',
  },
  {
    flags: '--from <backup>',
    type: 'file',
    summary: 'take the earlier state from a backup file or a directory of `backup follow`',
  },
  { flags: '--dry-run', summary: 'print the differences, and change nothing' },
  { flags: '--hide-values', summary: 'print only the paths of the differences, as for secrets' },
  { ...dropAcls, summary: 'restore znodes that had a ZooKeeper ACL, although they will have none' },
] as const satisfies readonly OptionSpec[];

type Options = OptionValues<typeof undoOptions>;

/** `undo`: brings a subtree back to an earlier state. */
export const undoCommand: CommandSpec = defineCommand({
  name: 'undo',
  args: '<path>',
  argTypes: ['znode'],
  summary: 'bring a subtree back as it was before its last change, or at a zxid or time',
  teaches:
    'On a terminal, it shows the differences and asks first. Elsewhere it requires --at. It fails ' +
    'if the subtree changes meanwhile, and prints the command that undoes it. Locks, fencing ' +
    'tokens, sequence counters, jobs and queues never go back in time: if they were deleted, they ' +
    'return in their last state. It exits with 4 if some znodes could not be restored safely.',
  examples: ['undo /app', 'undo /app --at 1:42 --dry-run', 'undo /app --from followed --at 2026-03-14T09:30Z'],
  isWrite: true,
  options: undoOptions,
  run: (context, [path = ''], options) => undo(context, path, options),
});

async function undo(context: Context, root: string, options: Options): Promise<number> {
  const beganMs = performance.now();
  const { output } = context;
  const { from, dryRun } = options;
  const fromWords = from === undefined ? [] : ['--from', from];
  const kept = [...fromWords, ...(options.dropAcls ? ['--drop-acls'] : [])];
  requirePath(root);
  const until = options.at === undefined ? undefined : await parseMoment('--at', options.at);
  // Loading a backup takes long, so it comes before the present state is read.
  const backup = from === undefined ? undefined : await readBackupSubtree(from, pathInBackup(context, root), until);
  using present = await readSubtree(context, root, { withAttributes: true });
  const recent = await RecentChanges.read(context, present, (listing) =>
    backup ? listing.rememberedAfter <= backup.zxid : until !== undefined && reaches(listing, until),
  );
  const at = backup?.zxid ?? earlierZxid(root, recent, until, present.zxid);
  if (until === undefined && backup === undefined) showOperations(context, recent.operations());
  if (until === undefined && dryRun !== true && !canConfirm(context)) throw atRequired(context, root, at, kept);
  using past = backup ? { ...backup, root } : await readSubtree(context, root, { at, withAttributes: true });
  output.note(`going back to ${showName(root)} at zxid ${formatZxid(at)}`);
  using target = await targetOf(past, present, recent);
  const steps = undoSteps(target, present, recent.recipes);
  const { notRestored } = target;
  const source = commandLine(['export', root, '--at', hexZxid(at), ...fromWords], context.shell !== undefined);
  const missing = `Not restored: ${notRestored.describe('znode')}, because that could repeat work or replace a newer znode. ${source} prints them.`;
  const again = undoLine(context, root, at, ...kept);
  const rescue = new RescueFile(context, root);
  let isWritten = false;
  try {
    const code = await runPlan(context, {
      result: {
        command: 'undo',
        path: root,
        at: hexZxid(at),
        undoAt: hexZxid(present.zxid),
        notRestored: notRestored.count,
      },
      destination: present,
      options,
      beganMs,
      steps,
      review: async () => [...(backup?.notes ?? []), ...target.notes, ...(notRestored.count > 0 ? [missing] : [])],
      confirm: canConfirm(context)
        ? async () => {
            await confirm(context, 'Apply these changes?');
            await requireWrites(context, past, present.zxid, steps());
          }
        : undefined,
      beforeSplit: async () => {
        if (backup === undefined) await rescue.save(steps(), recent.recipes);
        return `If the command stops, run ${again}.${rescue.hint}`;
      },
      verify: async (zxid) => {
        isWritten = true;
        await requireWrites(context, past, present.zxid, [], zxid);
      },
      get resumeHint(): string {
        return `Run ${again} to finish.${rescue.hint}`;
      },
      changedHint: () =>
        `Review the differences with ${undoLine(context, root, at, ...kept, '--dry-run')}.${rescue.hint}`,
    });
    await rescue.remove();
    if (isWritten) output.note(`${undoLine(context, root, present.zxid)} undoes this`);
    return notRestored.count > 0 && dryRun !== true ? EXIT_DIFFERENT : code;
  } catch (error) {
    if (!(error instanceof CommandError) || error.exitCode !== EXIT_UNKNOWN) await rescue.remove();
    throw error;
  }
}
