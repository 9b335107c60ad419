import {
  compareZxid,
  endOf,
  endsAfter,
  formatZxid,
  maxZxid,
  minZxid,
  sameZxid,
  ZXID_ZERO,
  type Block,
  type LoggedMemberList,
  type Zxid,
} from '@zkl/consensus';
import type { ChangeHistory, ZnodeStateMachine } from '@zkl/state-machine';
import { BackupError, unusable } from './backup-error.ts';
import { decodeBackup, lastWriteIn, readBackupHead, type RestoredFile } from './backup-file.ts';
import { DigestCheck } from './digest-check.ts';
import {
  isFollowFolder,
  listFollowFiles,
  logsAfter,
  type FollowFile,
  type FollowFiles,
} from './continuous-backup-file-names.ts';
import { withFrames } from './frames.ts';
import { beginLog } from './headers.ts';
import { decodeLog, type LogVisitor } from './log-file.ts';
import { searchFollowFiles } from './search-directory-by-time.ts';
import { isAfter, isEpochStart, momentOf, formatMoment, writesWanted, type Until } from './restore-point.ts';

/** A restored state, and the header of the backup file that it is based on. */
export interface LoadedBackup extends RestoredFile {
  /** The highest zxid in the file or directory, even if it is after `until`. */
  readonly latestZxid: Zxid;
  /** The last member list in the file or directory, even if it is after `until`. */
  readonly latestList: LoggedMemberList | undefined;
  /** Sentences for the operator about what could not be verified. */
  readonly warnings: readonly string[];
}

/**
 * Rebuilds the state from a backup file or a directory of `zkl backup follow`, verifying everything
 * that it reads.
 *
 * @throws BackupError
 */
export async function loadBackup(path: string, until?: Until): Promise<LoadedBackup> {
  const loaded = (await isFollowFolder(path)) ? await loadFolder(path, until) : await loadFile(path, until);
  const last = momentOf(loaded.state);
  if (until === undefined || !('zxid' in until) || sameZxid(last.zxid, until.zxid)) return loaded;
  if (isEpochStart(until.zxid) && compareZxid(loaded.latestZxid, until.zxid) > 0) return loaded;
  throw unusable(`${path} has no write ${formatZxid(until.zxid)}: the last one before it is ${formatMoment(last)}`);
}

async function loadFile(path: string, until: Until | undefined): Promise<LoadedBackup> {
  const restored = await withFrames(path, decodeBackup);
  const { head } = restored;
  const last = lastWriteIn(restored);
  if (isAfter(last, until))
    throw unusable(`${path} contains the state at ${formatMoment(last)}, and cannot restore an earlier one`);
  return { ...restored, latestZxid: head.zxid, latestList: head.memberList, warnings: [] };
}

async function loadFolder(directory: string, until: Until | undefined): Promise<LoadedBackup> {
  const files = await listWhole(directory);
  if (until === undefined || 'zxid' in until) return loadFiles(directory, files, until?.zxid);
  const found = (await searchFollowFiles(directory, files, until.timeMs)).resolve();
  if (found === undefined) throw await noEarlierState(directory, files);
  const loaded = await loadFiles(directory, files, found.zxid, found.chain);
  return { ...loaded, warnings: [...found.warnings, ...loaded.warnings] };
}

/** @param chain - The chain that has `until`. Default: the last that starts at or before it. */
async function loadFiles(directory: string, files: FollowFiles, until?: Zxid, chain?: number): Promise<LoadedBackup> {
  const backup = files.backups
    .filter((file) => chain === undefined || file.chain === chain)
    .findLast(({ zxid }) => until === undefined || compareZxid(zxid, until) <= 0);
  if (backup === undefined) throw await noEarlierState(directory, files);
  let replay = await replayFrom(backup, logsAfter(backup, files), until);
  const previous = files.backups[files.backups.indexOf(backup) - 1];
  if (replay.digests.mismatch !== undefined && previous?.chain === backup.chain) {
    // The full backup itself may come from a diverged server. The one before it has the same log.
    const other = await replayFrom(previous, logsAfter(previous, files), until).catch(ignoreDamage);
    const isAsFar = other !== undefined && sameZxid(other.state.appliedZxid, replay.state.appliedZxid);
    if (isAsFar && other.digests.mismatch === undefined) replay = other;
  }
  const { digests, isReached, ...restored } = replay;
  if (until === undefined) requireConfirmed(replay);
  const next = files.backups[files.backups.indexOf(backup) + 1];
  if (!isReached && next !== undefined) {
    const from = formatMoment(momentOf(restored.state));
    const to = formatMoment(await readBackupHead(next.path));
    throw unusable(`${directory} has no log between ${from} and ${to}: restore to one of these two zxids`);
  }
  const warnings =
    digests.mismatch === undefined ? [] : [`The restored state is not verified: ${digests.mismatch.message}.`];
  const { latestZxid, latestList } = await latestIn(files);
  return { ...restored, warnings, latestList, latestZxid: maxZxid(latestZxid, restored.state.appliedZxid) };
}

/** Throws if the last digests differ from the replayed state. @throws BackupError */
export function requireConfirmed({ digests: { mismatch, confirmed }, state }: Replay): void {
  if (mismatch === undefined) return;
  const verified =
    confirmed === undefined ? '' : `The last verified state can be restored with --until ${formatZxid(confirmed)}. `;
  const all = `If only that server had diverged, the log is right: restore all of it with --until ${formatZxid(state.appliedZxid)}`;
  throw new BackupError(mismatch.code, `${mismatch.message}, and no later digest matches. ${verified}${all}`);
}

/**
 * Lists the files of a `zkl backup follow` directory, and checks that the newest log has its full
 * backup.
 *
 * @throws BackupError
 */
export async function listWhole(directory: string): Promise<FollowFiles> {
  const files = await listFollowFiles(directory);
  const log = files.logs.at(-1);
  if (log === undefined || log.chain <= (files.backups.at(-1)?.chain ?? -1)) return files;
  throw new BackupError('BACKUP_DAMAGED', `the full backup that ${log.path} continues is missing`);
}

async function noEarlierState(directory: string, { backups }: FollowFiles): Promise<BackupError> {
  return unusable(
    `${directory} starts at ${formatMoment(await readBackupHead(backups[0]!.path))}, and has no earlier state`,
  );
}

/** The state of a full backup after log files were applied to it. */
export interface Replay extends RestoredFile {
  readonly digests: DigestCheck;
  /** Whether the logs extend as far as `until`. */
  readonly isReached: boolean;
}

/** Follows a replay step by step. */
export interface ReplayObserver {
  readonly history: ChangeHistory;
  /** Called with the state of the full backup, before any log is applied. */
  readonly onLoaded: (state: ZnodeStateMachine) => void;
  /** Called after each block of the log. */
  readonly onApplied: (state: ZnodeStateMachine) => void;
}

/** Loads a full backup and applies log files to it. The caller must check `digests`. */
export async function replayFrom(
  backup: FollowFile,
  logs: readonly FollowFile[],
  until?: Zxid,
  observer?: ReplayObserver,
): Promise<Replay> {
  const digests = new DigestCheck();
  const { head, state } = await withFrames(backup.path, (frames) => decodeBackup(frames, digests, observer?.history));
  observer?.onLoaded(state);
  const isAtZxid = (): boolean => until !== undefined && sameZxid(state.appliedZxid, until);
  let isReached = isAtZxid();
  const visitor: LogVisitor = {
    onBlock: (block) => {
      if (!endsAfter(block, head.zxid)) return true;
      const count = writesWanted(block, until);
      if (count > 0) state.apply({ ...block, count }, false);
      observer?.onApplied(state);
      isReached = count < block.count || isAtZxid();
      return !isReached;
    },
    onDigest: (digest, zxid, frames) => {
      if (sameZxid(zxid, state.appliedZxid)) digests.compare(frames, state, digest);
    },
  };
  let after = minZxid(head.zxid, logs[0]?.zxid ?? head.zxid);
  for (const { path } of logs) {
    if (isReached) break;
    after = await withFrames(path, (frames) => decodeLog(frames, { history: head.history, after }, visitor));
  }
  return { head, state, digests, isReached };
}

async function latestIn(files: FollowFiles): Promise<Pick<LoadedBackup, 'latestZxid' | 'latestList'>> {
  const { backups, logs } = files;
  const newest = backups.at(-1)!;
  const recent = logsAfter(newest, files);
  let latestZxid = [...backups, ...logs].map(({ zxid }) => zxid).reduce(maxZxid, ZXID_ZERO);
  let latestList = (await readBackupHead(newest.path).catch(ignoreDamage))?.memberList;
  for (const log of logs.filter((one, at) => recent.includes(one) || logs[at + 1]?.chain !== one.chain)) {
    const onBlock = (block: Block): boolean => {
      const [zxid, list] = [endOf(block), recent.includes(log) ? block.members : undefined];
      latestZxid = maxZxid(latestZxid, zxid);
      if (list !== undefined && compareZxid(zxid, latestList?.zxid ?? ZXID_ZERO) > 0) latestList = { zxid, list };
      return true;
    };
    await withFrames(log.path, beginLog)
      .then((head) => withFrames(log.path, (frames) => decodeLog(frames, head, { onBlock })))
      .catch(ignoreDamage);
  }
  return { latestZxid, latestList };
}

/** For damage in a part of the directory that the restore does not need. */
function ignoreDamage(error: unknown): undefined {
  if (!(error instanceof BackupError)) throw error;
}
