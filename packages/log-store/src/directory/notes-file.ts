import { checksum } from '../base/bytes.js';
import { type Disk, readWhole, writeAtomically } from '../disk/disk.js';
import { systemCodeOf } from '../base/errors.js';
import { NOTES_FILE } from '../base/format.js';

/**
 * What the store's owner keeps beside the log: a line for each note, its name, a space and its
 * text; the last line is a checksum. Servers of release 0.1 leave the file alone.
 */
const HEAD = 'zkl history';
const NAME = /^[a-z][a-z0-9-]*$/;

/** The notes of a store that is open. */
export class Notes {
  readonly #disk: Disk;
  readonly #folder: string;
  #notes: ReadonlyMap<string, string> = new Map();

  constructor(disk: Disk, folder: string) {
    this.#disk = disk;
    this.#folder = folder;
  }

  get all(): ReadonlyMap<string, string> {
    return this.#notes;
  }

  /** Reads them. Resolves with what is to be told: an unreadable file is taken for missing. */
  async open(): Promise<string | undefined> {
    const text = await readText(this.#disk, this.#folder);
    const notes = text === undefined ? new Map<string, string>() : parse(text);
    this.#notes = notes ?? new Map();
    if (notes !== undefined) return undefined;
    return `The file ${this.#folder}/${NOTES_FILE} is unreadable: the server rewrites it as soon as it learns the cluster UUID from the log, a snapshot or the leader.`;
  }

  /** Replaces the file, atomically and durably; undefined drops a note. One call at a time. */
  async change(changes: Readonly<Record<string, string | undefined>>): Promise<void> {
    // A start on a full disk needs no room for what is there already.
    if (Object.entries(changes).every(([name, text]) => this.#notes.get(name) === text)) return;
    const notes = new Map(this.#notes);
    for (const [name, text] of Object.entries(changes)) {
      if (text === undefined) notes.delete(name);
      else if (NAME.test(name) && !/[\r\n]/.test(text)) notes.set(name, text);
      else throw new RangeError(`the metadata entry "${name}" has an invalid name or contains a line break`);
    }
    const lines = [...notes].map(([name, text]) => `${name} ${text}\n`);
    const body = `${HEAD}\n${lines.join('')}`;
    await writeAtomically(this.#disk, this.#folder, NOTES_FILE, Buffer.from(`${body}check ${checkOf(body)}\n`, 'utf8'));
    this.#notes = notes;
  }
}

function parse(text: string): Map<string, string> | undefined {
  const lines = text.split('\n');
  const isWhole = lines.length >= 3 && lines[0] === HEAD && lines.at(-1) === '';
  const body = text.slice(0, text.lastIndexOf('check '));
  if (!isWhole || lines.at(-2) !== `check ${checkOf(body)}`) return undefined;
  return new Map(
    lines.slice(1, -2).map((line) => {
      const at = line.indexOf(' ');
      return [line.slice(0, at), line.slice(at + 1)];
    }),
  );
}

async function readText(disk: Disk, folder: string): Promise<string | undefined> {
  try {
    const { bytes, size } = await readWhole(disk, `${folder}/${NOTES_FILE}`);
    return Buffer.from(bytes.subarray(0, size)).toString('utf8');
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}

function checkOf(text: string): string {
  const bytes = Buffer.from(text, 'utf8');
  return checksum(bytes, 0, bytes.byteLength).toString(16).padStart(8, '0');
}
