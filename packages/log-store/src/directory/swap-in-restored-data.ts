import { type Disk, readWholeFile, writeAtomically } from '../disk/disk.ts';
import { LogStoreError } from '../base/errors.ts';
import {
  DAMAGE_FILE,
  HARD_STATE_FILE,
  META_FILE,
  NOTES_FILE,
  RESTORE_FILE,
  RESTORE_DIRECTORY,
  isSegmentOrSnapshot,
} from '../base/format.ts';
import { namesIn } from './set-aside.ts';

/**
 * Replaces the data in a directory with that in its subdirectory `restore-new`. The files are moved
 * one by one, because the directory itself may be a mount point, and also holds the lock and
 * perhaps certificates.
 *
 * `meta` is moved out first and moved in last, and no release opens a non-empty directory without
 * it. Meanwhile, the file `restore-step` records the direction of the move and where the old files
 * are.
 */
const STEP = /^(out|in) (before-restore-\d+)\n$/;

/**
 * Moves the restored data into place. Returns the subdirectory with the old data, if there was any.
 */
export async function swapData(disk: Disk, directory: string): Promise<string | undefined> {
  let number = 1;
  while ((await namesIn(disk, `${directory}/before-restore-${number}`)).length > 0) number += 1;
  const aside = `before-restore-${number}`;
  const old = await dataFilesIn(disk, directory);
  if (old.length > 0) await disk.makeFolder(`${directory}/${aside}`);
  await noteStep(disk, directory, `out ${aside}`);
  await move(disk, old.toReversed(), directory, `${directory}/${aside}`);
  await noteStep(disk, directory, `in ${aside}`);
  await moveUp(disk, directory, RESTORE_DIRECTORY);
  await endSteps(disk, directory);
  return old.length > 0 ? aside : undefined;
}

/**
 * Rolls back an interrupted restore by moving the old data back. It is itself safe to interrupt.
 */
export async function rollBackInterruptedSwap(disk: Disk, directory: string): Promise<void> {
  const names = await disk.list(directory);
  if (!names.includes(RESTORE_FILE)) return;
  if (!names.includes(META_FILE)) {
    const path = `${directory}/${RESTORE_FILE}`;
    const [, step, aside] = STEP.exec(Buffer.from((await readWholeFile(disk, path)).bytes).toString()) ?? [];
    if (aside === undefined) {
      throw new LogStoreError('FOLDER_DAMAGED', `The file ${path} is damaged: restore into an empty directory.`);
    }
    if (step === 'in') {
      for (const name of await dataFilesIn(disk, directory)) await disk.remove(`${directory}/${name}`);
      await disk.syncFolder(directory);
      await noteStep(disk, directory, `out ${aside}`);
    }
    await moveUp(disk, directory, aside);
  }
  await endSteps(disk, directory);
}

/** Whether a file of this name is part of a server's data. */
export function isDataFile(name: string): boolean {
  return isSegmentOrSnapshot(name) || [META_FILE, HARD_STATE_FILE, NOTES_FILE, DAMAGE_FILE].includes(name);
}

/** Lists the data files in a directory, with `meta` last. */
async function dataFilesIn(disk: Disk, directory: string): Promise<string[]> {
  const names = (await namesIn(disk, directory)).filter(isDataFile);
  return names.sort((a, b) => Number(a === META_FILE) - Number(b === META_FILE));
}

async function moveUp(disk: Disk, directory: string, subdirectory: string): Promise<void> {
  const from = `${directory}/${subdirectory}`;
  await move(disk, await dataFilesIn(disk, from), from, directory);
}

async function move(disk: Disk, names: readonly string[], from: string, to: string): Promise<void> {
  for (const name of names) {
    await disk.rename(`${from}/${name}`, `${to}/${name}`);
    await disk.syncFolder(to);
    await disk.syncFolder(from);
  }
}

function noteStep(disk: Disk, directory: string, step: string): Promise<void> {
  return writeAtomically(disk, directory, RESTORE_FILE, Buffer.from(`${step}\n`));
}

/** Removes the restore's progress file, after which the restore can no longer be rolled back. */
export async function endSteps(disk: Disk, directory: string): Promise<void> {
  await disk.remove(`${directory}/${RESTORE_FILE}`);
  await disk.syncFolder(directory);
}
