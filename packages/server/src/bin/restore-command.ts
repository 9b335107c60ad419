import { basename } from 'node:path';
import { Option, type Command } from 'commander';
import { rewriteCommandHint } from '../base/command-line/rewrite-command-hints.ts';
import { idsOf } from '../options/parse-member-addresses.ts';
import type { ServerOptions } from '../options/resolve-options.ts';
import { importZooKeeper, restore, type InteractiveRequest } from '../restore-server.ts';
import { STANDARD_INPUT } from '../backup/frames.ts';
import { findSourceVia } from '../backup/restore/remote/fetch-source.ts';
import type { RestoreReport } from '../backup/restore/restore-types.ts';
import { confirmNoRestore } from './confirm-no-restore.ts';
import { addOptionFlags, loadOptionsAndWarn } from './option-flags.ts';

interface Flags {
  readonly until?: string;
  readonly via?: string;
  readonly afterToken?: string;
  readonly afterEpoch?: number;
  readonly wait: boolean;
  readonly copy?: boolean;
  readonly json?: boolean;
  readonly keepSessions?: boolean;
  readonly withoutLog?: boolean;
}

type Request = Omit<InteractiveRequest, 'from'> & { readonly keepSessions: boolean | undefined };

/**
 * Adds `zkl-server restore`. Progress goes to standard error, and the final report to standard
 * output.
 */
export function addRestoreCommand(program: Command): void {
  const command = program
    .command('restore')
    .description("create this server's data directory from a backup, or from the data directory of a surviving server")
    .argument(
      '<source>',
      'a backup file or - (standard input), a directory of backups, a directory written by "zkl backup follow", or a data directory',
    )
    .option('--until <time|zxid>', 'the last write to keep: 2026-03-14T09:30:00Z, or 0x100000002')
    .addOption(new Option('--via <host:port>', 'the "serve-backups" that reads the source').hideHelp());
  addAction(command, (options, request) => {
    const [source] = command.args as [string];
    const { via } = command.opts<Flags>();
    const find = via === undefined ? undefined : findSourceVia(via);
    return restore(options, { ...request, from: source === '-' ? STANDARD_INPUT : source }, find);
  });
}

/** Adds `zkl-server import`, which is a restore from ZooKeeper's files. */
export function addImportCommand(program: Command): void {
  const command = program
    .command('import')
    .description("create this server's data directory from the files of a stopped ZooKeeper server")
    .argument('<dir>', "ZooKeeper's dataDir")
    .argument('[log-dir]', "ZooKeeper's dataLogDir, if it has one")
    .option('--keep-sessions', "keep ZooKeeper's sessions and ephemeral znodes, instead of waiting until they expire")
    .option('--without-log', 'accept a snapshot without a transaction log, as from a backup; later writes are lost');
  addAction(command, (options, { keepSessions = false, ...request }) =>
    importZooKeeper(options, {
      ...request,
      directories: command.args,
      keepSessions,
      withoutLog: command.opts<Flags>().withoutLog,
      onFileProgress,
    }),
  );
}

/** Adds the flags and the output that both commands share. */
function addAction(command: Command, run: (options: ServerOptions, request: Request) => Promise<RestoreReport>): void {
  command
    .option(
      '--after-token <token>',
      'the greatest fencing token in use, if the cluster was restored after the source was written',
    )
    .option(
      '--after-epoch <number>',
      'the epoch that the last restore printed, or 0 if there was none; a source from before the last Thursday needs this or --after-token',
      parseInteger,
    )
    .option('--no-wait', 'do not wait for the old sessions to expire; safe only if all clients have stopped')
    .option('--copy', 'create an independent second cluster instead of replacing the original')
    .option('--json', 'print the report as JSON');
  addOptionFlags(command).action(async () => {
    const { until, afterToken, afterEpoch, wait, copy, json, keepSessions } = command.opts<Flags>();
    const { options } = loadOptionsAndWarn(command);
    // As PID 1 in a container, the process would ignore signals that have no handler. A restore is
    // safe to interrupt at any point.
    for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => interrupt(command.name()));
    const request = { until, afterToken, afterEpoch, wait, copy, keepSessions, onProgress: console.error };
    const report = await run(options, { ...request, confirmNoRestore });
    const nextSteps = nextStepsOf(report, options);
    if (json !== true) console.log(describe(report, nextSteps));
    else console.log(JSON.stringify({ ...report, nextSteps }, withZxidsAsText, 2));
  });
}

/** On a terminal, shows one line that it overwrites, and erases it at the end of each file. */
function onFileProgress(path: string, fraction: number): void {
  const line = fraction < 1 ? `Reading ${basename(path)}: ${Math.floor(100 * fraction)} %` : '';
  if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K${line}`);
}

function interrupt(name: string): never {
  console.error(`zkl-server: the ${name} was interrupted. No data was lost: run it again`);
  process.exit(1);
}

function parseInteger(text: string): number {
  return /^\d+$/.test(text) ? Number(text) : NaN;
}

function hex(zxid: bigint): string {
  return `0x${zxid.toString(16)}`;
}

function withZxidsAsText(_key: string, value: unknown): unknown {
  return typeof value === 'bigint' ? hex(value) : value;
}

function describe(report: RestoreReport, nextSteps: readonly string[]): string {
  const { source, parentHistory } = report;
  const rest = source.committedZxid < source.zxid ? '; later writes may have been acknowledged, and are kept' : '';
  return [
    `${source.kind === 'zookeeper' ? 'Imported into' : 'Restored'} ${report.dataFolder}`,
    `  from            ${source.path}`,
    `  last write      ${hex(source.zxid)}, ${new Date(source.timeMs).toISOString()}`,
    `  committed       up to ${hex(source.committedZxid)}${rest}`,
    `  znodes          ${report.znodes}`,
    report.sessionsKept > 0 ? `  sessions kept   ${report.sessionsKept}` : `  sessions ended  ${report.sessionsEnded}`,
    `  cluster UUID    ${report.history}${parentHistory === undefined ? '' : `, replaces ${parentHistory}`}`,
    `  epoch           ${report.epoch} (write it down: a later restore may need it as --after-epoch)`,
    ...report.warnings.map((warning) => `\nwarning: ${warning.replaceAll('. ', '.\n  ')}`),
    '\nNext steps:',
    ...nextSteps.map((step, at) => `  ${at + 1}. ${step}`),
  ].join('\n');
}

function nextStepsOf({ oldDataFolder }: RestoreReport, options: ServerOptions): string[] {
  const ids = idsOf(options.members).filter((id) => id !== options.serverId);
  const others = `server${ids.length === 1 ? '' : 's'} ${ids.join(', ')}`;
  return [
    ids.length > 0 && `On ${others}: move the data directory away, if there is one. Do not restore there.`,
    `Start server ${options.serverId} with the same options as this command.`,
    ids.length > 0 && `Start ${others} with --initial-cluster-state existing (ZKL_INITIAL_CLUSTER_STATE=existing).`,
    rewriteCommandHint('Check with "zkl status" that every server is serving. Then save a backup.'),
    oldDataFolder !== undefined && `Remove the old data when you no longer need it: ${oldDataFolder}`,
  ].filter((step) => step !== false);
}
