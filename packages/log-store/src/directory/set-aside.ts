import { clearDamage, readDamage, writeDamage } from './damage-file.ts';
import type { Disk } from '../disk/disk.ts';
import { unlessMissing } from '../base/errors.ts';
import { HARD_STATE_FILE, NOTES_FILE, sequenceOf, snapshotZxidOf } from '../base/format.ts';
import { createHardState, HARD_STATE_ZERO, readHardState } from './hard-state-file.ts';

/**
 * Sets all data in a data directory aside, so that the server restarts as if with an empty disk.
 *
 * First an instruction is written to the file `damage`, which invalidates all data at once. The
 * next start moves the files to the subdirectory that the instruction names, and removes the
 * instruction last. If that start is interrupted, the next one continues.
 *
 * The instruction's prefix is part of the stored format: never reword it.
 */
const PREFIX = "this folder's data are to be set aside in";
const NOTE = new RegExp(`^${PREFIX} (set-aside-[12]): (.*)$`);

/**
 * The subdirectories for data that is set aside. The first is never overwritten, because it may
 * hold the only copy. The second holds the most recent data.
 */
const ASIDE_DIRECTORIES = ['set-aside-1', 'set-aside-2'] as const;

/**
 * Records that the next start must set the data aside. If `damage` is given, the empty store
 * reports it until a leader has repaired it.
 */
export async function noteSettingAside(
  disk: Disk,
  directory: string,
  reason: string,
  damage: string | undefined,
): Promise<void> {
  const aside = await chooseAsideDirectory(disk, directory);
  const note = `${PREFIX} ${aside}: ${onOneLine(reason)}`;
  await writeDamage(disk, directory, damage === undefined ? note : `${note}\n${onOneLine(damage)}`);
}

/** Collapses a reason to one line, because line breaks separate the parts of the damage marker. */
export function onOneLine(reason: string): string {
  return reason.replaceAll(/\s+/g, ' ').trim();
}

/** Sets the data aside if the damage marker requests it, and returns a message for the operator. */
export async function finishSettingAside(disk: Disk, directory: string): Promise<string | undefined> {
  const [first = '', ...damage] = ((await readDamage(disk, directory)) ?? '').split('\n');
  const [, aside, reason] = NOTE.exec(first) ?? [];
  if (aside === undefined || reason === undefined) return undefined;
  const names = [...(await disk.list(directory))].sort();
  const move = async (name: string): Promise<void> => {
    await disk.rename(`${directory}/${name}`, `${directory}/${aside}/${name}`);
    await disk.syncFolder(`${directory}/${aside}`);
    await disk.syncFolder(directory);
  };
  await disk.makeFolder(`${directory}/${aside}`);
  // Move the snapshots first, and then the log, oldest segment first. After a crash, the remaining
  // log then continues from nothing, so it cannot be mistaken for valid state.
  for (const name of names) if (snapshotZxidOf(name) !== undefined) await move(name);
  for (const name of names) if (sequenceOf(name) !== undefined) await move(name);
  if (names.includes(NOTES_FILE)) await move(NOTES_FILE);
  // An interrupted earlier start may already have created the new hard state file.
  const isOld = names.includes(HARD_STATE_FILE) && !(await isNewHardState(disk, directory));
  if (isOld) await move(HARD_STATE_FILE);
  if (isOld || !names.includes(HARD_STATE_FILE)) await createHardState(disk, directory, HARD_STATE_ZERO);
  if (damage.length > 0) await writeDamage(disk, directory, damage.join('; '));
  else await clearDamage(disk, directory);
  return `moved all data to ${directory}/${aside}, and this server resyncs from the cluster: ${reason}`;
}

async function isNewHardState(disk: Disk, directory: string): Promise<boolean> {
  const { newest, whole } = await readHardState(disk, directory);
  return whole && newest?.number === HARD_STATE_ZERO.number && newest.acceptedEpoch === 0;
}

/**
 * Returns the name of an empty subdirectory for the data, and empties the second one if necessary.
 */
async function chooseAsideDirectory(disk: Disk, directory: string): Promise<string> {
  const [first, later] = ASIDE_DIRECTORIES;
  if ((await namesIn(disk, `${directory}/${first}`)).length === 0) return first;
  const path = `${directory}/${later}`;
  for (const name of await namesIn(disk, path)) await disk.remove(`${path}/${name}`);
  return later;
}

/** Lists a directory, or returns an empty list if it does not exist. */
export function namesIn(disk: Disk, path: string): Promise<readonly string[]> {
  return unlessMissing(disk.list(path), []);
}
