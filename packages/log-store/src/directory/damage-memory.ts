import { clearDamage, readDamage, writeDamage } from './damage-file.js';
import type { Disk } from '../disk/disk.js';
import type { Mutex } from '../base/mutex.js';
import { noteSettingAside, onOneLine } from './set-aside.js';

/** What a running store writes down about damage, and forgets again. */
export class DamageMemory {
  readonly #disk: Disk;
  readonly #folder: string;
  readonly #files: Mutex;
  #isNoted: boolean;
  #isSetAside = false;

  /**
   * `files` guards what writes and removes files of the folder. `isNoted`: there was damage when it
   * was opened.
   */
  constructor(disk: Disk, folder: string, files: Mutex, isNoted: boolean) {
    this.#disk = disk;
    this.#folder = folder;
    this.#files = files;
    this.#isNoted = isNoted;
  }

  /** From the next start on the server counts as damaged, until it is repaired. */
  note(reason: string): Promise<void> {
    return this.#files.run(() => this.#add(reason));
  }

  /**
   * From the next start on the folder is as an empty one. Damage that was noted before is void with
   * what it was about.
   */
  setAside(reason: string, damage: string | undefined): Promise<void> {
    return this.#files.run(async () => {
      if (this.#isSetAside) return damage === undefined ? undefined : this.#add(damage);
      await noteSettingAside(this.#disk, this.#folder, reason, damage);
      this.#isNoted = true;
      this.#isSetAside = true;
      return undefined;
    });
  }

  /** The log was repaired. That does not help data that are to be set aside. */
  forget(): Promise<void> {
    if (!this.#isNoted) return Promise.resolve();
    return this.#files.run(async () => {
      if (this.#isSetAside) return;
      await clearDamage(this.#disk, this.#folder);
      this.#isNoted = false;
    });
  }

  async #add(reason: string): Promise<void> {
    const before = await readDamage(this.#disk, this.#folder);
    const start = before === undefined ? '' : before + (this.#isSetAside ? '\n' : '; ');
    await writeDamage(this.#disk, this.#folder, start + onOneLine(reason));
    this.#isNoted = true;
  }
}
