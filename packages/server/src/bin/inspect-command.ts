import type { Command } from 'commander';
import { formatZxid, type Zxid } from '@zkl/consensus';
import { inspectFolder, type FolderInspection, type InspectedSegment, type InspectedSnapshot } from '@zkl/log-store';
import { isFollowFolder } from '../backup/continuous-backup-file-names.ts';
import { EXIT_CODES, ServerError } from '../base/errors/server-error.ts';
import { formatTable } from './format-table.ts';
import { inspectFollowFolder } from './inspect-continuous-backup.ts';
import { describeMemberList, recordPrinter } from './inspect-records.ts';

/**
 * Adds `zkl-server inspect <directory>`, which prints the contents of a data directory without
 * modifying it. Exits with 4 if the data is damaged, and with 2 if there is none.
 */
export function addInspectCommand(program: Command): void {
  program
    .command('inspect')
    .description('print the identity, epochs, log, snapshots and any damage of a data directory; read-only')
    .argument('<directory>', 'the data directory of a stopped server, or a directory written by "zkl backup follow"')
    .option('--json', 'print JSON')
    .option('--records', 'first print every write in the log; with --json, one JSON object per line')
    .action(async (directory: string, flags: { json?: boolean; records?: boolean }) => {
      if (await isFollowFolder(directory)) return inspectFollowFolder(directory, flags);
      const inspection = await inspectFolder(
        directory,
        flags.records === true ? recordPrinter(flags.json === true) : {},
      );
      console.log(flags.json === true ? toJson(inspection, indentOf(flags)) : describe(inspection));
      if (isDamaged(inspection)) process.exitCode = EXIT_CODES.DAMAGE;
      else if (inspection.identity === undefined && inspection.segments.length + inspection.snapshots.length === 0)
        throw new ServerError('CONFIGURATION', `${directory} has no data of a server: check the path`);
    });
}

/** With `--records` the output is JSON Lines, so the summary must fit on one line too. */
function indentOf({ records }: { readonly records?: boolean }): number {
  return records === true ? 0 : 2;
}

function isDamaged({ faults, notedDamage }: FolderInspection): boolean {
  return faults.length > 0 || notedDamage !== undefined;
}

/** Converts the inspection to plain JSON, with zxids as hexadecimal strings. */
function toJson(inspection: FolderInspection, indent: number): string {
  const withZxidsAsText = (_key: string, value: unknown): unknown => (isZxid(value) ? formatZxid(value) : value);
  return JSON.stringify({ ...inspection, damaged: isDamaged(inspection) }, withZxidsAsText, indent);
}

function isZxid(value: unknown): value is Zxid {
  return typeof value === 'object' && value !== null && 'epoch' in value && 'counter' in value;
}

function describe(inspection: FolderInspection): string {
  const { identity, hardState, firstZxid, lastZxid, committedZxid, memberLists = [], temporary } = inspection;
  const owner = identity === undefined ? 'none' : `server ${identity.serverId} of cluster ${identity.clusterId}`;
  const epochs =
    hardState === undefined ? 'none' : `accepted ${hardState.acceptedEpoch}, current ${hardState.currentEpoch}`;
  return [
    `directory  ${inspection.folder}`,
    `identity   ${owner}`,
    `epochs     ${epochs}`,
    `zxids      after ${formatZxid(firstZxid)}, up to ${formatZxid(lastZxid)}; committed at least ${formatZxid(committedZxid)}`,
    ...memberLists.map(({ zxid, list }) => `members    from ${formatZxid(zxid)}: ${describeMemberList(list)}`),
    '',
    ...section('log', segmentRows(inspection.segments)),
    ...section('snapshots', snapshotRows(inspection.snapshots)),
    ...(temporary.length === 0 ? [] : [`unfinished files: ${temporary.join(', ')}`, '']),
    ...damageLines(inspection),
  ].join('\n');
}

function section(title: string, rows: readonly (readonly string[])[]): string[] {
  return rows.length < 2 ? [`${title}: none`, ''] : [...formatTable(rows), ''];
}

function segmentRows(segments: readonly InspectedSegment[]): string[][] {
  const head = ['log', 'bytes', 'groups', 'blocks', 'writes', 'first', 'last', 'epochs', 'ends'];
  return [
    head,
    ...segments.map((segment) => [
      segment.name,
      String(segment.sizeBytes),
      String(segment.frames),
      String(segment.blocks),
      String(segment.writes),
      zxidOrDash(segment.first),
      zxidOrDash(segment.last),
      segment.epochs.join(',') || '-',
      segment.tail === 'clean'
        ? `clean at ${segment.tailOffset}`
        : `${segment.tail} at ${segment.tailOffset}: ${segment.reason ?? ''}`,
    ]),
  ];
}

function snapshotRows(snapshots: readonly InspectedSnapshot[]): string[][] {
  return [
    ['snapshot', 'zxid', 'bytes', 'origin', 'state'],
    ...snapshots.map((snapshot) => [
      snapshot.name,
      formatZxid(snapshot.zxid),
      snapshot.stateBytes === undefined ? '-' : String(snapshot.stateBytes),
      snapshot.origin ?? '-',
      snapshot.reason === undefined ? snapshot.state : `${snapshot.state}: ${snapshot.reason}`,
    ]),
  ];
}

function damageLines({ faults, notedDamage }: FolderInspection): string[] {
  const noted = notedDamage === undefined ? [] : [`recorded at an earlier start: ${notedDamage}`];
  const lines = [...noted, ...faults];
  return lines.length === 0 ? ['damage: none'] : ['damage:', ...lines.map((line) => `  ${line}`)];
}

function zxidOrDash(zxid: Zxid | undefined): string {
  return zxid === undefined ? '-' : formatZxid(zxid);
}
