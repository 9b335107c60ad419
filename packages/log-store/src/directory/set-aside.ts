import { clearDamage, readDamage, writeDamage } from './damage-file.js';
import type { Disk } from '../disk/disk.js';
import { systemCodeOf } from '../base/errors.js';
import { HARD_STATE_FILE, NOTES_FILE, sequenceOf, snapshotZxidOf } from '../base/format.js';
import { createHardState, HARD_STATE_ZERO, readHardState } from './hard-state-file.js';

/**
 * Setting all data of a folder aside, so that its server begins as with an empty disk.
 *
 * The note comes first, in the file `damage`: from then on nothing of what the folder holds counts,
 * whatever is in its place and whatever is not. The next start moves the files to the folder that
 * the note names, and removes the note last. A start that is cut off leaves the rest to the one
 * after it. A server of release 0.1 takes the note for damage: it counts for nothing until a leader
 * has repaired it.
 */
const NOTE = /^this folder's data are to be set aside in (set-aside-[12]): (.*)$/;

/**
 * What was put aside first is never removed by a server, since it may be the only copy; of what
 * came later, the latest is kept.
 */
const ASIDE_FOLDERS = ['set-aside-1', 'set-aside-2'] as const;

/**
 * Notes that the data are to be set aside. `damage`: what the server is to say of itself then,
 * until a leader has repaired it.
 */
export async function noteSettingAside(
  disk: Disk,
  folder: string,
  reason: string,
  damage: string | undefined,
): Promise<void> {
  const aside = await makeRoom(disk, folder);
  const note = `this folder's data are to be set aside in ${aside}: ${onOneLine(reason)}`;
  await writeDamage(disk, folder, damage === undefined ? note : `${note}\n${onOneLine(damage)}`);
}

/** The reason, as the lines of a note are kept apart. */
export function onOneLine(reason: string): string {
  return reason.replaceAll(/\s+/g, ' ').trim();
}

/** Does what the note says, if there is one. Returns what is to be told of it. */
export async function finishSettingAside(disk: Disk, folder: string): Promise<string | undefined> {
  const [first = '', ...damage] = ((await readDamage(disk, folder)) ?? '').split('\n');
  const [, aside, reason] = NOTE.exec(first) ?? [];
  if (aside === undefined || reason === undefined) return undefined;
  const names = [...(await disk.list(folder))].sort();
  const move = async (name: string): Promise<void> => {
    await disk.rename(`${folder}/${name}`, `${folder}/${aside}/${name}`);
    await disk.syncFolder(`${folder}/${aside}`);
    await disk.syncFolder(folder);
  };
  await disk.makeFolder(`${folder}/${aside}`);
  // Snapshots first, then the log from its beginning: what is left of it joins nothing, so an older
  // release that finds it takes none of it for the state.
  for (const name of names) if (snapshotZxidOf(name) !== undefined) await move(name);
  for (const name of names) if (sequenceOf(name) !== undefined) await move(name);
  if (names.includes(NOTES_FILE)) await move(NOTES_FILE);
  // A start that was cut off may have made the new one already.
  const isOld = names.includes(HARD_STATE_FILE) && !(await isNewHardState(disk, folder));
  if (isOld) await move(HARD_STATE_FILE);
  if (isOld || !names.includes(HARD_STATE_FILE)) await createHardState(disk, folder, HARD_STATE_ZERO);
  if (damage.length > 0) await writeDamage(disk, folder, damage.join('; '));
  else await clearDamage(disk, folder);
  return `moved all data to ${folder}/${aside}, and this server resyncs from the cluster: ${reason}`;
}

async function isNewHardState(disk: Disk, folder: string): Promise<boolean> {
  const { newest, whole } = await readHardState(disk, folder);
  return whole && newest?.number === HARD_STATE_ZERO.number && newest.acceptedEpoch === 0;
}

/** An empty folder within the data folder. */
async function makeRoom(disk: Disk, folder: string): Promise<string> {
  const [first, later] = ASIDE_FOLDERS;
  if ((await namesIn(disk, `${folder}/${first}`)).length === 0) return first;
  const path = `${folder}/${later}`;
  for (const name of await namesIn(disk, path)) await disk.remove(`${path}/${name}`);
  return later;
}

/** None for a folder that is not there. */
export async function namesIn(disk: Disk, path: string): Promise<readonly string[]> {
  try {
    return await disk.list(path);
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') return [];
    throw error;
  }
}
