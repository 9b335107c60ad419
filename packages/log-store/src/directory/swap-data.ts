import { type Disk, readWhole, writeAtomically } from '../disk/disk.js';
import { LogStoreError } from '../base/errors.js';
import {
  DAMAGE_FILE,
  HARD_STATE_FILE,
  META_FILE,
  NOTES_FILE,
  RESTORE_FILE,
  RESTORE_FOLDER,
  sequenceOf,
  snapshotZxidOf,
} from '../base/format.js';
import { namesIn } from './set-aside.js';

/**
 * Swaps the data of a folder for those in its subfolder `restore-new`, file by file: the folder
 * itself may be a mount point, and holds the lock and perhaps certificates.
 *
 * `meta` leaves first and arrives last, and no release opens a folder without it that holds other
 * files. Meanwhile the file `restore-step` tells which way files move, and where the old ones are.
 */
const STEP = /^(out|in) (before-restore-\d+)\n$/;

/** Resolves with the name of the subfolder that has the old data; undefined for none. */
export async function swapData(disk: Disk, folder: string): Promise<string | undefined> {
  let number = 1;
  while ((await namesIn(disk, `${folder}/before-restore-${number}`)).length > 0) number += 1;
  const aside = `before-restore-${number}`;
  const old = await dataFilesIn(disk, folder);
  if (old.length > 0) await disk.makeFolder(`${folder}/${aside}`);
  await noteStep(disk, folder, `out ${aside}`);
  await move(disk, old.toReversed(), folder, `${folder}/${aside}`);
  await noteStep(disk, folder, `in ${aside}`);
  await moveUp(disk, folder, RESTORE_FOLDER);
  await endSteps(disk, folder);
  return old.length > 0 ? aside : undefined;
}

/** Puts the old data back if a swap was cut off. It may be cut off itself. */
export async function undoBrokenSwap(disk: Disk, folder: string): Promise<void> {
  const names = await disk.list(folder);
  if (!names.includes(RESTORE_FILE)) return;
  if (!names.includes(META_FILE)) {
    const path = `${folder}/${RESTORE_FILE}`;
    const [, step, aside] = STEP.exec(Buffer.from((await readWhole(disk, path)).bytes).toString()) ?? [];
    if (aside === undefined) {
      throw new LogStoreError('FOLDER_DAMAGED', `The file ${path} is damaged: restore into an empty directory.`);
    }
    if (step === 'in') {
      for (const name of await dataFilesIn(disk, folder)) await disk.remove(`${folder}/${name}`);
      await disk.syncFolder(folder);
      await noteStep(disk, folder, `out ${aside}`);
    }
    await moveUp(disk, folder, aside);
  }
  await endSteps(disk, folder);
}

/** Whether a file of this name is part of a server's data. */
export function isDataFile(name: string): boolean {
  const isNumbered = sequenceOf(name) !== undefined || snapshotZxidOf(name) !== undefined;
  return isNumbered || [META_FILE, HARD_STATE_FILE, NOTES_FILE, DAMAGE_FILE].includes(name);
}

/** `meta` is the last. */
async function dataFilesIn(disk: Disk, folder: string): Promise<string[]> {
  const names = (await namesIn(disk, folder)).filter(isDataFile);
  return names.sort((a, b) => Number(a === META_FILE) - Number(b === META_FILE));
}

async function moveUp(disk: Disk, folder: string, subfolder: string): Promise<void> {
  const from = `${folder}/${subfolder}`;
  await move(disk, await dataFilesIn(disk, from), from, folder);
}

async function move(disk: Disk, names: readonly string[], from: string, to: string): Promise<void> {
  for (const name of names) {
    await disk.rename(`${from}/${name}`, `${to}/${name}`);
    await disk.syncFolder(to);
    await disk.syncFolder(from);
  }
}

function noteStep(disk: Disk, folder: string, step: string): Promise<void> {
  return writeAtomically(disk, folder, RESTORE_FILE, Buffer.from(`${step}\n`));
}

/** From now on nothing is undone. */
export async function endSteps(disk: Disk, folder: string): Promise<void> {
  await disk.remove(`${folder}/${RESTORE_FILE}`);
  await disk.syncFolder(folder);
}
