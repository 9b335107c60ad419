import { realpath, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { checkFolderIdentity } from './cluster-schema.ts';

/**
 * Identifies the directory in which a cluster was started. The device and inode survive a move, but
 * differ in a copy. The path is used in messages, and to recognize a directory whose device or
 * inode changed while no server was running.
 */
export type DirectoryIdentity = ReturnType<typeof checkFolderIdentity>;

export async function identifyDirectory(directory: string): Promise<DirectoryIdentity> {
  // The numbers may have 64 bits.
  const { dev, ino } = await stat(directory, { bigint: true });
  return { path: await realpath(resolve(directory)), device: String(dev), inode: String(ino) };
}

export function isSameDirectory(a: DirectoryIdentity, b: DirectoryIdentity): boolean {
  return a.device === b.device && a.inode === b.inode;
}

/**
 * Whether two identities probably refer to the same directory although the device or inode differs.
 * That happens when a backup is restored in place, when a machine renumbers its disks at boot, or
 * when a network file system renumbers its files. Use this only when no server is running.
 */
export function isSamePlace(a: DirectoryIdentity, b: DirectoryIdentity): boolean {
  return a.path === b.path || a.inode === b.inode;
}
