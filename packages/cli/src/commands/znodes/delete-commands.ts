import { type Client, type ConditionalWriteOptions, isZklError } from '@zkl/client-sdk';
import { escapeName } from '../../output/format-value.ts';
import { UsageError } from '../../output/explain-error.ts';
import { countOf } from '../../output/stat.ts';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import { answer, callOptions, type Context, timed } from '../../framework/context.ts';
import { requireNoHeldLock } from './refuse-held-locks.ts';
import { attribution } from './register-commands.ts';
import { conditionOptions, toCondition } from './znode-commands.ts';
import { resolvePath } from '../../framework/arguments/znode-paths.ts';

const breakLocks = {
  flags: '--break-locks',
  summary: 'also delete the znodes of a held lock, which can then get a second holder',
} as const satisfies OptionSpec;

const rmOptions = [
  { flags: '-r, --recursive', summary: 'also delete all descendants' },
  { flags: '-R', summary: 'the same as -r' },
  { flags: '-f, --force', summary: 'ignore paths that do not exist' },
  breakLocks,
] as const satisfies readonly OptionSpec[];

type Options = OptionValues<typeof rmOptions> & OptionValues<typeof conditionOptions>;

/** `delete`, and `rm` with the options of the Unix command. */
export const deleteCommands: readonly CommandSpec[] = [
  defineCommand({
    name: 'delete',
    args: '<path>',
    summary: 'delete a znode, or a whole subtree',
    explanation:
      'A znode that has children can be deleted only with -R. The whole subtree is then deleted ' +
      'atomically at one zxid, so readers never see a partly deleted subtree. That includes the ' +
      'ephemeral znodes of other clients. It refuses to delete a holder or a waiter of a lock.',
    examples: ['delete /app/config', 'delete /app/config --if-mzxid 1:5', 'delete -R /app'],
    argTypes: ['unresolvedZnode'],
    isWrite: true,
    options: [{ flags: '-R, --recursive', summary: 'also delete all descendants' }, breakLocks, ...conditionOptions],
    run: (context, args, options) => remove(context, 'delete', args, options),
  }),
  defineCommand({
    name: 'rm',
    args: '<paths...>',
    summary: 'delete znodes or subtrees: all of them, or none',
    explanation:
      'Like `delete`, but it takes several paths, which it deletes in one transaction. It refuses ' +
      'the root, and a path that ends in `.` or `..`, even with -f. There are no wildcards.',
    examples: ['rm /app/config', 'rm -r /app', 'rm -rf /cache /queue'],
    argTypes: ['unresolvedZnode'],
    isWrite: true,
    options: rmOptions,
    run: (context, args, options) => remove(context, 'rm', args, options),
  }),
];

async function remove(context: Context, command: string, typed: readonly string[], options: Options): Promise<void> {
  const { output } = context;
  const recursive = options.recursive === true || options.R === true;
  const all = [...new Set(typed.map((path) => resolvePath(context, path, { isWrite: true, isDelete: true })))];
  if (all.includes('/'))
    throw new UsageError('the root cannot be deleted; nothing was deleted', 'Name the znodes to delete: see `ls /`.');
  // A path inside another one no longer exists when its turn comes.
  const isCovered = (path: string): boolean => !path.endsWith('/') && all.some((top) => path.startsWith(`${top}/`));
  let paths = recursive ? all.filter((path) => !isCovered(path)) : all;
  const client = await context.connection.client();
  const deletions = paths.map((path) => ({ path, isRecursive: recursive }));
  if (options.breakLocks !== true) await requireNoHeldLock(context, deletions);
  const call = { ...callOptions(context), ...toCondition(options) };
  while (paths.length > 0) {
    try {
      const { result, elapsedMs } = await timed(() => send(client, paths, recursive, call));
      const deleted = result.counts.reduce((sum, count) => sum + count, 0);
      const object = { command, ...(command === 'rm' ? { paths } : { path: paths[0] }), deleted };
      await answer(context, { ...attribution(result), elapsedMs }, object, () =>
        result.counts.map(
          (count, index) =>
            `${output.style.good('deleted')} ${escapeName(paths[index] ?? '')}${count === 1 ? '' : `: ${countOf(count, 'znode')}`}`,
        ),
      );
      return;
    } catch (error) {
      if (options.force !== true || !isZklError(error, 'NO_NODE') || !paths.includes(error.path ?? '')) throw error;
      paths = paths.filter((path) => path !== error.path);
    }
  }
  output.answer({ command, paths, deleted: 0 }, () => 'nothing to delete');
}

/** Deletes all paths at one zxid. `counts` has the number of deleted znodes for each path. */
async function send(
  client: Client,
  paths: readonly string[],
  recursive: boolean,
  { mzxid, version, ...call }: ConditionalWriteOptions,
): Promise<{ readonly zxid: bigint; readonly counts: readonly number[] }> {
  const method = recursive ? 'deleteRecursive' : 'delete';
  // A single call may delete more data than a transaction may.
  if (paths.length === 1) {
    const result = { deleted: 1, ...(await client[method](paths[0] ?? '', { ...call, mzxid, version })) };
    return { ...result, counts: [result.deleted] };
  }
  const transaction = client.transaction();
  for (const path of paths) transaction[method](path);
  const result = await transaction.commit(call);
  return { ...result, counts: result.results.map((step) => (step.kind === 'deleted' ? step.deleted : 1)) };
}
