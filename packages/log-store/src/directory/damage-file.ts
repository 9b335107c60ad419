import { writeAtomically, readTextFile, type Disk, type DiskFile } from '../disk/disk.ts';
import { isOutOfDescriptors } from '../base/errors.ts';
import { DAMAGE_FILE, DAMAGED_DIRECTORY } from '../base/format.ts';

/**
 * Damage is recorded in the file `damage`, which describes what was found, and the affected files
 * are preserved in the subdirectory `damaged`. The marker is written before any file is moved, so a
 * crash during recovery cannot hide the damage.
 */

/**
 * Returns the text of the damage marker, or undefined if there is none. An unreadable marker also
 * counts as damage.
 */
export async function readDamage(disk: Disk, directory: string): Promise<string | undefined> {
  try {
    const text = (await readTextFile(disk, `${directory}/${DAMAGE_FILE}`, 'utf8'))?.trim();
    return text === '' ? 'damage was found earlier' : text;
  } catch (error) {
    if (isOutOfDescriptors(error)) throw error;
    return 'damage was found earlier, and the note about it is unreadable';
  }
}

export async function writeDamage(disk: Disk, directory: string, reason: string): Promise<void> {
  await writeAtomically(disk, directory, DAMAGE_FILE, Buffer.from(`${reason}\n`, 'utf8'));
}

/** Durably removes the damage marker. The preserved files stay until the next damage. */
export async function clearDamage(disk: Disk, directory: string): Promise<void> {
  await disk.remove(`${directory}/${DAMAGE_FILE}`);
  await disk.syncFolder(directory);
}

/** Deletes the files that were preserved from earlier, repaired damage. */
export async function emptyDamagedDirectory(disk: Disk, directory: string): Promise<void> {
  const aside = `${directory}/${DAMAGED_DIRECTORY}`;
  await disk.makeFolder(aside);
  for (const name of await disk.list(aside)) await disk.remove(`${aside}/${name}`);
  await disk.syncFolder(aside);
  await disk.syncFolder(directory);
}

/** Durably moves a file into the subdirectory `damaged`. */
export async function moveAside(disk: Disk, directory: string, name: string): Promise<void> {
  const target = await freeName(disk, directory, name);
  await disk.rename(`${directory}/${name}`, target);
  await disk.syncFolder(`${directory}/${DAMAGED_DIRECTORY}`);
  await disk.syncFolder(directory);
}

/** Durably copies a file into the subdirectory `damaged`. */
export async function copyAside(disk: Disk, directory: string, name: string): Promise<void> {
  const target = await freeName(disk, directory, name);
  const source = await disk.open(`${directory}/${name}`, 'read');
  try {
    const copy = await disk.open(target, 'create');
    try {
      await copyAll(source, copy);
      await copy.sync();
    } finally {
      await copy.close();
    }
  } finally {
    await source.close();
  }
  await disk.syncFolder(`${directory}/${DAMAGED_DIRECTORY}`);
}

async function copyAll(source: DiskFile, copy: DiskFile): Promise<void> {
  const piece = new Uint8Array(1024 * 1024);
  for (let at = 0; ;) {
    const count = await source.read(piece, at);
    if (count > 0) await copy.write(piece.subarray(0, count), at);
    at += count;
    if (count < piece.byteLength) return;
  }
}

async function freeName(disk: Disk, directory: string, name: string): Promise<string> {
  const aside = `${directory}/${DAMAGED_DIRECTORY}`;
  await disk.makeFolder(aside);
  const taken = new Set(await disk.list(aside));
  let candidate = name;
  for (let copy = 2; taken.has(candidate); copy += 1) candidate = `${name}.${copy}`;
  return `${aside}/${candidate}`;
}
