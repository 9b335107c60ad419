import type { ServerId } from '@zkl/consensus';
import { integerFault } from '@zkl/consensus/internal';
import { checkOf } from '../base/bytes.ts';
import { writeAtomically, readTextFile, type Disk } from '../disk/disk.ts';
import { refuse } from '../base/argument-error.ts';
import { LogStoreError } from '../base/errors.ts';
import { FORMAT_MAX, FORMAT_VERSION, META_FILE } from '../base/format.ts';

/** The cluster and the server that a data directory belongs to. They never change. */
export interface FolderIdentity {
  readonly clusterId: string;
  readonly serverId: ServerId;
}

/**
 * What to do with a data directory whose identity is lost. It must not suggest putting back a copy,
 * which would make the server forget the writes that it has acknowledged since.
 */
export const LOST_DIRECTORY_ADVICE =
  'If no majority of the servers has intact data, stop all servers and run "zkl-server restore" with this or another ' +
  'surviving data directory, or with a backup. Otherwise move this directory away, and start the server with an empty one.';

/** These words are part of the stored format: never reword them. */
const META = /^zkl data folder, format (\d+)\ncluster (.+)\nserver (\d+)\ncheck ([0-9a-f]{8})\n$/;

/** @throws LogStoreError ARGUMENT_INVALID unless `meta` would return this identity unchanged. */
export function refuseInvalidIdentity(identity: FolderIdentity | undefined): void {
  const clusterId = identity?.clusterId;
  const isStorable = typeof clusterId === 'string' && /^[^\P{ASCII}\r\n]+$/u.test(clusterId);
  if (!isStorable) refuse('clusterId must be one non-empty line of ASCII text');
  refuse(integerFault('serverId', identity?.serverId, 0, Number.MAX_SAFE_INTEGER));
}

/**
 * Returns the cluster id and server id in `meta`, or undefined if that file does not exist.
 *
 * @throws LogStoreError FOLDER_DAMAGED, FOLDER_FORMAT_UNKNOWN.
 */
export async function readIdentity(disk: Disk, directory: string): Promise<FolderIdentity | undefined> {
  return (await readMeta(disk, directory))?.identity;
}

/** Returns the format version in `meta`, or undefined if that file does not exist. */
export async function readFormat(disk: Disk, directory: string): Promise<number | undefined> {
  return (await readMeta(disk, directory))?.format;
}

/**
 * Atomically sets the format version in `meta`, after which releases that do not support it refuse
 * the directory. Returns false if `meta` does not exist.
 */
export async function writeFormat(disk: Disk, directory: string, format: number): Promise<boolean> {
  const identity = await readIdentity(disk, directory);
  if (identity !== undefined) await writeIdentity(disk, directory, identity, format);
  return identity !== undefined;
}

async function readMeta(
  disk: Disk,
  directory: string,
): Promise<{ readonly identity: FolderIdentity; readonly format: number } | undefined> {
  const text = await readTextFile(disk, `${directory}/${META_FILE}`, 'latin1');
  if (text === undefined) return undefined;
  const match = META.exec(text);
  const [, format, clusterId, serverId, check] = match ?? [];
  if (clusterId === undefined || check !== checkOf(text.slice(0, text.lastIndexOf('check ')), 'latin1')) {
    throw new LogStoreError(
      'FOLDER_DAMAGED',
      `The file ${directory}/${META_FILE} is damaged. ${LOST_DIRECTORY_ADVICE}`,
    );
  }
  if (!(Number(format) >= FORMAT_VERSION && Number(format) <= FORMAT_MAX)) {
    const versions = `format ${format}, but this version reads formats up to ${FORMAT_MAX}`;
    throw new LogStoreError(
      'FOLDER_FORMAT_UNKNOWN',
      `The data directory ${directory} has ${versions}: use a matching version of zkl.`,
    );
  }
  return { identity: { clusterId, serverId: Number(serverId) }, format: Number(format) };
}

/** Writes the file `meta`, which names the directory's owner, atomically and durably. */
export async function writeIdentity(
  disk: Disk,
  directory: string,
  identity: FolderIdentity,
  format = FORMAT_VERSION,
): Promise<void> {
  const text = `zkl data folder, format ${format}\ncluster ${identity.clusterId}\nserver ${identity.serverId}\n`;
  await writeAtomically(disk, directory, META_FILE, Buffer.from(`${text}check ${checkOf(text, 'latin1')}\n`, 'utf8'));
}
