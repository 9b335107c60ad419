import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import { integerFlag } from '../../framework/arguments/option-parsers.ts';
import { dropAcls } from '../../transfer/transfer-options.ts';
import { limitHeapGrowth } from './limit-heap-growth.ts';

/** `undo`: takes back the writes that the user names. */
export const undoCommand: CommandSpec = defineCommand({
  name: 'undo',
  args: '<path>',
  argTypes: ['znode'],
  summary: 'take back the changes of a subtree that you choose, or all since a zxid or time',
  explanation:
    'On a terminal, it lists the last changes, asks which to take back, shows the differences and asks ' +
    'again. Elsewhere it requires --at. With --at alone it fails if the subtree changes meanwhile. ' +
    'It prints the command that undoes it. Locks, fencing tokens, what lock holders have written ' +
    'with them, sequence counters, jobs and queues never go back in time: if they were deleted, they ' +
    'return in their last state. It exits with 4, and names the znodes, if anything is not back.',
  examples: [
    'undo /app',
    'undo /app --at 1:42 --dry-run',
    'undo /app --at 1:42 --to 1:50 --by 0x100000004',
    'undo /app --from followed --at 2026-03-14T09:30Z',
  ],
  isWrite: true,
  options: [
    {
      flags: '--at <zxid|time>',
      summary: 'take back the writes after this zxid or time; default: ask, or go back to the state in a backup file',
    },
    { flags: '--to <zxid|time>', summary: 'take back only the writes up to this one, while others keep writing' },
    {
      flags: '--by <client>',
      summary: "take back only this client's writes since --at, while others keep writing; commas separate several",
    },
    {
      flags: '--from <backup>',
      type: 'file',
      summary:
        'take the earlier state from a backup file, a directory of `backup follow`, or a copy of a data directory',
    },
    { ...integerFlag('--limit <n>', 1, 10_000), summary: 'list this many changes, also repeated ones (default: 20)' },
    { flags: '--dry-run', summary: 'print the differences, and change nothing' },
    { flags: '--hide-values', summary: 'print only the paths of the differences, as for secrets' },
    { ...dropAcls, summary: 'restore znodes that had a ZooKeeper ACL, although they will have none' },
  ],
  run: async (context, [path = ''], options) => {
    using _limit = limitHeapGrowth(20);
    return await (await import('../../undo/run-undo.ts')).runUndo(context, path, options);
  },
});
