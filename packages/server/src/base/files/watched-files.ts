import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { ServerError } from '../errors/server-error.ts';
import type { Logger } from '../logging/logger.ts';
import { readTextFile, readTextFileSync, type Decode } from './read-text-file.ts';

/** Interval at which the files are checked for changes. */
const RELOAD_MS = 10_000;

/**
 * Changed content is used only if it is still the same after this pause, because a half-written
 * file may parse successfully.
 */
const SETTLE_MS = 50;
const SETTLE_TRIES_MAX = 10;

/** File paths or file contents, by option name. Undefined for an option that is not set. */
type ByOption = Readonly<Record<string, string | undefined>>;

/** Files that must be reloaded together, such as a certificate and its key. */
export interface FileGroup<Files extends ByOption, Value> {
  /** The name of the group in log events and metrics, such as `tls`. */
  readonly what: string;
  readonly files: Files;
  /** Default: `decodeText`. */
  readonly decode?: Decode;
  /** Parses the contents of the files. Throws an error that names the file and the problem. */
  readonly parse: (texts: Files) => Value;
  /**
   * Used instead of `parse` on a reload, for asynchronous checks, and for files so large that
   * parsing must yield to the event loop.
   */
  readonly parseAsync?: (texts: Files) => Promise<Value>;
  /** Called after a reload has replaced the value. Not called for the initial value. */
  readonly onChange?: (value: Value, before: Value) => void;
}

/** The most recent valid value parsed from a group of files. */
export interface Watched<Value> {
  readonly value: Value;
}

/** Whether the last reload of a group has failed. */
export interface ReloadState {
  readonly what: string;
  readonly failed: boolean;
}

interface Entry {
  readonly what: string;
  readonly files: ByOption;
  readonly decode: Decode | undefined;
  readonly take: (texts: ByOption) => Promise<void>;
  /** The file contents from which the current value was parsed. */
  texts: ByOption;
  failure: string | undefined;
}

/**
 * Reloads certificates, secrets and the policy while the server runs. It compares file contents,
 * not modification times, because Kubernetes updates mounted files by swapping symlinks. If the new
 * content is invalid, the previous value stays in effect.
 */
export class WatchedFiles {
  readonly #logger: Logger;
  readonly #everyMs: number;
  readonly #entries = new Set<Entry>();
  #timer: NodeJS.Timeout | undefined;
  #last: Promise<void> = Promise.resolve();
  /** A queued reload that has not started yet. Concurrent `reload` calls share it. */
  #next: Promise<void> | undefined;

  constructor(logger: Logger, everyMs = RELOAD_MS) {
    this.#logger = logger;
    this.#everyMs = everyMs;
  }

  get states(): ReloadState[] {
    return [...this.#entries].map(({ what, failure }) => ({ what, failed: failure !== undefined }));
  }

  /**
   * Loads the files synchronously and registers them for periodic reloading.
   *
   * @throws {@link ServerError} `CONFIGURATION` if the files are unreadable or invalid.
   */
  watch<Files extends ByOption, Value>(group: FileGroup<Files, Value>): Watched<Value> {
    const { what, files, decode, parse, parseAsync = parse, onChange } = group;
    const texts = Object.fromEntries(
      named(files).map(([option, file]) => [option, readTextFileSync(option, file, decode)]),
    );
    const watched = { value: parseAtStart(() => parse(texts as Files)) };
    const take = async (newTexts: ByOption): Promise<void> => {
      const value = await parseAsync(newTexts as Files);
      if (!this.#entries.has(entry)) return;
      const before = watched.value;
      watched.value = value;
      onChange?.(watched.value, before);
    };
    const entry: Entry = { what, files, decode, take, texts, failure: undefined };
    this.#entries.add(entry);
    this.#timer ??= setInterval(() => void this.reload(), this.#everyMs).unref();
    return watched;
  }

  /** Reloads all files. Resolves once the changes are in effect. Never rejects. */
  reload(): Promise<void> {
    this.#next ??= this.#last.then(async () => {
      this.#next = undefined;
      for (const entry of this.#entries) await this.#reload(entry);
    });
    this.#last = this.#next;
    return this.#next;
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#entries.clear();
  }

  async #reload(entry: Entry): Promise<void> {
    const { what } = entry;
    try {
      const texts = await readSettled(entry);
      if (!this.#entries.has(entry)) return;
      if (!isDeepStrictEqual(texts, entry.texts)) await entry.take(texts);
      else if (entry.failure === undefined) return;
      entry.texts = texts;
      entry.failure = undefined;
      this.#logger.info({ event: 'reloaded', what }, `${what}: reloaded the files, and their content is in effect`);
    } catch (error) {
      const reason = Error.isError(error) ? error.message : String(error);
      if (reason === entry.failure || !this.#entries.has(entry)) return;
      entry.failure = reason;
      this.#logger.error(
        { event: 'reload_failed', what, reason },
        `${reason}. The previous content stays in effect: fix the file before the next restart, which may otherwise fail`,
      );
    }
  }
}

async function readSettled({ files, decode, texts: inForce }: Entry): Promise<ByOption> {
  let before = inForce;
  for (let tries = 0; tries < SETTLE_TRIES_MAX; tries++) {
    const texts: Record<string, string> = {};
    for (const [option, file] of named(files)) texts[option] = await readTextFile(option, file, decode);
    if (isDeepStrictEqual(texts, before)) return texts;
    before = texts;
    await sleep(SETTLE_MS);
  }
  throw new Error(`${Object.keys(before).join(', ')}: the file kept changing while it was read`);
}

function named(files: ByOption): [option: string, file: string][] {
  return Object.entries(files).filter((entry): entry is [string, string] => entry[1] !== undefined);
}

function parseAtStart<Value>(parse: () => Value): Value {
  try {
    return parse();
  } catch (cause) {
    if (cause instanceof ServerError || !Error.isError(cause)) throw cause;
    throw new ServerError('CONFIGURATION', cause.message, { cause });
  }
}
