import { mkdir } from 'node:fs/promises';
import { resolve } from 'node:path';
import { readClusterFile, writeClusterFile, type ClusterFile, type ClusterFileMember } from './cluster-file.js';
import { withClusterLock } from './cluster-lock.js';
import { ClusterError } from './errors.js';
import { identifyFolder, isSameFolder } from './folder-identity.js';
import { isRunning } from './process-identity.js';

/** The folder that another one is a copy of, as far as its cluster file tells. */
export interface Origin {
  readonly path: string;
  /** Those of its servers that the copied file names and that run. */
  readonly pids: readonly number[];
}

/**
 * A cluster file as it holds for the folder that it was found in: a copy names no processes, for
 * none of them is its own.
 */
interface FoundCluster {
  readonly file: ClusterFile;
  readonly origin: Origin | undefined;
}

/**
 * The cluster file as an object with a lifetime: it remembers what was read last, and changes it
 * under the lock.
 */
export class ClusterState {
  /** Absolute. */
  readonly folder: string;
  #found: FoundCluster;

  private constructor(folder: string, found: FoundCluster) {
    this.folder = folder;
    this.#found = found;
  }

  /** @throws ClusterError NO_CLUSTER, CLUSTER_FILE_INVALID. */
  static async open(folder: string): Promise<ClusterState> {
    return new ClusterState(resolve(folder), await findOrThrow(folder));
  }

  /**
   * Writes the file that `make` answers with; `make` is given the one that is there, and runs under
   * the lock. The cluster is this folder's from then on.
   */
  static async create(
    folder: string,
    make: (existing: ClusterFile | undefined, origin: Origin | undefined) => Promise<ClusterFile>,
  ): Promise<ClusterState> {
    await mkdir(folder, { recursive: true });
    return withClusterLock(folder, async () => {
      const existing = await findCluster(folder);
      const made = await make(existing?.file, existing?.origin);
      const file = { ...made, folder: await identifyFolder(folder) };
      await writeClusterFile(folder, file);
      return new ClusterState(resolve(folder), { file, origin: undefined });
    });
  }

  /** As it was read or written last. */
  get file(): ClusterFile {
    return this.#found.file;
  }

  /** What this folder is a copy of, as it was found last; undefined when the cluster is its own. */
  get origin(): Origin | undefined {
    return this.#found.origin;
  }

  /** Reads the file again: another process may have started or stopped servers. */
  async refresh(): Promise<ClusterFile> {
    this.#found = await findOrThrow(this.folder);
    return this.file;
  }

  /**
   * Replaces some members, by their ids, under the lock. `change` is given the file as it is then.
   * A copy's file stays as it is.
   */
  async update(change: (file: ClusterFile) => Promise<readonly ClusterFileMember[]>): Promise<void> {
    await withClusterLock(this.folder, async () => {
      const file = await this.refresh();
      const changed = new Map((await change(file)).map((member) => [member.id, member]));
      if (this.origin) return;
      const members = file.members.map((member) => changed.get(member.id) ?? member);
      this.#found = { file: { ...file, folder: await identifyFolder(this.folder), members }, origin: undefined };
      await writeClusterFile(this.folder, this.file);
    });
  }

  /**
   * @throws ClusterError CLUSTER_COPIED when the servers that the file names belong to another
   *   folder.
   */
  requireOwn(): void {
    if (!this.origin) return;
    throw new ClusterError(
      'CLUSTER_COPIED',
      `${this.folder} is a copy of the cluster in ${this.origin.path}, and its own servers have never been started`,
      'Run `zkl cluster start` to start them on new ports, or select the original cluster with --data-dir.',
    );
  }

  /** @throws ClusterError UNKNOWN_SERVER. */
  member(id: number): ClusterFileMember {
    const member = this.file.members.find((candidate) => candidate.id === id);
    if (member) return member;
    const ids = this.file.members.map((candidate) => candidate.id).join(', ');
    throw new ClusterError('UNKNOWN_SERVER', `there is no server ${id} in this cluster`, `Its servers are ${ids}.`);
  }
}

/** The members whose processes run, whatever the file says of the others. */
export async function runningMembers(file: ClusterFile): Promise<ClusterFileMember[]> {
  const running = await Promise.all(file.members.map(async ({ process }) => process !== null && isRunning(process)));
  return file.members.filter((_, index) => running[index]);
}

/**
 * Reads the file and looks whether it was written in this very folder. One that does not tell is
 * taken for the folder's own.
 */
async function findCluster(folder: string): Promise<FoundCluster | undefined> {
  const file = await readClusterFile(folder);
  if (!file?.folder || isSameFolder(file.folder, await identifyFolder(folder)))
    return file && { file, origin: undefined };
  const pids = (await runningMembers(file)).flatMap(({ process }) => process?.pid ?? []);
  const members = file.members.map((member) => ({ ...member, process: null }));
  return { file: { ...file, members }, origin: { path: file.folder.path, pids } };
}

async function findOrThrow(folder: string): Promise<FoundCluster> {
  const found = await findCluster(folder);
  if (found) return found;
  throw new ClusterError(
    'NO_CLUSTER',
    `there is no local cluster in ${resolve(folder)}`,
    'Start one with `zkl cluster start`, or specify its directory with --data-dir.',
  );
}
