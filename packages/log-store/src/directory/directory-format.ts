import { integerFault } from '@zkl/consensus/internal';
import { refuse } from '../base/argument-error.ts';
import type { Disk } from '../disk/disk.ts';
import { FORMAT_MAX, FORMAT_VERSION } from '../base/format.ts';
import { readFormat, writeFormat } from './identity.ts';
import type { Notes } from './metadata-entries-file.ts';

/**
 * The format version of a data directory. The server raises it before it stores anything that
 * earlier releases would misread.
 */
export class DirectoryFormat {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #notes: Notes;
  #value = FORMAT_VERSION;

  constructor(disk: Disk, directory: string, notes: Notes) {
    this.#disk = disk;
    this.#directory = directory;
    this.#notes = notes;
  }

  get value(): number {
    return this.#value;
  }

  /**
   * Reads the format version. Call it after the metadata is loaded, because a store without a
   * `meta` file keeps its version there.
   */
  async open(): Promise<void> {
    const found = await readFormat(this.#disk, this.#directory);
    this.#value = found ?? Number(this.#notes.all.get('format') ?? FORMAT_VERSION);
  }

  /** Durably raises the format version. If it rejects, nothing has changed. */
  async raise(format: number): Promise<void> {
    if (format <= this.#value) return;
    refuse(integerFault('format', format, FORMAT_VERSION, FORMAT_MAX));
    const hasMeta = await writeFormat(this.#disk, this.#directory, format);
    if (!hasMeta) await this.#notes.change({ format: String(format) });
    this.#value = format;
  }
}
