import { fstatSync, statSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { SavedBackup } from '@zkl/client-sdk/backup';
import type { FollowEvent, VerifiedRange } from '@zkl/server/backup';
import { showLines } from '../../output/format-value.ts';
import { CommandError, EXIT_FAILED, UsageError } from '../../output/explain-error.ts';
import type { Output } from '../../output/output.ts';
import { excludeFromGit, hideFromGit, hideMatchesFromGit } from '../../secrets/hide-from-git.ts';
import { formatZxid, hexZxid } from '../../base/format-zxid.ts';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import { callOptions, type Context } from '../../framework/context.ts';
import { durationFlag, integerFlag } from '../../framework/arguments/option-parsers.ts';

const YEAR_MS = 365 * 86_400_000;
/** Larger than the largest log block that any server configuration allows. */
const LOG_MESSAGE_BYTES_MAX = 128 << 20;
const keepFlag = integerFlag('--keep <n>', 1, 1_000_000);

const saveOptions = [
  { flags: '--fresh', summary: 'have the server take a snapshot first, so that the file needs no log' },
  { ...keepFlag, summary: 'when saving into a directory: number of backups of this cluster to keep' },
] as const satisfies readonly OptionSpec[];

const followOptions = [
  { ...keepFlag, summary: 'number of backups to keep, with the log after them (default: all)' },
  { ...durationFlag('--every <time>', YEAR_MS), summary: 'interval between full backups (default: 1d)' },
  {
    ...integerFlag('--every-bytes <n>', 65_536, 2 ** 40),
    summary: 'also save a full backup after this many bytes of log (default: 268435456)',
  },
] as const satisfies readonly OptionSpec[];

/** The backup commands. Their implementation is imported lazily, when one of them runs. */
export const backupCommands: readonly CommandSpec[] = [
  defineCommand({
    name: 'backup save',
    args: '<target>',
    argTypes: ['file'],
    summary: 'save a backup to a file, into a directory/, or to - (standard output)',
    explanation:
      'A follower confirms with a quorum that it has every acknowledged write, then sends its ' +
      'latest snapshot and the log after it. The file gets its final name only once it is ' +
      'complete and synced to disk. Use `zkl-server restore` to create a cluster from it.',
    examples: ['backup save orders.zklb', 'backup save backups/ --keep 7'],
    options: saveOptions,
    run: (context, [target = ''], options) => save(context, target, options).catch(explainDisk(target)),
  }),
  {
    name: 'backup verify',
    args: '<source>',
    argTypes: ['file'],
    summary: 'check that a backup file, or a directory of backups, can be restored',
    explanation:
      'Restores the data into memory and compares its digest with the digest that the server ' +
      'recorded. This command does not need a cluster.',
    examples: ['backup verify orders.zklb'],
    run: async ({ output, shell }, [source = '']) => {
      const path = source === '-' ? '/dev/stdin' : source;
      if (path === '/dev/stdin' && shell !== undefined) {
        throw new UsageError(
          'cannot read a backup from standard input, because the shell reads its commands there',
          'Specify a file, or run the command outside the shell.',
        );
      }
      const { verifyBackup } = await import('@zkl/server/backup');
      for (const range of await verifyBackup(path)) showRange(output, range);
    },
  },
  defineCommand({
    name: 'backup follow',
    args: '<target>',
    argTypes: ['file'],
    summary: 'continuously copy a backup and all later writes into a directory, until Ctrl-C',
    explanation:
      'Polls a server for committed log blocks five times per second and syncs them to disk. ' +
      'After a restart it resumes where it stopped. `zkl-server restore --until` can restore ' +
      'the state as of any write in the directory.',
    examples: ['backup follow followed --keep 7'],
    options: followOptions,
    run: (context, [target = ''], options) => follow(context, target, options).catch(explainDisk(target)),
  }),
];

async function save(context: Context, target: string, given: OptionValues<typeof saveOptions>): Promise<void> {
  const { output, connection, shell } = context;
  if (target === '-' && (output.isTerminal || output.json || shell !== undefined)) {
    const hint = 'Specify a file, or pipe the output to another command (without --json, and outside the zkl shell).';
    throw new UsageError('a backup is binary, and cannot share standard output with a terminal or other output', hint);
  }
  if (target === '-' && given.keep !== undefined)
    throw new UsageError('--keep requires a directory as the target', 'For example: backups/');
  const client = await connection.client();
  const options = { ...given, ...callOptions(context) };
  const { saveBackup } = await import('@zkl/client-sdk/backup');
  if (target !== '-') await hideFutureFiles(output, target);
  const saved = await (target === '-'
    ? failingAtExit(saveBackup(client, process.stdout, options))
    : saveBackup(client, target, options));
  if (target === '-') output.note(describeSaved(saved));
  else output.answer({ command: 'backup save', ...saved, zxid: hexZxid(saved.zxid) }, () => describeSaved(saved));
  if (saved.path === target) await hideFromGit(output, target);
  // On Linux, this link leads to the file that the shell has opened.
  else if (target === '-' && process.platform === 'linux' && fstatSync(1).isFile())
    await hideFromGit(output, '/dev/stdout');
  if (given.fresh === true && saved.hasLog) {
    output.note(
      `Server ${saved.serverId} could not take a snapshot, so the file also contains log entries. Check the disk of that server.`,
    );
  }
}

/** Hides the temporary file, which a killed save leaves, and all backups of a directory. */
async function hideFutureFiles(output: Output, target: string): Promise<void> {
  const real = await realpath(target).catch(() => undefined);
  const isDirectory = real !== undefined && statSync(real).isDirectory();
  if (isDirectory) await hideMatchesFromGit(output, real, 'zkl-*.zklb');
  if (isDirectory || !/[/\\]$/.test(target))
    await excludeFromGit(isDirectory ? real : dirname(real ?? target), '*.????????????.part');
}

/**
 * `zkl` normally exits with 0 when the reader closes its standard output. While `work` is running,
 * this turns such an exit into a failure, because the backup is incomplete.
 */
async function failingAtExit<T>(work: Promise<T>): Promise<T> {
  const onExit = (): void => {
    process.stderr.write('The backup written to standard output is incomplete.\n');
    process.exitCode ||= EXIT_FAILED;
  };
  process.once('exit', onExit);
  // On failure the handler stays installed: EPIPE may exit the process before the error is shown.
  const result = await work;
  process.off('exit', onExit);
  return result;
}

function describeSaved({ path, zxid, znodes, bytes, serverId, removed }: SavedBackup): string {
  const size = `${znodes.toLocaleString('en')} znodes, ${bytes.toLocaleString('en')} bytes`;
  const saved = `saved ${path ?? 'to standard output'}\n  zxid ${formatZxid(zxid)}, ${size}, from server ${serverId}`;
  return showLines([saved, ...removed.map((old) => `removed ${old}`)].join('\n'));
}

function showRange(output: Output, range: VerifiedRange): void {
  const { path, head, digest, znodes } = range;
  const { clusterId, history, release, level } = head;
  const [from, to] = [momentOf(head), momentOf(range)];
  const savedAt = new Date(head.savedAtMs).toISOString();
  const facts = { path, clusterId, history, release, level, savedAt, from, to, znodes, digest };
  output.answer({ command: 'backup verify', ...facts }, () =>
    [
      `${showLines(path)} is intact${from.zxid === to.zxid ? '' : ', and so is the log after it'}`,
      `  cluster  ${clusterId}, UUID ${history ?? 'none'}, feature level ${level}`,
      `  saved    ${savedAt}, by release ${release}`,
      ...(from.zxid === to.zxid ? [] : [`  from     zxid ${from.zxid}, written ${from.time}`]),
      `  up to    zxid ${to.zxid}, written ${to.time}`,
      `  state    ${znodes.toLocaleString('en')} znodes, digest ${digest}`,
    ].join('\n'),
  );
}

function momentOf({ zxid, timeMs }: Pick<VerifiedRange, 'zxid' | 'timeMs'>): { zxid: string; time: string } {
  return { zxid: hexZxid((BigInt(zxid.epoch) << 32n) | BigInt(zxid.counter)), time: new Date(timeMs).toISOString() };
}

async function follow(
  { connection, output, signal }: Context,
  directory: string,
  { keep, every, everyBytes }: OptionValues<typeof followOptions>,
): Promise<void> {
  if (directory === '' || directory === '-')
    throw new UsageError('`backup follow` requires a directory', 'Specify the path of a new directory.');
  const { followCluster } = await import('@zkl/server/backup');
  await using client = await connection.another({ messageBytesMax: LOG_MESSAGE_BYTES_MAX });
  const onEvent = (event: FollowEvent): void => {
    const time = new Date().toISOString();
    const zxid = 'zxid' in event ? hexZxid(event.zxid) : undefined;
    output.answer({ command: 'backup follow', time, ...event, zxid }, () => showLines(`${time}  ${wordsOf(event)}`));
  };
  const { backupSource } = await import('@zkl/client-sdk/backup');
  await hideMatchesFromGit(output, directory, 'follow-*.zkl?');
  await excludeFromGit(directory, 'follow-*.part');
  await followCluster(backupSource(client), directory, { signal, keep, everyMs: every, everyBytes, onEvent });
}

function wordsOf(event: FollowEvent): string {
  switch (event.kind) {
    case 'saved':
      return `saved ${event.path}`;
    case 'following':
      return `caught up to ${formatZxid(event.zxid)}; following new writes`;
    case 'waiting':
      return `waiting for the cluster: ${event.reason}`;
    case 'gap':
      return `gap in the log, continuing with a new full backup: ${event.reason}`;
  }
}

const DISK_HINTS: Readonly<Record<string, string>> = {
  ENOSPC: 'Free some disk space. Older backups are removed only after the new one is complete.',
  ENOENT: 'Create the directory first.',
  EMFILE: 'Raise the limit on open files (ulimit -n).',
  ENFILE: "Raise the system's limit on open files (fs.file-max).",
};

function explainDisk(target: string): (error: NodeJS.ErrnoException) => never {
  return (error) => {
    if (error.syscall === undefined || error.code === undefined) throw error;
    const hint = DISK_HINTS[error.code] ?? 'Choose a path that this user can write to.';
    throw new CommandError(error.code, `writing to ${target} failed: ${error.message}`, hint);
  };
}
