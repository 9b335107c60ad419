import type { ZnodeVersion } from '@zkl/client-sdk';
import { jsonValue, escapeName, formatValue } from '../../output/format-value.ts';
import { UsageError } from '../../output/explain-error.ts';
import { jsonStat } from '../../output/stat.ts';
import { formatZxid, hexZxid } from '../../base/format-zxid.ts';
import { historyPath, loadHistory } from '../../shell/history-file.ts';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import { callOptions, type Context } from '../../framework/context.ts';
import { integerFlag } from '../../framework/arguments/option-parsers.ts';
import { showBackupHistory } from './backup-history.ts';
import { readOptions, toReadOptions } from './register-commands.ts';
import { resolvePath } from '../../framework/arguments/znode-paths.ts';

const historyOptions = [
  { ...integerFlag('--limit <n>', 1, 10_000), summary: 'maximum number of versions or changes (default: 100)' },
  {
    flags: '--from <directory>',
    type: 'directory',
    summary: 'read a directory of `backup follow`, or a copy of a data directory, instead of the cluster',
  },
  { flags: '--since <zxid|time>', summary: 'list the changes after this zxid or time' },
  { flags: '-R, --recursive', summary: 'list the changes at and below the path, and how to undo them' },
  { flags: '--hide-values', summary: 'leave out the values, as for secrets' },
  ...readOptions,
] as const satisfies readonly OptionSpec[];

/** `history`: earlier values of a znode, or recent shell commands. */
export const historyCommand: CommandSpec = defineCommand({
  name: 'history',
  args: '[path]',
  summary:
    'show earlier values of a znode, and who wrote them; with a number instead of a path, show recent shell commands',
  explanation:
    'Versions are listed newest first, each with its zxid and its caller. The caller is - if the ' +
    'write had no name in the policy, or if you lack the right observe. Servers keep the last ' +
    '100,000 changes of the whole tree, up to 64 MiB, in memory only, and the last line shows how ' +
    'far back that reaches. Locks do not displace the latest writes to persistent znodes. ' +
    '-R, --since and --from list changes instead, oldest first. On a terminal and with --json, each has ' +
    'its client, as `undo --by` takes it. --from replays the log in a ' +
    'directory, and begins with the versions that were current at --since. That needs no server, but about as much memory as one. `get --at` reads one ' +
    'version in full, `set --from-zxid` restores it, and `undo` a whole subtree.',
  examples: [
    'history /app/config',
    'history /app -R',
    'history /app -R --from followed --since 2026-03-14T09:30Z',
    'history 10',
  ],
  argTypes: ['unresolvedZnode'],
  options: historyOptions,
  run: async (context, [what = '20'], options) =>
    what.startsWith('/') || (context.shell && !/^-?\d+$/.test(what))
      ? showVersions(context, resolvePath(context, what), options)
      : showLines(context, what),
});

async function showVersions(
  context: Context,
  path: string,
  options: OptionValues<typeof historyOptions>,
): Promise<void> {
  const { connection, output } = context;
  const { from, since, recursive } = options;
  const hideValues = options.hideValues === true;
  if (from !== undefined && options.limit !== undefined)
    throw new UsageError('--limit does not work with --from', 'Use --since, or pipe the output to tail.');
  if (from !== undefined) return showBackupHistory(context, path, { from, since, recursive, hideValues });
  if (since !== undefined || recursive === true) {
    if (options.consistency === 'local' || options.atLeast !== undefined)
      throw new UsageError(
        '--consistency local and --at-least do not work with --recursive or --since',
        'Leave them out: the list has every acknowledged write. Without a quorum, pass --from with a copy of a data directory.',
      );
    return (await import('./recent-history.ts')).showRecentChanges(context, path, options);
  }
  const client = await connection.client();
  const limit = options.limit;
  const found = await client.history(path, { ...toReadOptions(options), limit, ...callOptions(context) });
  const { versions, more, rememberedAfter } = found;
  for (const version of versions)
    output.answer({ command: 'history', path, ...jsonVersion(version, hideValues) }, () =>
      formatVersion(version, context, hideValues),
    );
  const end = { versions: versions.length, more, rememberedAfter: hexZxid(rememberedAfter), zxid: hexZxid(found.zxid) };
  output.answer({ command: 'history', path, ...end }, () => {
    const none = versions.length === 0 ? `no versions found for ${escapeName(path)}; ` : '';
    const older = more ? 'older versions exist: see --limit; ' : '';
    const since = rememberedAfter === 0n ? 'every change' : `every change after zxid ${formatZxid(rememberedAfter)}`;
    return output.style.quiet(`${none}${older}the change history has ${since}`);
  });
  // The znode's own previous version can be much older than those of its descendants.
  // A lock or a service may already have created the path again.
  const index = versions.findIndex(({ stat }) => stat === undefined);
  const deletedAt = versions[index]?.zxid;
  if (deletedAt !== undefined && !output.json) {
    const { showUndoOfDeletion } = await import('./recent-history.ts');
    await showUndoOfDeletion(context, path, deletedAt, options.consistency === 'local');
  }
  if (!output.json && versions.length > 0 && versions.every(({ caller }) => caller === undefined))
    output.note(output.style.quiet('callers are shown for recent changes, with a policy and the right observe'));
}

function formatVersion(
  { zxid, stat, data, caller = '-' }: ZnodeVersion,
  { output: { style } }: Context,
  hideValues: boolean,
): string {
  const when = zxid === undefined ? 'earlier' : formatZxid(zxid);
  if (stat === undefined) return `${style.quiet(when)}  ${escapeName(caller)}  ${style.bad('deleted')}`;
  const time = stat.mtime === 0 ? '' : `${new Date(stat.mtime).toISOString()}  `;
  const value = hideValues ? '' : `  ${style.value(formatValue(data))}`;
  return `${style.quiet(`${when}  ${time}`)}${escapeName(caller)}  ${style.quiet(`version ${stat.version}`)}${value}`;
}

function jsonVersion({ zxid, stat, data, caller }: ZnodeVersion, hideValues: boolean) {
  const at = { at: zxid === undefined ? null : hexZxid(zxid), caller: caller ?? null };
  return stat === undefined
    ? { ...at, deleted: true }
    : { ...at, ...(!hideValues && jsonValue(data)), stat: jsonStat(stat) };
}

async function showLines({ output, shell }: Context, count: string): Promise<void> {
  const wanted = Number(count);
  if (!Number.isInteger(wanted) || wanted < 1)
    throw new UsageError(`"${count}" is neither a path nor a number of lines`, 'For example: history /app, history 10');
  const lines = shell?.lines ?? (await loadHistory(historyPath(process.env)));
  const first = Math.max(0, lines.length - wanted);
  for (const [index, line] of lines.slice(first).entries()) {
    const number = first + index + 1;
    output.answer({ command: 'history', number, line }, () => `${String(number).padStart(5)}  ${escapeName(line)}`);
  }
}
