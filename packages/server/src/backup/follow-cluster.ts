import { setTimeout as sleep } from 'node:timers/promises';
import { compareZxid } from '@zkl/consensus';
import { zxidToBigint } from '../base/zxid-codec.js';
import { FollowFolder } from './follow-folder.js';
import type { LogAppender } from './log-file.js';

/** The cluster that is followed: `backupSource(client)` of `@zkl/client-sdk/backup`. */
export interface FollowSource {
  /** Saves a whole and synced backup file, or none. */
  save(file: string, signal: AbortSignal): Promise<unknown>;
  /** Committed blocks, with a digest if they are the newest. Undefined: no server has them. */
  readLog(
    from: { readonly history: string | undefined; readonly after: bigint },
    signal: AbortSignal,
  ): Promise<{ readonly records: Uint8Array; readonly digest: string | undefined } | undefined>;
  /** Whether trying again later may help. */
  isTransient(error: unknown): boolean;
}

/** What a follower tells of its work. */
export type FollowEvent =
  | { readonly kind: 'saved'; readonly path: string; readonly zxid: bigint }
  /** It has caught up: after its start, a gap or a wait. */
  | { readonly kind: 'following'; readonly zxid: bigint }
  | { readonly kind: 'waiting' | 'gap'; readonly reason: string };

/** Options of {@link followCluster}. */
export interface FollowOptions {
  /** Ends it. */
  readonly signal: AbortSignal;
  /** Backups that are kept, with the log since the oldest of them. Default: all. */
  readonly keep?: number | undefined;
  /** A new backup is saved after so long. Default: a day. */
  readonly everyMs?: number | undefined;
  /** A new backup is saved after so much log. Default: 256 MiB. */
  readonly everyBytes?: number | undefined;
  /** The pause when it has caught up. Default: 200. */
  readonly pollMs?: number | undefined;
  readonly onEvent?: ((event: FollowEvent) => void) | undefined;
}

const DAY_MS = 86_400_000;
const EVERY_BYTES = 256 << 20;
const POLL_MS = 200;
/** After a failure it pauses for as long as so many polls. */
const RETRY_POLLS = 5;

/**
 * Keeps a backup and every write after it in a folder. It waits out a cluster that does not serve,
 * and resolves when the signal aborts.
 *
 * @throws BackupError for a folder that is in use or of other data, and errors of the disk and of
 *   the source that waiting does not mend. The next call goes on where this one ended.
 */
export async function followCluster(source: FollowSource, path: string, options: FollowOptions): Promise<void> {
  for (const name of ['keep', 'everyMs', 'everyBytes', 'pollMs'] as const) {
    const value = options[name] ?? 1;
    if (!Number.isSafeInteger(value) || value < 1) throw new RangeError(`${name} must be a whole number above 0`);
  }
  await using folder = await FollowFolder.open(path);
  const damage = await folder.resume();
  if (damage !== undefined) options.onEvent?.({ kind: 'gap', reason: damage });
  await new Follower(source, folder, options).run();
}

/** A backup that is saved while the log is followed. */
interface Saving {
  readonly done: Promise<unknown>;
  readonly abort: AbortController;
  hasEnded: boolean;
}

class Follower {
  readonly #source: FollowSource;
  readonly #folder: FollowFolder;
  readonly #options: FollowOptions;
  #saving: Saving | undefined;
  #savedAtMs: number;
  #told: FollowEvent['kind'] | undefined;

  constructor(source: FollowSource, folder: FollowFolder, options: FollowOptions) {
    this.#source = source;
    this.#folder = folder;
    this.#options = options;
    this.#savedAtMs = Math.min(folder.newest?.savedAtMs ?? 0, Date.now());
  }

  async run(): Promise<void> {
    const { signal } = this.#options;
    try {
      while (!signal.aborted) await this.#step().catch((error: unknown) => this.#waitOut(error));
    } finally {
      await this.#abandonSaving();
    }
  }

  async #step(): Promise<void> {
    const { log, incoming } = this.#folder;
    if (log === undefined) {
      await this.#abandonSaving();
      await this.#source.save(incoming, this.#options.signal);
      await this.#adopt();
    } else if (this.#saving?.hasEnded === true) {
      const { done } = this.#saving;
      this.#saving = undefined;
      await done;
      await this.#adopt();
    } else {
      await this.#copyBlocks(log);
      if (this.#saving === undefined) await this.#saveIfDue();
    }
  }

  async #copyBlocks(log: LogAppender): Promise<void> {
    const after = zxidToBigint(log.last);
    const page = await this.#source.readLog({ history: log.head.history, after }, this.#options.signal);
    if (page === undefined) {
      this.#tell({ kind: 'gap', reason: `the log of the servers does not go on from 0x${after.toString(16)}` });
      await this.#folder.endLog();
      return this.#pause(1);
    }
    await log.append(page.records, page.digest);
    if (page.digest === undefined) return;
    this.#tell({ kind: 'following', zxid: zxidToBigint(log.last) });
    await this.#pause(1);
  }

  async #saveIfDue(): Promise<void> {
    const { everyBytes = EVERY_BYTES, everyMs = DAY_MS } = this.#options;
    const { log, newest, incoming } = this.#folder;
    if (log === undefined || newest === undefined) return;
    // The log was begun for a backup that did not come about.
    const isOwed = compareZxid(log.head.after, newest.zxid) > 0;
    const isLong = log.bytes >= everyBytes && compareZxid(log.last, newest.zxid) > 0;
    if (!isOwed && !isLong && Date.now() - this.#savedAtMs < everyMs) return;
    if (!isOwed) await this.#folder.beginLog();
    const abort = new AbortController();
    const saving = (this.#saving = {
      abort,
      done: this.#source.save(incoming, abort.signal),
      hasEnded: false as boolean,
    });
    void Promise.allSettled([saving.done]).then(() => (saving.hasEnded = true));
  }

  async #adopt(): Promise<void> {
    const { keep, onEvent } = this.#options;
    const path = await this.#folder.adopt();
    this.#savedAtMs = Date.now();
    if (keep !== undefined) await this.#folder.prune(keep);
    onEvent?.({ kind: 'saved', path, zxid: zxidToBigint(this.#folder.newest!.zxid) });
  }

  async #abandonSaving(): Promise<void> {
    this.#saving?.abort.abort();
    await this.#saving?.done.catch(() => undefined);
    this.#saving = undefined;
  }

  async #waitOut(error: unknown): Promise<void> {
    if (this.#options.signal.aborted) return;
    if (!this.#source.isTransient(error)) throw error;
    this.#tell({ kind: 'waiting', reason: (error as Error).message });
    await this.#pause(RETRY_POLLS);
  }

  async #pause(polls: number): Promise<void> {
    const { pollMs = POLL_MS, signal } = this.#options;
    await sleep(polls * pollMs, undefined, { signal }).catch(() => undefined);
  }

  /** What lasts is told once. */
  #tell(event: FollowEvent): void {
    if (event.kind !== this.#told || event.kind === 'gap') this.#options.onEvent?.(event);
    this.#told = event.kind;
  }
}
