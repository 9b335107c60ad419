import { checkOf } from '../base/bytes.ts';
import { writeAtomically, readTextFile, type Disk } from '../disk/disk.ts';
import { NOTES_FILE } from '../base/format.ts';

/**
 * The metadata file has this first line, then one line for each entry (name, space, value), and
 * finally a checksum. A directory of 0.1 has no such file.
 */
const HEAD = 'zkl history';
const NAME = /^[a-z][a-z0-9-]*$/;

/**
 * The metadata entries ("notes") that the server stores next to the log, such as the cluster UUID.
 */
export class Notes {
  readonly #disk: Disk;
  readonly #directory: string;
  #notes: ReadonlyMap<string, string> = new Map();

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
  }

  get all(): ReadonlyMap<string, string> {
    return this.#notes;
  }

  /** Loads the entries. An unreadable file is treated as missing, and a warning is returned. */
  async open(): Promise<string | undefined> {
    const text = await readTextFile(this.#disk, `${this.#directory}/${NOTES_FILE}`, 'utf8');
    const notes = text === undefined ? new Map<string, string>() : parse(text);
    this.#notes = notes ?? new Map();
    if (notes !== undefined) return undefined;
    return `The file ${this.#directory}/${NOTES_FILE} is unreadable: the server rewrites it as soon as it learns the cluster UUID from the log, a snapshot or the leader.`;
  }

  /**
   * Atomically and durably updates entries. An undefined value removes one. Calls must not overlap.
   */
  async change(changes: Readonly<Record<string, string | undefined>>): Promise<void> {
    // Skip the write if nothing changes, so that a server can start on a full disk.
    if (Object.entries(changes).every(([name, text]) => this.#notes.get(name) === text)) return;
    const notes = new Map(this.#notes);
    for (const [name, text] of Object.entries(changes)) {
      if (text === undefined) notes.delete(name);
      else if (NAME.test(name) && typeof text === 'string' && !/[\r\n\p{Cs}]/u.test(text)) notes.set(name, text);
      else
        throw new RangeError(`the metadata entry "${name}" has an invalid name, is not text or contains a line break`);
    }
    const lines = [...notes].map(([name, text]) => `${name} ${text}\n`);
    const body = `${HEAD}\n${lines.join('')}`;
    await writeAtomically(
      this.#disk,
      this.#directory,
      NOTES_FILE,
      Buffer.from(`${body}check ${checkOf(body, 'utf8')}\n`, 'utf8'),
    );
    this.#notes = notes;
  }
}

function parse(text: string): Map<string, string> | undefined {
  const lines = text.split('\n');
  const isWhole = lines.length >= 3 && lines[0] === HEAD && lines.at(-1) === '';
  const body = text.slice(0, text.lastIndexOf('check '));
  if (!isWhole || lines.at(-2) !== `check ${checkOf(body, 'utf8')}`) return undefined;
  return new Map(
    lines.slice(1, -2).map((line) => {
      const at = line.indexOf(' ');
      return [line.slice(0, at), line.slice(at + 1)];
    }),
  );
}
