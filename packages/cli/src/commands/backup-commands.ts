import type { SavedBackup } from '@zkl/client-sdk/backup';
import type { FollowEvent, VerifiedRange } from '@zkl/server/backup';
import { showLines } from '../output/bytes.js';
import { CommandError, EXIT_FAILED, UsageError } from '../output/explain-error.js';
import type { Output } from '../output/output.js';
import { formatZxid, hexZxid } from '../output/zxid.js';
import type { CommandSpec } from './command.js';
import { callOptions, type Context } from './context.js';
import { duration, integerIn } from './option-parsers.js';

const YEAR_MS = 365 * 86_400_000;
/** Above the largest block that the options of a server allow. */
const LOG_MESSAGE_BYTES_MAX = 128 << 20;
const parseKeep = integerIn('--keep', 1, 1_000_000);

/** The commands that make and check backups. Their code is loaded when one of them runs. */
export const backupCommands: readonly CommandSpec[] = [
  {
    name: 'backup save',
    args: '<target>',
    summary: 'save all data to a file, into a folder/, or to - (standard output)',
    teaches:
      'A follower makes sure with a quorum that it has every acknowledged write, and sends its newest snapshot and the log since. The file ' +
      'gets its name only when it is whole and on disk. `zkl-server restore` makes a cluster of it.',
    examples: ['backup save orders.zklb', 'backup save backups/ --keep 7'],
    options: [
      { flags: '--fresh', summary: 'have the server take a snapshot first, so that the file needs no log' },
      { flags: '--keep <n>', summary: 'in a folder: keep so many backups of this cluster', parse: parseKeep },
    ],
    run: (context, [target = ''], options) => save(context, target, options).catch(explainDisk(target)),
  },
  {
    name: 'backup verify',
    args: '<source>',
    summary: 'check that a backup file, or a folder of backups, can be restored',
    teaches:
      'It restores the data into memory, and compares their digest with the one that the server had. It needs no cluster.',
    examples: ['backup verify orders.zklb'],
    run: async ({ output }, [source = '']) => {
      const { verifyBackup } = await import('@zkl/server/backup');
      for (const range of await verifyBackup(source === '-' ? '/dev/stdin' : source)) showRange(output, range);
    },
  },
  {
    name: 'backup follow',
    args: '<target>',
    summary: 'keep a backup and every later write in a folder, until Ctrl-C',
    teaches:
      'It asks a server for the committed blocks five times a second, and syncs them. Started again, it goes on where it ended. ' +
      '`zkl-server restore --until` goes back to any write in the folder.',
    examples: ['backup follow followed --keep 7'],
    options: [
      { flags: '--keep <n>', summary: 'keep so many backups, and the log since (default: all)', parse: parseKeep },
      {
        flags: '--every <time>',
        summary: 'save a new backup after so long (default: 1d)',
        parse: duration('--every', YEAR_MS),
      },
      {
        flags: '--every-bytes <n>',
        summary: 'and after so much log (default: 268435456)',
        parse: integerIn('--every-bytes', 65_536, 2 ** 40),
      },
    ],
    run: (context, [target = ''], options) => follow(context, target, options).catch(explainDisk(target)),
  },
];

async function save(context: Context, target: string, given: { fresh?: boolean; keep?: number }): Promise<void> {
  const { output, connection, shell } = context;
  if (target === '-' && (output.isTerminal || output.json || shell !== undefined)) {
    const hint = 'Name a file. Or send it to a pipe, without --json and outside the shell of zkl.';
    throw new UsageError('a backup is binary, and needs the standard output for itself', hint);
  }
  if (target === '-' && given.keep !== undefined) throw new UsageError('--keep needs a folder', 'Name one: backups/.');
  const { saveBackup } = await import('@zkl/client-sdk/backup');
  const client = await connection.client();
  const options = { ...given, ...callOptions(context) };
  const saved = await (target === '-'
    ? failingAtExit(saveBackup(client, process.stdout, options))
    : saveBackup(client, target, options));
  if (target === '-') output.note(describeSaved(saved));
  else output.answer({ command: 'backup save', ...saved, zxid: hexZxid(saved.zxid) }, () => describeSaved(saved));
  if (given.fresh === true && saved.hasLog) {
    output.note(`Server ${saved.serverId} could not take a snapshot, so the file holds log too: look at its disk.`);
  }
}

/** The program ends with 0 when the reader of its output goes away. Half a backup must not. */
async function failingAtExit<T>(work: Promise<T>): Promise<T> {
  const onExit = (): void => {
    process.stderr.write('The backup on the standard output is not whole.\n');
    process.exitCode ||= EXIT_FAILED;
  };
  process.once('exit', onExit);
  // After a failure it stays: the closed pipe may end the program before the error is shown.
  const result = await work;
  process.off('exit', onExit);
  return result;
}

function describeSaved({ path, zxid, znodes, bytes, serverId, removed }: SavedBackup): string {
  const size = `${znodes.toLocaleString('en')} znodes, ${bytes.toLocaleString('en')} bytes`;
  const saved = `saved ${path ?? 'to the standard output'}\n  zxid ${formatZxid(zxid)}, ${size}, from server ${serverId}`;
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
      `${showLines(path)} is whole${from.zxid === to.zxid ? '' : ', with the log after it'}`,
      `  cluster  ${clusterId}, history ${history ?? 'none'}, level ${level}`,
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
  folder: string,
  { keep, every, everyBytes }: { keep?: number; every?: number; everyBytes?: number },
): Promise<void> {
  if (folder === '' || folder === '-') throw new UsageError('`backup follow` needs a folder', 'Name a new one.');
  const { backupSource } = await import('@zkl/client-sdk/backup');
  const { followCluster } = await import('@zkl/server/backup');
  await using client = await connection.another({ messageBytesMax: LOG_MESSAGE_BYTES_MAX });
  const onEvent = (event: FollowEvent): void => {
    const time = new Date().toISOString();
    const zxid = 'zxid' in event ? hexZxid(event.zxid) : undefined;
    output.answer({ command: 'backup follow', time, ...event, zxid }, () => showLines(`${time}  ${wordsOf(event)}`));
  };
  await followCluster(backupSource(client), folder, { signal, keep, everyMs: every, everyBytes, onEvent });
}

function wordsOf(event: FollowEvent): string {
  switch (event.kind) {
    case 'saved':
      return `saved ${event.path}`;
    case 'following':
      return `has all writes up to ${formatZxid(event.zxid)}, and follows`;
    case 'waiting':
      return `waits for the cluster: ${event.reason}`;
    case 'gap':
      return `goes on with a new backup, after a gap: ${event.reason}`;
  }
}

const DISK_HINTS: Readonly<Record<string, string>> = {
  ENOSPC: 'Free some room: older backups are removed only when the new one is whole.',
  ENOENT: 'Make the folder first.',
};

function explainDisk(target: string): (error: NodeJS.ErrnoException) => never {
  return (error) => {
    if (error.syscall === undefined || error.code === undefined) throw error;
    const hint = DISK_HINTS[error.code] ?? 'Name a place that this user can write to.';
    throw new CommandError(error.code, `writing to ${target} has failed: ${error.message}`, hint);
  };
}
