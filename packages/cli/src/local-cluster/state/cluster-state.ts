import { mkdir } from 'node:fs/promises';
import { resolve } from 'node:path';
import { readClusterFile, writeClusterFile, type ClusterFile, type ClusterFileMember } from './cluster-file.ts';
import { withClusterLock } from './cluster-lock.ts';
import { ClusterError } from '../errors.ts';
import { identifyDirectory, isSameDirectory } from './directory-identity.ts';
import { addGitIgnore } from './git-ignore.ts';
import { isRunning } from '../process/process-identity.ts';

/** The original cluster that a directory was copied from, according to its cluster file. */
export interface Origin {
  readonly path: string;
  /** Process ids from the copied file that are still running. They belong to the original. */
  readonly pids: readonly number[];
}

/**
 * A cluster file, adjusted for the directory in which it was found. In a copy, all processes are
 * cleared, because they belong to the original.
 */
interface FoundCluster {
  readonly file: ClusterFile;
  readonly origin: Origin | undefined;
}

/** Caches the content of `cluster.json`, and updates the file under the cluster lock. */
export class ClusterState {
  /** Absolute. */
  readonly folder: string;
  #found: FoundCluster;

  private constructor(directory: string, found: FoundCluster) {
    this.folder = directory;
    this.#found = found;
  }

  /** @throws ClusterError NO_CLUSTER, CLUSTER_FILE_INVALID. */
  static async open(directory: string): Promise<ClusterState> {
    return new ClusterState(resolve(directory), await findOrThrow(directory));
  }

  /**
   * Calls `make` under the lock with the existing file, if any, and writes the result. The file is
   * stamped with this directory's identity, so a copy becomes an independent cluster.
   */
  static async create(
    directory: string,
    make: (existing: ClusterFile | undefined, origin: Origin | undefined) => Promise<ClusterFile>,
  ): Promise<ClusterState> {
    await mkdir(directory, { recursive: true });
    await addGitIgnore(directory);
    return withClusterLock(directory, async () => {
      const existing = await findCluster(directory);
      const made = await make(existing?.file, existing?.origin);
      const file = { ...made, folder: await identifyDirectory(directory) };
      await writeClusterFile(directory, file);
      return new ClusterState(resolve(directory), { file, origin: undefined });
    });
  }

  /** The content that was last read or written. */
  get file(): ClusterFile {
    return this.#found.file;
  }

  /**
   * The original that this directory is a copy of, as of the last read; undefined if not a copy.
   */
  get origin(): Origin | undefined {
    return this.#found.origin;
  }

  /** Reads the file again: another process may have started or stopped servers. */
  async refresh(): Promise<ClusterFile> {
    this.#found = await findOrThrow(this.folder);
    return this.file;
  }

  /**
   * Replaces members by id, under the lock. `change` receives the freshly read file. In a copied
   * directory the file is left unchanged.
   */
  update(change: (file: ClusterFile) => Promise<readonly ClusterFileMember[]>): Promise<void> {
    return this.replace(async (file) => {
      const changed = new Map((await change(file)).map((member) => [member.id, member]));
      return { ...file, members: file.members.map((member) => changed.get(member.id) ?? member) };
    });
  }

  /** Like {@link ClusterState.update}, but replaces the whole file. */
  async replace(change: (file: ClusterFile) => Promise<ClusterFile>): Promise<void> {
    await withClusterLock(this.folder, async () => {
      const changed = await change(await this.refresh());
      if (this.origin) return;
      const file = { ...changed, folder: await identifyDirectory(this.folder) };
      await writeClusterFile(this.folder, file);
      this.#found = { file, origin: undefined };
    });
  }

  /** @throws ClusterError CLUSTER_COPIED if this directory is a copy of another cluster. */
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

/** The members whose recorded process is still running. */
export async function runningMembers(file: ClusterFile): Promise<ClusterFileMember[]> {
  const running = await Promise.all(file.members.map(async ({ process }) => process !== null && isRunning(process)));
  return file.members.filter((_, index) => running[index]);
}

/**
 * Reads the cluster file, and checks whether it was written in this directory or copied here. A
 * file without a directory identity is assumed not to be a copy.
 */
async function findCluster(directory: string): Promise<FoundCluster | undefined> {
  const file = await readClusterFile(directory);
  if (!file?.folder || isSameDirectory(file.folder, await identifyDirectory(directory)))
    return file && { file, origin: undefined };
  const pids = (await runningMembers(file)).flatMap(({ process }) => process?.pid ?? []);
  const members = file.members.map((member) => ({ ...member, process: null }));
  return { file: { ...file, members }, origin: { path: file.folder.path, pids } };
}

async function findOrThrow(directory: string): Promise<FoundCluster> {
  const found = await findCluster(directory);
  if (found) return found;
  throw new ClusterError(
    'NO_CLUSTER',
    `there is no local cluster in ${resolve(directory)}`,
    'Start one with `zkl cluster start`, or specify its directory with --data-dir.',
  );
}
