import { existsSync, opendirSync, readFileSync, realpathSync, type Stats, statSync } from 'node:fs';
import { isAbsolute, join, relative, sep } from 'node:path';
import { findPathProblem } from '@zkl/client-sdk/inspect';
import { decodeIfText, type InvisibleBytes, invisibleBytesOf } from '../base/decode-text.ts';
import { type Entry, forEachItem, nameOf, parentOf, toAbsolute, type Tree } from './subtree-entry.ts';
import { invalidInput } from './errors.ts';
import { ignoredByGit } from './ignored-by-git.ts';
import { sorted } from './sorted-spool.ts';

/** Which files become znodes. */
export interface FileFilter {
  /** Include hidden files and backups. */
  readonly all: boolean;
  /**
   * Patterns for the relative path, without its first slash, of a file or directory to leave out.
   */
  readonly exclude: readonly RegExp[];
}

/** What can be surprising about a file. */
export type Remark = 'skipped' | 'gitIgnored' | 'rootIgnored' | 'gitFailed' | 'notText' | 'decomposed' | InvisibleBytes;

export interface ReadDirectoryOptions extends FileFilter {
  /** Where the znodes will be created. It counts towards the length of their paths. */
  readonly root: string;
  readonly valueBytesMax: number;
  /** Normalize text files: see `normalizeText`. */
  readonly text: boolean;
  readonly signal: AbortSignal;
  readonly onRemark: (remark: Remark, file: string) => void;
}

/** The file that holds the data of a znode that also has children. */
const VALUE_FILE = '.value';
/** A Kubernetes volume keeps its files in `..<timestamp>`, to which `..data` links. */
const KUBERNETES_DATA = '..data';
const INTERNAL = /^(?:\.git$|\.\.)/i;
const HIDDEN_OR_BACKUP = /^\.|~$|^#.*#$|\.(?:bak|orig|rej|swp)$|^(?:thumbs\.db|desktop\.ini)$/i;
/** Formats whose small files can consist of printable bytes and line ends alone. */
const BINARY_NAME = /\.(?:bin|binpb|pb|der|msgpack|cbor|avro)$/i;
/** UTF-16 with CRLF can shrink to a quarter. */
const TEXT_SHRINKS_MAX = 4;

/** Whether a file at this relative path would not become a znode. `--prune` keeps such znodes. */
export function isSkipped(path: string, filter: FileFilter): boolean {
  const name = nameOf(path);
  return (
    name === VALUE_FILE ||
    INTERNAL.test(name) ||
    (!filter.all && HIDDEN_OR_BACKUP.test(name)) ||
    isExcluded(path, filter)
  );
}

function isExcluded(path: string, { exclude }: FileFilter): boolean {
  return exclude.some((pattern) => pattern.test(path.slice(1)));
}

/** Reads a directory of files completely. @throws CommandError INVALID_INPUT */
export function readDirectory(directory: string, options: ReadDirectoryOptions): Promise<Tree> {
  return sorted<Entry>((spool) =>
    forEachItem(new DirectoryReader(directory, options).entries(), options.signal, (each) => spool.add(each)),
  );
}

class DirectoryReader {
  /** The directory as the user typed it, for messages. */
  readonly #typed: string;
  readonly #real: string;
  readonly #options: ReadDirectoryOptions;
  readonly #gitIgnored = new Set<string>();

  constructor(directory: string, options: ReadDirectoryOptions) {
    this.#typed = directory;
    this.#options = options;
    if (!this.#attempt('', () => statSync(directory)).isDirectory())
      throw invalidInput(directory, 'not a directory', 'To store one file, use `put <path> --from-file <file>`.');
    // Resolving `..data` once gives one version of a ConfigMap, even if it is replaced meanwhile.
    const volume = join(directory, KUBERNETES_DATA);
    const real = this.#attempt('', () => realpathSync(directory));
    this.#real = existsSync(volume) ? this.#resolve(volume, `/${KUBERNETES_DATA}`, real) : real;
    // A volume is no part of the working tree in which it is mounted.
    if (!this.#askGit(real, '') && !existsSync(volume)) options.onRemark('gitFailed', directory);
  }

  entries(): Generator<Entry> {
    return this.#directory(this.#real, '', []);
  }

  /** @param parents - The real paths of the directories that are being read, to detect cycles. */
  *#directory(real: string, path: string, parents: readonly string[]): Generator<Entry> {
    if (parents.includes(real)) throw this.#invalid(path, 'a symbolic link to its own ancestor', 'Remove the link.');
    // Git does not look into a submodule or another nested repository.
    if (path !== '' && existsSync(join(real, '.git')) && !this.#askGit(real, path))
      this.#options.onRemark('gitFailed', path.slice(1));
    using listing = this.#attempt(path, () => opendirSync(real));
    let data: Uint8Array | undefined;
    for (let item; (item = this.#attempt(path, () => listing.readSync())) !== null;) {
      const { name } = item;
      const child = `${path}/${name}`;
      if (name === VALUE_FILE ? isExcluded(child, this.#options) : !this.#isIncluded(name, child)) continue;
      const file = item.isSymbolicLink() ? this.#resolve(join(real, name), child, this.#real) : join(real, name);
      const stats = this.#attempt(child, () => statSync(file));
      if (name === VALUE_FILE) data = this.#file(file, child, stats);
      else if (stats.isDirectory()) yield* this.#directory(file, child, [...parents, real]);
      else yield { path: child, data: this.#file(file, child, stats) };
    }
    yield { path, data };
  }

  #isIncluded(name: string, path: string): boolean {
    const { root, onRemark } = this.#options;
    if (isSkipped(path, this.#options)) {
      if (!INTERNAL.test(name) && !isExcluded(path, this.#options)) onRemark('skipped', path.slice(1));
      return false;
    }
    if (name !== name.normalize()) onRemark('decomposed', path.slice(1));
    const problem = findPathProblem(toAbsolute(root, path));
    if (problem === undefined) return true;
    const hint = 'Rename the file. Its name must be UTF-8.';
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
    const isLeftOut = (name: string, index: number): boolean =>
      name !== VALUE_FILE &&
      !name.startsWith('..') &&
      isSkipped(`/${names.slice(0, index + 1).join('/')}`, this.#options);
    if (!isOutside && !names.some(isLeftOut)) return real;
    const hint = 'Replace the link by the file, or apply a copy that was made with `cp -RL`.';
    throw this.#invalid(
      path,
      `a symbolic link to ${real}, which is ${isOutside ? 'outside the directory' : 'skipped'}`,
      hint,
    );
  }

  #file(file: string, path: string, stats: Stats): Uint8Array {
    const { text, valueBytesMax, onRemark } = this.#options;
    if (!stats.isFile()) throw this.#invalid(path, 'not a regular file', 'Move it out of the directory.');
    const tooLarge = (): Error =>
      this.#invalid(
        path,
        `${stats.size} bytes are too many for a znode: the cluster's limit is ${valueBytesMax}`,
        'Store the file elsewhere, and keep a reference to it.',
      );
    if (stats.size > valueBytesMax * TEXT_SHRINKS_MAX) throw tooLarge();
    const bytes = this.#attempt(path, () => readFileSync(file));
    const normalized = text && !BINARY_NAME.test(path) ? normalizeText(bytes) : undefined;
    const data = normalized ?? bytes;
    if (data.length > valueBytesMax) throw tooLarge();
    if (!text) for (const what of invisibleBytesOf(bytes)) onRemark(what, path.slice(1));
    else if (normalized === undefined) onRemark('notText', path.slice(1));
    // A link that is in git can lead to a file that is not.
    const target = file.slice(this.#real.length).replaceAll(sep, '/');
    if (this.#isGitIgnored(path) || this.#isGitIgnored(target)) onRemark('gitIgnored', path.slice(1));
    return data;
  }

  /** Records what git ignores in a directory. Returns false if git fails in a working tree. */
  #askGit(real: string, path: string): boolean {
    const onIgnored = (): void => this.#options.onRemark('rootIgnored', this.#typed);
    const ignored = this.#attempt(path, () => ignoredByGit(real, onIgnored));
    for (const name of ignored ?? []) this.#gitIgnored.add(path + name);
    return ignored !== undefined;
  }

  #isGitIgnored(path: string): boolean {
    return this.#gitIgnored.has(path) || (path !== '' && this.#isGitIgnored(parentOf(path)));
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
 * so that the value does not depend on the editor. Returns undefined for any other file.
 */
function normalizeText(bytes: Uint8Array): Uint8Array | undefined {
  const text = decodeIfText(bytes);
  return text === undefined ? undefined : Buffer.from(text.replaceAll(/\r\n?/g, '\n').replace(/\n$/, ''));
}
