/** The command-line options that decide how a plan is checked and run. */
import type { OptionSpec } from '../framework/command.ts';
import { integerFlag, zxid } from '../framework/arguments/option-parsers.ts';
import type { OptionValues } from '../framework/option-values.ts';

/** The `--drop-acls` option of `import`, `cp` and `mv`. */
export const dropAcls = {
  flags: '--drop-acls',
  summary: 'copy znodes that have a ZooKeeper ACL, although the copies will have none',
} as const satisfies OptionSpec;

/** The options that `import` and `apply` share. */
export const synchronizeOptions = [
  { flags: '--dry-run', summary: 'print the differences, and change nothing' },
  { flags: '--check', summary: 'like --dry-run, but exit with 4 if there are differences' },
  { flags: '--hide-values', summary: 'print only the paths of the differences, as for secrets' },
  {
    flags: '--strict',
    summary: 'fail on a syntax error in *.json, *.yaml or *.yml, and on a file that git ignores (the default)',
  },
  { flags: '--no-strict', summary: 'store such files as they are' },
  {
    flags: '--prune',
    summary: 'also delete the znodes that the input does not have, except ephemeral ones and what recipes still need',
  },
  {
    ...integerFlag('--max-delete <n>', 0, 2 ** 31),
    summary: 'change nothing if --prune would delete or clear more znodes than this',
  },
  {
    flags: '--force',
    summary:
      'prune even at /, or with no value in common with the subtree; accept names that look the same; set job records and fencing tokens back, and replace queue items',
  },
  {
    flags: '--base <zxid>',
    summary:
      'apply the differences that a dry run showed at this zxid, and fail if their znodes have changed; with --prune, if any has',
    parse: zxid,
  },
] as const satisfies readonly OptionSpec[];

/** The options that `cp` and `mv` share. */
export const copyOptions = [
  { flags: '--overwrite', summary: 'merge into an existing subtree, and replace the values that differ' },
  {
    flags: '--force',
    summary: 'with --overwrite, even set job records and fencing tokens back, and replace queue items',
  },
  { flags: '--dry-run', summary: 'list the changes, and change nothing' },
  dropAcls,
] as const satisfies readonly OptionSpec[];

/** The values that any of these four commands passes on. */
export type TransferOptions = OptionValues<typeof synchronizeOptions> & OptionValues<typeof copyOptions>;
