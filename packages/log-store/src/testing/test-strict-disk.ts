import { posix } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'vitest';
import type { DiskOperationKind } from '../disk/disk-operation.ts';
import type { Disk, DiskFile, OpenMode } from '../disk/disk.ts';
import type { MemoryDisk } from '../disk/memory-disk.ts';

/** A sequence of operations, of which each must wait for the one before it. */
interface Task {
  pending: string | undefined;
  /** The files and directories whose changes a power failure could undo. */
  readonly unsynced: Set<string>;
}

/**
 * Checks the order of disk operations, for calls that are made one at a time. A `MemoryDisk` alone
 * hides a missing `await` or sync, because it completes operations and persists renames in the
 * order of their calls. A real disk does not.
 */
export class StrictDisk implements Disk {
  readonly #disk: Disk;
  readonly #call: Task = { pending: undefined, unsynced: new Set() };
  /** The store creates its next segment in the background. */
  readonly #preallocation: Task = { pending: undefined, unsynced: new Set() };
  #lastCompleted = this.#call;
  readonly #openFiles = new Map<DiskFile, string>();
  readonly #violations: string[] = [];

  constructor(device: MemoryDisk) {
    this.#disk = device.attach();
  }

  get openFiles(): string[] {
    return [...this.#openFiles.values()];
  }

  /** Settles like `call`, and checks that its operations were in order, complete and durable. */
  async check<T>(call: Promise<T>): Promise<T> {
    try {
      return await call;
    } finally {
      const unfinished = [this.#call.pending ?? [], ...this.#call.unsynced].flat();
      while (this.#preallocation.pending !== undefined) await nextTurn();
      expect([...this.#violations, ...unfinished, ...this.#preallocation.unsynced]).toEqual([]);
    }
  }

  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    const { unsynced } = this.#taskOf(path);
    const file = await this.#run('open', path, () => this.#disk.open(path, mode));
    this.#openFiles.set(file, path);
    if (mode === 'create') this.#noteEntry(path);
    return {
      size: () => this.#run('size', path, () => file.size()),
      read: (target, position) => this.#run('read', path, () => file.read(target, position)),
      write: (source, position) => {
        if (mode !== 'durable') unsynced.add(path);
        return this.#run('write', path, () => file.write(source, position));
      },
      truncate: (size) => {
        unsynced.add(path);
        return this.#run('truncate', path, () => file.truncate(size));
      },
      sync: () => {
        unsynced.delete(path);
        return this.#run('sync', path, () => file.sync());
      },
      close: () => {
        if (!this.#openFiles.delete(file)) this.#violations.push(`second close of ${path}`);
        return this.#run('close', path, () => file.close());
      },
    };
  }

  list(directory: string): Promise<readonly string[]> {
    // A `MemoryDisk` sorts the names, which no caller may rely on.
    return this.#run('list', directory, async () => (await this.#disk.list(directory)).toReversed());
  }

  makeFolder(directory: string): Promise<void> {
    return this.#run('makeFolder', directory, () => this.#disk.makeFolder(directory));
  }

  rename(from: string, to: string): Promise<void> {
    const { unsynced } = this.#taskOf(from);
    for (const path of unsynced) this.#violations.push(`rename of ${from} before the sync of ${path}`);
    unsynced.add(posix.dirname(from)).add(posix.dirname(to));
    return this.#run('rename', from, async () => {
      // Unlike a real disk, a `MemoryDisk` would rename into a directory that does not exist.
      await this.#disk.list(posix.dirname(to));
      await this.#disk.rename(from, to);
    });
  }

  remove(path: string): Promise<void> {
    this.#taskOf(path).unsynced.delete(path);
    this.#noteEntry(path);
    return this.#run('remove', path, () => this.#disk.remove(path));
  }

  syncFolder(directory: string): Promise<void> {
    const task = this.#lastCompleted.unsynced.has(directory) ? this.#lastCompleted : this.#call;
    task.unsynced.delete(directory);
    return this.#run('syncFolder', directory, () => this.#disk.syncFolder(directory), task);
  }

  #noteEntry(path: string): void {
    if (!path.endsWith('.tmp')) this.#call.unsynced.add(posix.dirname(path));
  }

  #taskOf(path: string): Task {
    return /\/log-.*\.tmp$/.test(path) ? this.#preallocation : this.#call;
  }

  async #run<T>(kind: DiskOperationKind, path: string, work: () => Promise<T>, task = this.#taskOf(path)): Promise<T> {
    if (task.pending !== undefined) this.#violations.push(`${kind} of ${path} during ${task.pending}`);
    task.pending = `${kind} of ${path}`;
    await nextTurn();
    task.pending = undefined;
    this.#lastCompleted = task;
    return work();
  }
}
