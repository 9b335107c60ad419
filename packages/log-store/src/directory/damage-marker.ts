import { clearDamage, readDamage, writeDamage } from './damage-file.ts';
import type { Disk } from '../disk/disk.ts';
import type { Mutex } from '../base/mutex.ts';
import { noteSettingAside, onOneLine } from './set-aside.ts';

/** Writes and clears the damage marker of an open store. */
export class DamageMarker {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #files: Mutex;
  #isNoted: boolean;
  #isSetAside = false;

  /**
   * @param files - The mutex that serializes changes to the directory's files.
   * @param isNoted - Whether the marker existed when the store was opened.
   */
  constructor(disk: Disk, directory: string, files: Mutex, isNoted: boolean) {
    this.#disk = disk;
    this.#directory = directory;
    this.#files = files;
    this.#isNoted = isNoted;
  }

  get isNoted(): boolean {
    return this.#isNoted;
  }

  /** Records damage, which every later `open` reports until a leader has repaired the log. */
  note(reason: string): Promise<void> {
    return this.#files.run(() => this.#add(reason));
  }

  /**
   * Marks all data as invalid, so that the next `open` moves it aside and starts empty. This
   * replaces any earlier damage marker, which referred to that data.
   */
  setAside(reason: string, damage: string | undefined): Promise<void> {
    return this.#files.run(async () => {
      if (this.#isSetAside) return damage === undefined ? undefined : this.#add(damage);
      await noteSettingAside(this.#disk, this.#directory, reason, damage);
      this.#isNoted = true;
      this.#isSetAside = true;
      return undefined;
    });
  }

  /** Clears the marker after the log was repaired, unless the data is marked to be set aside. */
  forget(): Promise<void> {
    if (!this.#isNoted) return Promise.resolve();
    return this.#files.run(async () => {
      if (this.#isSetAside) return;
      await clearDamage(this.#disk, this.#directory);
      this.#isNoted = false;
    });
  }

  async #add(reason: string): Promise<void> {
    const before = await readDamage(this.#disk, this.#directory);
    const start = before === undefined ? '' : before + (this.#isSetAside ? '\n' : '; ');
    await writeDamage(this.#disk, this.#directory, start + onOneLine(reason));
    this.#isNoted = true;
  }
}
