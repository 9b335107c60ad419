import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.js';
import { dropAcls } from '../../transfer/transfer-options.js';

const undoOptions = [
  {
    flags: '--at <zxid|time>',
    summary: 'go back to this zxid or time; default: to just before the last change, or to the state in a backup file',
  },
  {
    flags: '--by <client>',
    summary: "take back only this client's writes since --at, while others keep writing; commas separate several",
  },
  {
    flags: '--from <backup>',
    type: 'file',
    summary: 'take the earlier state from a backup file, a directory of `backup follow`, or a copy of a data directory',
  },
  { flags: '--dry-run', summary: 'print the differences, and change nothing' },
  { flags: '--hide-values', summary: 'print only the paths of the differences, as for secrets' },
  { ...dropAcls, summary: 'restore znodes that had a ZooKeeper ACL, although they will have none' },
] as const satisfies readonly OptionSpec[];

/** `undo`: brings a subtree back to an earlier state. */
export const undoCommand: CommandSpec = defineCommand({
  name: 'undo',
  args: '<path>',
  argTypes: ['znode'],
  summary: 'bring a subtree back as it was before its last change, or at a zxid or time',
  teaches:
    'On a terminal, it shows the differences and asks first. Elsewhere it requires --at. It fails ' +
    'if the subtree changes meanwhile, unless you pass --by, and prints the command that undoes it. Locks, fencing ' +
    'tokens, what lock holders have written with them, sequence counters, jobs and queues never go ' +
    'back in time: if they were deleted, they ' +
    'return in their last state. It exits with 4, and names the znodes, if anything is not back.',
  examples: [
    'undo /app',
    'undo /app --at 1:42 --dry-run',
    'undo /app --at 1:42 --by 0x100000004',
    'undo /app --from followed --at 2026-03-14T09:30Z',
  ],
  isWrite: true,
  options: undoOptions,
  run: async (context, [path = ''], options) =>
    (await import('../../undo/run-undo.js')).runUndo(context, path, options),
});
