import { realpath, stat, writeFile } from 'node:fs/promises';
import { replaceFile } from '../../base/replace-file.ts';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import { answer, type Context } from '../../framework/context.ts';
import { escapeName } from '../../output/format-value.ts';
import { CommandError } from '../../output/explain-error.ts';
import type { JsonObject } from '../../output/output.ts';
import { countOf } from '../../output/stat.ts';
import { formatZxid, hexZxid } from '../../base/format-zxid.ts';
import { parseMoment } from '../../transfer/point-in-time-options.ts';
import { pathInBackup, readBackupSubtree } from '../../transfer/read-backup.ts';
import { requirePath, Source } from '../../transfer/read-source.ts';
import { Examples, inChunks, printAll, showNotes } from '../../transfer/print-progress.ts';
import { exportText } from '../../transfer/write-export.ts';
import { limitHeapGrowth } from './limit-heap-growth.ts';

const exportOptions = [
  { flags: '--at <zxid|time>', summary: 'export the state at this zxid or time' },
  {
    flags: '--from <backup>',
    type: 'file',
    summary: 'read a backup file, a directory of `backup follow` or a copy of a data directory instead of the cluster',
  },
  { flags: '--all-counters', summary: 'also keep the sequence counters of znodes that have no sequential child now' },
  {
    flags: '--to-file <file>',
    type: 'file',
    summary: 'write to this file, which is replaced only if the export succeeds; default: standard output',
  },
] as const satisfies readonly OptionSpec[];

type Options = OptionValues<typeof exportOptions>;

/** `export`: a subtree as JSON. */
export const exportCommand: CommandSpec = defineCommand({
  name: 'export',
  args: '<path>',
  argTypes: ['znode'],
  summary: 'write a subtree as JSON, as it was at one zxid',
  explanation:
    'The export is consistent even while other clients write. It has one line per znode, sorted by ' +
    'path, so that it can be kept in git. Binary values are stored as base64. Containers, TTLs ' +
    'and the counters of queues are included. Ephemeral znodes, quotas and ZooKeeper ACLs are ' +
    'left out, with a note. --from needs no server, but about as much memory as one.',
  examples: [
    'export /app',
    'export /app --at 1:42 --all-counters --to-file app.json',
    'export /app --from followed --at 2026-03-14T09:30Z --all-counters',
  ],
  options: exportOptions,
  run: (context, [path = ''], options) => exportSubtree(context, path, options),
});

async function readSource(context: Context, path: string, { at, from }: Options): Promise<Source> {
  const until = at === undefined ? undefined : parseMoment('--at', at);
  if (from !== undefined) {
    requirePath(path);
    return new Source({ ...(await readBackupSubtree(from, pathInBackup(context, path), until)), root: path });
  }
  if (until === undefined) return Source.read(context, path);
  return (await import('../../undo/read-earlier-subtree.ts')).readEarlierSource(context, path, until);
}

async function exportSubtree(context: Context, path: string, options: Options): Promise<void> {
  const file = options.toFile === '-' ? undefined : options.toFile;
  const { output, signal } = context;
  const beganMs = performance.now();
  using _limit = limitHeapGrowth();
  using source = await readSource(context, path, options);
  if (options.allCounters !== true) source.omittedSequences = new Examples();
  const { zxid: exportedAt } = source.snapshot;
  const notes = (): string[] => {
    const acls = `Left out the ZooKeeper ACL of ${source.acls.describe('znode')}. \`import\` will require --drop-acls.`;
    return source.acls.count > 0 ? [...source.notes, acls] : source.notes;
  };
  const result = (): JsonObject => {
    const { count, ephemerals } = source;
    return {
      command: 'export',
      path,
      file,
      count,
      ephemerals: ephemerals.count,
      zxid: hexZxid(exportedAt),
      notes: notes(),
    };
  };
  if (file === undefined) await printAll(output, exportText(source, output.json ? result : undefined), signal);
  else await saveExport(file, inChunks(exportText(source)), signal);
  showNotes(output, notes());
  const what = `exported ${countOf(source.count, 'znode')} of ${escapeName(path)}`;
  if (file === undefined) return output.note(output.style.quiet(`${what} at zxid ${formatZxid(exportedAt)}`));
  // `answer` would ask the cluster for its leader.
  if (options.from !== undefined)
    return output.answer(result(), () => `${what} at zxid ${formatZxid(exportedAt)} to ${escapeName(file)}`);
  const facts = { zxid: exportedAt, elapsedMs: performance.now() - beganMs };
  await answer(context, facts, result(), () => [`${what} to ${escapeName(file)}`]);
}

/**
 * Replaces a file atomically. Only its owner can read a new file. An existing one keeps its
 * permissions, and a link its target.
 */
async function saveExport(file: string, chunks: Iterable<string>, signal: AbortSignal): Promise<void> {
  const existing = await stat(file).catch(() => undefined);
  try {
    // A pipe or a device must be written to, not replaced.
    if (existing && !existing.isFile()) return await writeFile(file, chunks, { signal });
    await replaceFile(existing ? await realpath(file) : file, chunks, { mode: existing?.mode ?? 0o600, signal });
  } catch (error) {
    if (signal.aborted) throw error;
    const what = `cannot write ${file}: ${(error as Error).message.replaceAll(/\.[\da-f]{8}\.tmp/g, '')}`;
    throw new CommandError('FILE_NOT_WRITTEN', what, 'Check the directory, its permissions and the free space.');
  }
}
