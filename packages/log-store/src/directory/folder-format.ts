import type { Disk } from '../disk/disk.js';
import { FORMAT_VERSION } from '../base/format.js';
import { readFormat, writeFormat } from './identity.js';
import type { Notes } from './notes-file.js';

/**
 * The format of a folder, which its owner raises before it stores what earlier releases would
 * misread.
 */
export class FolderFormat {
  readonly #disk: Disk;
  readonly #folder: string;
  readonly #notes: Notes;
  #value = FORMAT_VERSION;

  constructor(disk: Disk, folder: string, notes: Notes) {
    this.#disk = disk;
    this.#folder = folder;
    this.#notes = notes;
  }

  get value(): number {
    return this.#value;
  }

  /**
   * To be called once the notes are read: a store that is in no data folder has its format there.
   */
  async open(): Promise<void> {
    const found = await readFormat(this.#disk, this.#folder);
    this.#value = found ?? Number(this.#notes.all.get('format') ?? FORMAT_VERSION);
  }

  /** Durable when it resolves; when it rejects, nothing has changed. */
  async raise(format: number): Promise<void> {
    if (format <= this.#value) return;
    const isFolder = await writeFormat(this.#disk, this.#folder, format);
    if (!isFolder) await this.#notes.change({ format: String(format) });
    this.#value = format;
  }
}
