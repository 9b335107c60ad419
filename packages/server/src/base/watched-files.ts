import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { ServerError } from './server-error.js';
import type { Logger } from './logger.js';
import { readTextFile, readTextFileSync } from './read-text-file.js';

/** How often the files are read, in milliseconds. */
const RELOAD_MS = 10_000;

/** New content counts when it is the same after this pause: half a file may be valid too. */
const SETTLE_MS = 50;
const SETTLE_TRIES_MAX = 10;

/** Paths or texts by the name of their option; undefined for an option that is not set. */
type ByOption = Readonly<Record<string, string | undefined>>;

/** Files that count together, such as a certificate and its key. */
export interface FileGroup<Files extends ByOption, Value> {
  /** Its name in events and metrics, such as `tls`. */
  readonly what: string;
  readonly files: Files;
  /** Makes the value of the files' texts. Throws an error that names the file and its mistake. */
  readonly parse: (texts: Files) => Value;
  /** Takes its place at a reload, for files that would hold up the event loop. */
  readonly parseInTurns?: (texts: Files) => Promise<Value>;
  /** Is told of each value but the first, when it is in force. */
  readonly onChange?: (value: Value, before: Value) => void;
}

/** What the files of a group held when they could last be used. */
export interface Watched<Value> {
  readonly value: Value;
  /** The files are read no more. */
  stop(): void;
}

/** Whether the last reload of a group has failed. */
export interface ReloadState {
  readonly what: string;
  readonly failed: boolean;
}

interface Entry {
  readonly what: string;
  readonly files: ByOption;
  readonly take: (texts: ByOption) => Promise<void>;
  /** Those that are in force. */
  texts: ByOption;
  failure: string | undefined;
}

/**
 * The files that a server reads again while it runs. It compares their content and not their dates,
 * since Kubernetes swaps links. Files that cannot be used change nothing.
 */
export class WatchedFiles {
  readonly #logger: Logger;
  readonly #everyMs: number;
  readonly #entries = new Set<Entry>();
  #timer: NodeJS.Timeout | undefined;
  #last: Promise<void> = Promise.resolve();
  /** The reload that has not begun yet. All who ask meanwhile share it. */
  #next: Promise<void> | undefined;

  constructor(logger: Logger, everyMs = RELOAD_MS) {
    this.#logger = logger;
    this.#everyMs = everyMs;
  }

  get states(): ReloadState[] {
    return [...this.#entries].map(({ what, failure }) => ({ what, failed: failure !== undefined }));
  }

  /**
   * Reads the files now, and again from now on.
   *
   * @throws {@link ServerError} `CONFIGURATION` when they cannot be used now.
   */
  watch<Files extends ByOption, Value>(group: FileGroup<Files, Value>): Watched<Value> {
    const { what, files, parse, parseInTurns = parse, onChange } = group;
    const texts = Object.fromEntries(named(files).map(([option, file]) => [option, readTextFileSync(option, file)]));
    const watched = { value: parseAtStart(() => parse(texts as Files)), stop: () => void this.#entries.delete(entry) };
    const take = async (newTexts: ByOption): Promise<void> => {
      const value = await parseInTurns(newTexts as Files);
      if (!this.#entries.has(entry)) return;
      const before = watched.value;
      watched.value = value;
      onChange?.(watched.value, before);
    };
    const entry: Entry = { what, files, take, texts, failure: undefined };
    this.#entries.add(entry);
    this.#timer ??= setInterval(() => void this.reload(), this.#everyMs).unref();
    return watched;
  }

  /** Reads all files. Resolves when what has changed is in force, and never rejects. */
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
      this.#logger.info({ event: 'reloaded', what }, `${what}: what the files hold now is in force`);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      if (reason === entry.failure || !this.#entries.has(entry)) return;
      entry.failure = reason;
      this.#logger.error({ event: 'reload_failed', what, reason }, `${reason}. What was read before stays in force`);
    }
  }
}

async function readSettled({ files, texts: inForce }: Entry): Promise<ByOption> {
  let before = inForce;
  for (let tries = 0; tries < SETTLE_TRIES_MAX; tries++) {
    const texts: Record<string, string> = {};
    for (const [option, file] of named(files)) texts[option] = await readTextFile(option, file);
    if (isDeepStrictEqual(texts, before)) return texts;
    before = texts;
    await sleep(SETTLE_MS);
  }
  throw new Error(`${Object.keys(before).join(', ')}: the content does not stop changing`);
}

function named(files: ByOption): [option: string, file: string][] {
  return Object.entries(files).filter((entry): entry is [string, string] => entry[1] !== undefined);
}

function parseAtStart<Value>(parse: () => Value): Value {
  try {
    return parse();
  } catch (cause) {
    if (cause instanceof ServerError || !(cause instanceof Error)) throw cause;
    throw new ServerError('CONFIGURATION', cause.message, { cause });
  }
}
