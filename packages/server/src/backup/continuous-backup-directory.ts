import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { makePrivateDirectory } from '@zkl/client-sdk/backup';
import { renameFile, lockFolder, LogStoreError, nodeDisk, type FolderLock } from '@zkl/log-store';
import { BackupError, unusable } from './backup-error.ts';
import { readBackupHead } from './backup-file.ts';
import { prunable, followPath, isFollowFolder, listFollowFiles } from './continuous-backup-file-names.ts';
import type { BackupHead } from './headers.ts';
import { LogAppender } from './log-file.ts';

const UNFINISHED = /^follow-.*\.part$/;
/** Entries that a directory may contain and still count as empty. */
const HARMLESS = /^(?:\.|lost\+found$|lock$|lock-)/;

/**
 * Manages the directory of `zkl backup follow`. A lock ensures that only one process writes to it.
 */
export class FollowDirectory implements AsyncDisposable {
  /** The temporary path of a new backup, until `adopt` renames it. */
  readonly incoming: string;
  readonly #directory: string;
  readonly #lock: FolderLock;
  #chain = 0;
  #newest: BackupHead | undefined;
  #log: LogAppender | undefined;

  private constructor(directory: string, lock: FolderLock) {
    this.incoming = join(directory, 'follow-incoming.part');
    this.#directory = directory;
    this.#lock = lock;
  }

  /** Creates the directory if needed, and locks it. @throws BackupError */
  static async open(directory: string): Promise<FollowDirectory> {
    await makePrivateDirectory(directory);
    const foreign = (await readdir(directory)).find((name) => !HARMLESS.test(name) && !UNFINISHED.test(name));
    if (foreign !== undefined && !(await isFollowFolder(directory))) {
      throw unusable(`${directory} contains other files, such as ${foreign}: use a new or empty directory`);
    }
    const lock = await lockFolder(directory, 'replace').catch((error: unknown) => {
      const isInUse = error instanceof LogStoreError && error.code === 'FOLDER_IN_USE';
      throw isInUse
        ? unusable(`another process is already writing backups to ${directory}: the file "lock" there identifies it`)
        : error;
    });
    return new FollowDirectory(directory, lock);
  }

  /** The header of the newest backup. */
  get newest(): BackupHead | undefined {
    return this.#newest;
  }

  /**
   * The log file that new blocks are appended to. Undefined if the next backup must start a new
   * chain.
   */
  get log(): LogAppender | undefined {
    return this.#log;
  }

  /**
   * Resumes where the previous process stopped.
   *
   * @returns A description of the damage if the last log cannot be continued.
   */
  async resume(): Promise<string | undefined> {
    for (const name of await readdir(this.#directory)) if (UNFINISHED.test(name)) await rm(join(this.#directory, name));
    const { backups, logs } = await listFollowFiles(this.#directory);
    const [backup, log] = [backups.at(-1), logs.at(-1)];
    this.#chain = Math.max(backup?.chain ?? 0, log?.chain ?? 0);
    if (backup === undefined) return undefined;
    const { history } = (this.#newest = await readBackupHead(backup.path));
    if (backup.chain < this.#chain) return 'the full backup that the newest log file continues is missing';
    try {
      if (log?.chain === backup.chain) this.#log = await LogAppender.open(log.path, { history, after: log.zxid });
      else await this.beginLog();
      return undefined;
    } catch (error) {
      if (error instanceof BackupError && error.code === 'BACKUP_DAMAGED') return error.message;
      throw error;
    }
  }

  /**
   * Moves the incoming backup to its final name, and returns that path. A backup with a new cluster
   * UUID (after a restore) starts a new chain.
   *
   * @throws BackupError if the backup is from an unrelated cluster.
   */
  async adopt(): Promise<string> {
    const head = await readBackupHead(this.incoming);
    const before = this.#newest;
    if (before !== undefined && !isSameCluster(before, head)) {
      const name = ({ clusterId, history }: BackupHead): string =>
        `"${clusterId}" with cluster UUID ${history ?? 'none'}`;
      throw unusable(
        `${this.#directory} belongs to cluster ${name(before)}, but the servers belong to ${name(head)}, which was not restored from it: check the endpoints, or use another directory`,
      );
    }
    if (head.history !== before?.history) await this.endLog();
    if (this.#log === undefined) this.#chain += 1;
    const path = followPath(this.#directory, this.#chain, head.zxid, 'zklb');
    await renameFile(this.incoming, path);
    await nodeDisk().syncFolder(this.#directory);
    this.#newest = head;
    if (this.#log === undefined) await this.beginLog();
    return path;
  }

  /** Starts a new log file, so that the previous one can be pruned later. */
  async beginLog(): Promise<void> {
    const { history, zxid } = this.#newest!;
    const after = this.#log?.last ?? zxid;
    await this.endLog();
    this.#log = await LogAppender.create(followPath(this.#directory, this.#chain, after, 'zklw'), { history, after });
  }

  async endLog(): Promise<void> {
    await this.#log?.close();
    this.#log = undefined;
  }

  /** Deletes the files that the newest `keep` backups do not need. */
  async prune(keep: number): Promise<void> {
    for (const { path } of prunable(await listFollowFiles(this.#directory), keep)) {
      await rm(path, { force: true });
      await nodeDisk().syncFolder(this.#directory);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.endLog();
      await rm(this.incoming, { force: true });
    } finally {
      await this.#lock.release();
    }
  }
}

/**
 * Whether the new backup is from the same cluster as `before`, from a restore of it, or from
 * another restore of the same parent.
 */
function isSameCluster(before: BackupHead, { clusterId, history, parentHistory: parent }: BackupHead): boolean {
  if (before.history === undefined) return clusterId === before.clusterId;
  if (history === before.history) return true;
  return parent !== undefined && (parent === before.history || parent === before.parentHistory);
}
