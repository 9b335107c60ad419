import { existsSync, opendirSync, readFileSync, realpathSync, type Stats, statSync } from 'node:fs';
import { isAbsolute, join, relative, sep } from 'node:path';
import { findPathProblem } from '@zkl/client-sdk/inspect';
import { decodeIfText, invisibleBytesOf } from '../base/decode-text.js';
import { type Entry, forEachItem, toAbsolute, type Tree } from './entry.js';
import { invalidInput } from './errors.js';
import { spooled } from './spool.js';

export interface ReadDirectoryOptions {
  /** Where the znodes will be created. It counts towards the length of their paths. */
  readonly root: string;
  readonly valueBytesMax: number;
  /** Normalize text files: see `normalizeText`. */
  readonly text: boolean;
  /** Include hidden files and backups. */
  readonly all: boolean;
  readonly signal: AbortSignal;
  /** Called for each file that is skipped, other than those of git and Kubernetes. */
  readonly onSkipped: (file: string) => void;
  /** Called for each result of `invisibleBytesOf` in a file that is stored unchanged. */
  readonly onInvisibleBytes: (what: string, file: string) => void;
}

/** The file that holds the data of a znode that also has children. */
const VALUE_FILE = '.value';
/** A Kubernetes volume keeps its files in `..<timestamp>`, to which `..data` links. */
const KUBERNETES_DATA = '..data';
const INTERNAL = /^(?:\.git$|\.\.)/i;
const HIDDEN_OR_BACKUP = /^\.|~$|^#.*#$|\.(?:bak|orig|rej|swp)$|^(?:thumbs\.db|desktop\.ini)$/i;
/** UTF-16 with CRLF can shrink to a quarter. */
const TEXT_SHRINKS_MAX = 4;

/** Whether a file of this name would not become a znode. `--prune` keeps znodes of such names. */
export function isSkippedName(name: string, all: boolean): boolean {
  return name === VALUE_FILE || INTERNAL.test(name) || (!all && HIDDEN_OR_BACKUP.test(name));
}

/** Reads a directory of files completely. @throws CommandError INVALID_INPUT */
export function readDirectory(directory: string, options: ReadDirectoryOptions): Promise<Tree> {
  return spooled<Entry, Entry>(
    (spool) =>
      forEachItem(new DirectoryReader(directory, options).entries(), options.signal, (each) => spool.add(each)),
    (entries) => entries,
  );
}

class DirectoryReader {
  /** The directory as the user typed it, for messages. */
  readonly #typed: string;
  readonly #real: string;
  readonly #options: ReadDirectoryOptions;

  constructor(directory: string, options: ReadDirectoryOptions) {
    this.#typed = directory;
    this.#options = options;
    if (!this.#attempt('', () => statSync(directory)).isDirectory())
      throw invalidInput(directory, 'not a directory', 'To store one file, use `put <path> --from-file <file>`.');
    // Resolving `..data` once gives one version of a ConfigMap, even if it is replaced meanwhile.
    const volume = join(directory, KUBERNETES_DATA);
    const real = this.#attempt('', () => realpathSync(directory));
    this.#real = existsSync(volume) ? this.#resolve(volume, `/${KUBERNETES_DATA}`, real) : real;
  }

  entries(): Generator<Entry> {
    return this.#directory(this.#real, '', []);
  }

  /** @param parents - The real paths of the directories that are being read, to detect cycles. */
  *#directory(real: string, path: string, parents: readonly string[]): Generator<Entry> {
    if (parents.includes(real)) throw this.#invalid(path, 'a symbolic link to its own ancestor', 'Remove the link.');
    const listing = this.#attempt(path, () => opendirSync(real));
    let data: Uint8Array | undefined;
    try {
      for (let item; (item = this.#attempt(path, () => listing.readSync())) !== null;) {
        const { name } = item;
        const child = `${path}/${name}`;
        if (name !== VALUE_FILE && !this.#isIncluded(name, child)) continue;
        const file = item.isSymbolicLink() ? this.#resolve(join(real, name), child, this.#real) : join(real, name);
        const stats = this.#attempt(child, () => statSync(file));
        if (name === VALUE_FILE) data = this.#file(file, child, stats);
        else if (stats.isDirectory()) yield* this.#directory(file, child, [...parents, real]);
        else yield { path: child, data: this.#file(file, child, stats) };
      }
    } finally {
      listing.closeSync();
    }
    yield { path, data };
  }

  #isIncluded(name: string, path: string): boolean {
    const { all, root, onSkipped } = this.#options;
    if (isSkippedName(name, all)) {
      if (!INTERNAL.test(name)) onSkipped(path.slice(1));
      return false;
    }
    const problem = findPathProblem(toAbsolute(root, path));
    if (problem === undefined) return true;
    const hint = 'Rename the file. A name must be UTF-8, without control characters, emoji or private-use characters.';
    throw this.#invalid(path, `cannot be a znode, because its path ${problem}`, hint);
  }

  /**
   * A link in a repository must not publish a file of the machine that applies it. That includes
   * skipped files: a CI job has its credentials in `.git/config` or `.env`.
   */
  #resolve(link: string, path: string, within: string): string {
    const real = this.#attempt(path, () => realpathSync(link));
    const way = relative(within, real);
    const names = way.split(sep);
    const isOutside = names[0] === '..' || isAbsolute(way);
    const isSkipped = (name: string): boolean =>
      name !== VALUE_FILE && !name.startsWith('..') && isSkippedName(name, this.#options.all);
    if (!isOutside && !names.some(isSkipped)) return real;
    const hint = 'Replace the link by the file, or apply a copy that was made with `cp -RL`.';
    throw this.#invalid(
      path,
      `a symbolic link to ${real}, which is ${isOutside ? 'outside the directory' : 'skipped'}`,
      hint,
    );
  }

  #file(file: string, path: string, stats: Stats): Uint8Array {
    const { text, valueBytesMax, onInvisibleBytes } = this.#options;
    if (!stats.isFile()) throw this.#invalid(path, 'not a regular file', 'Move it out of the directory.');
    const tooLarge = (): Error =>
      this.#invalid(
        path,
        `${stats.size} bytes are too many for a znode: the cluster's limit is ${valueBytesMax}`,
        'Store the file elsewhere, and keep a reference to it.',
      );
    if (stats.size > valueBytesMax * TEXT_SHRINKS_MAX) throw tooLarge();
    const bytes = this.#attempt(path, () => readFileSync(file));
    const data = text ? normalizeText(bytes) : bytes;
    if (data.length > valueBytesMax) throw tooLarge();
    if (!text) for (const what of invisibleBytesOf(bytes)) onInvisibleBytes(what, path.slice(1));
    return data;
  }

  #attempt<T>(path: string, call: () => T): T {
    try {
      return call();
    } catch (error) {
      const reason = (error as Error).message.replace(/^\w+: |, \w+ '.*$/gs, '');
      throw this.#invalid(path, `cannot be read: ${reason}`, 'Check the path and its permissions.');
    }
  }

  #invalid(path: string, problem: string, hint: string): Error {
    return invalidInput(path === '' ? this.#typed || '""' : join(this.#typed, path), problem, hint);
  }
}

/**
 * Converts a text file to UTF-8 with LF, without a byte-order mark and without its final newline,
 * so that the value does not depend on the editor. Binary files stay as they are.
 */
function normalizeText(bytes: Uint8Array): Uint8Array {
  const text = decodeIfText(bytes);
  return text === undefined ? bytes : Buffer.from(text.replaceAll('\r\n', '\n').replace(/\n$/, ''));
}
