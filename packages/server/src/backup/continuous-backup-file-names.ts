// The file names in a directory written by `zkl backup follow`. A *chain* is a sequence of log
// files without a gap, together with the full backups taken along it.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { compareZxid, type Zxid } from '@zkl/consensus';
import { unreadable } from './backup-error.ts';

/** A backup file that ends at `zxid`, or a log file that starts after `zxid`. */
export interface FollowFile {
  readonly path: string;
  readonly chain: number;
  readonly zxid: Zxid;
}

/** The backup files and the log files of a directory, each sorted oldest first. */
export interface FollowFiles {
  readonly backups: readonly FollowFile[];
  readonly logs: readonly FollowFile[];
}

const NAME = /^follow-(\d{8})-([0-9a-f]{8})([0-9a-f]{8})\.zkl[bw]$/;

export function followPath(
  directory: string,
  chain: number,
  { epoch, counter }: Zxid,
  ending: 'zklb' | 'zklw',
): string {
  const digits = (number: number, radix: number): string => number.toString(radix).padStart(8, '0');
  return join(directory, `follow-${digits(chain, 10)}-${digits(epoch, 16)}${digits(counter, 16)}.${ending}`);
}

export async function listFollowFiles(directory: string): Promise<FollowFiles> {
  const names = await readdir(directory).catch(unreadable(directory));
  const files = names.sort().flatMap((name) => {
    const [, chain, epoch = '', counter = ''] = NAME.exec(name) ?? [];
    if (chain === undefined) return [];
    const zxid = { epoch: parseInt(epoch, 16), counter: parseInt(counter, 16) };
    return { path: join(directory, name), chain: Number(chain), zxid };
  });
  return {
    backups: files.filter(({ path }) => path.endsWith('.zklb')),
    logs: files.filter(({ path }) => path.endsWith('.zklw')),
  };
}

/** Whether `path` is a directory that `zkl backup follow` has written to. */
export async function isFollowFolder(path: string): Promise<boolean> {
  const names = await readdir(path).catch(() => []);
  return names.some((name) => NAME.test(name));
}

/** Returns the log files that contain the writes after a backup, up to the next gap. */
export function logsAfter(backup: FollowFile, { logs }: FollowFiles): readonly FollowFile[] {
  const ofChain = logs.filter(({ chain }) => chain === backup.chain);
  const first = ofChain.findLastIndex(({ zxid }) => compareZxid(zxid, backup.zxid) <= 0);
  return ofChain.slice(Math.max(first, 0));
}

/**
 * Returns the files that the newest `keep` backups do not need. Backups are listed first, so that
 * an interrupted deletion never leaves a backup without its log.
 */
export function prunable(files: FollowFiles, keep: number): readonly FollowFile[] {
  const needed = new Set(files.backups.slice(-keep).flatMap((backup) => [backup, ...logsAfter(backup, files)]));
  return [...files.backups, ...files.logs].filter((file) => !needed.has(file));
}
