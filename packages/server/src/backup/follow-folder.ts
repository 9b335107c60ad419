import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { lockFolder, LogStoreError, nodeDisk, type FolderLock } from '@zkl/log-store';
import { BackupError, unusable } from './backup-error.js';
import { readBackupHead } from './backup-file.js';
import { dispensable, followPath, isFollowFolder, listFollowFiles } from './follow-files.js';
import type { BackupHead } from './heads.js';
import { LogAppender } from './log-file.js';

const UNFINISHED = /^follow-.*\.part$/;
/** What a folder may hold before its first backup. */
const HARMLESS = /^(?:\.|lost\+found$|lock$|lock-)/;

/** A follow folder, for the one process that writes to it. */
export class FollowFolder implements AsyncDisposable {
  /** Where a new backup is saved before `adopt` gives it its place. */
  readonly incoming: string;
  readonly #folder: string;
  readonly #lock: FolderLock;
  #chain = 0;
  #newest: BackupHead | undefined;
  #log: LogAppender | undefined;

  private constructor(folder: string, lock: FolderLock) {
    this.incoming = join(folder, 'follow-incoming.part');
    this.#folder = folder;
    this.#lock = lock;
  }

  /** Makes the folder if it is missing, and locks it. @throws BackupError */
  static async open(folder: string): Promise<FollowFolder> {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    const foreign = (await readdir(folder)).find((name) => !HARMLESS.test(name) && !UNFINISHED.test(name));
    if (foreign !== undefined && !(await isFollowFolder(folder))) {
      throw unusable(`${folder} holds other files, such as ${foreign}: name a new or empty folder`);
    }
    const lock = await lockFolder(folder).catch((error: unknown) => {
      const isInUse = error instanceof LogStoreError && error.code === 'FOLDER_IN_USE';
      throw isInUse ? unusable(`another process follows into ${folder}: the file "lock" there names it`) : error;
    });
    return new FollowFolder(folder, lock);
  }

  /** The head of the newest backup. */
  get newest(): BackupHead | undefined {
    return this.#newest;
  }

  /** Where blocks go. Undefined when the next backup has to begin a chain. */
  get log(): LogAppender | undefined {
    return this.#log;
  }

  /** Goes on where the last process ended. @returns The damage that keeps it from that. */
  async resume(): Promise<string | undefined> {
    for (const name of await readdir(this.#folder)) if (UNFINISHED.test(name)) await rm(join(this.#folder, name));
    const { backups, logs } = await listFollowFiles(this.#folder);
    const [backup, log] = [backups.at(-1), logs.at(-1)];
    this.#chain = Math.max(backup?.chain ?? 0, log?.chain ?? 0);
    if (backup === undefined) return undefined;
    const { history } = (this.#newest = await readBackupHead(backup.path));
    if (backup.chain < this.#chain) return 'the backup of the newest log is missing';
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
   * Takes in the incoming backup. One of another history begins a chain.
   *
   * @throws BackupError when it is of other data than the folder.
   */
  async adopt(): Promise<string> {
    const head = await readBackupHead(this.incoming);
    const before = this.#newest;
    if (before !== undefined && !isSameCluster(before, head)) {
      const name = ({ clusterId, history }: BackupHead): string => `"${clusterId}" with history ${history ?? 'none'}`;
      throw unusable(
        `${this.#folder} is of cluster ${name(before)}, and the servers are of ${name(head)}, which was not restored from it: check the endpoints, or name another folder`,
      );
    }
    if (head.history !== before?.history) await this.endLog();
    if (this.#log === undefined) this.#chain += 1;
    const path = followPath(this.#folder, this.#chain, head.zxid, 'zklb');
    await rename(this.incoming, path);
    await nodeDisk().syncFolder(this.#folder);
    this.#newest = head;
    if (this.#log === undefined) await this.beginLog();
    return path;
  }

  /** Goes on in a new file, so that the one before can be removed one day. */
  async beginLog(): Promise<void> {
    const { history, zxid } = this.#newest!;
    const after = this.#log?.last ?? zxid;
    await this.endLog();
    this.#log = await LogAppender.create(followPath(this.#folder, this.#chain, after, 'zklw'), { history, after });
  }

  async endLog(): Promise<void> {
    await this.#log?.close();
    this.#log = undefined;
  }

  /** Removes all that the newest `keep` backups do not need. */
  async prune(keep: number): Promise<void> {
    for (const { path } of dispensable(await listFollowFiles(this.#folder), keep)) {
      await rm(path, { force: true });
      await nodeDisk().syncFolder(this.#folder);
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

/** The same data, or restored from them, or restored once more from what they came from. */
function isSameCluster(before: BackupHead, { clusterId, history, parentHistory: parent }: BackupHead): boolean {
  if (before.history === undefined) return clusterId === before.clusterId;
  if (history === before.history) return true;
  return parent !== undefined && (parent === before.history || parent === before.parentHistory);
}
