import { setTimeout as sleep } from 'node:timers/promises';
import { compareZxid } from '@zkl/consensus';
import { nudgeThreadPool } from '@zkl/log-store/internal';
import { zxidToBigint } from '../base/zxid-codec.ts';
import { FollowDirectory } from './continuous-backup-directory.ts';
import type { LogAppender } from './log-file.ts';
import { checkSetupArguments } from '../base/reject-misplaced-arguments.ts';

/**
 * Access to the cluster that is backed up. `backupSource(client)` from `@zkl/client-sdk/backup`
 * implements it.
 */
export interface FollowSource {
  /** Saves a backup to `file` atomically: the file is either complete and synced, or absent. */
  save(file: string, signal: AbortSignal): Promise<unknown>;
  /**
   * Reads the committed log blocks after a zxid. The state digest is included if they reach the end
   * of the log. Resolves with undefined if no server has these blocks.
   */
  readLog(
    from: { readonly history: string | undefined; readonly after: bigint },
    signal: AbortSignal,
  ): Promise<{ readonly records: Uint8Array; readonly digest: string | undefined } | undefined>;
  /** Whether an error from `save` or `readLog` is worth retrying. */
  isTransient(error: unknown): boolean;
}

/** Progress events of {@link followCluster}. */
export type FollowEvent =
  | { readonly kind: 'saved'; readonly path: string; readonly zxid: bigint }
  /** The copy has caught up with the cluster, after startup, a gap in the log or an outage. */
  | { readonly kind: 'following'; readonly zxid: bigint }
  | { readonly kind: 'waiting' | 'gap'; readonly reason: string };

/** Options of {@link followCluster}. */
export interface FollowOptions {
  /** Stops following when aborted. */
  readonly signal: AbortSignal;
  /**
   * Number of full backups to keep, together with the log since the oldest of them. Default: all.
   */
  readonly keep?: number | undefined;
  /** Interval between full backups. Default: one day. */
  readonly everyMs?: number | undefined;
  /** A full backup is also saved after this many bytes of log. Default: 256 MiB. */
  readonly everyBytes?: number | undefined;
  /** Polling interval once the copy has caught up. Default: 200. */
  readonly pollMs?: number | undefined;
  readonly onEvent?: ((event: FollowEvent) => void) | undefined;
}

const DAY_MS = 86_400_000;
const EVERY_BYTES = 256 << 20;
const POLL_MS = 200;
/** The delay before a retry, in polling intervals. */
const RETRY_POLLS = 5;

/**
 * Continuous backup: keeps a full backup and every later write in a directory. Retries while the
 * cluster is unavailable, and resolves when the signal aborts.
 *
 * @throws BackupError if the directory is in use or belongs to another cluster. Also throws disk
 *   errors and non-transient errors of the source. A later call resumes where this one stopped.
 */
export async function followCluster(source: FollowSource, path: string, options: FollowOptions): Promise<void> {
  checkSetupArguments('followCluster(source, path, options)', options, arguments[3]);
  for (const name of ['keep', 'everyMs', 'everyBytes', 'pollMs'] as const) {
    const value = options[name] ?? 1;
    if (!Number.isSafeInteger(value) || value < 1) throw new RangeError(`${name} must be an integer above 0`);
  }
  using _ = nudgeThreadPool();
  await using directory = await FollowDirectory.open(path);
  const damage = await directory.resume();
  if (damage !== undefined) options.onEvent?.({ kind: 'gap', reason: damage });
  await new Follower(source, directory, options).run();
}

/** A full backup that is being saved in the background while the log is still copied. */
interface Saving {
  readonly done: Promise<unknown>;
  readonly abort: AbortController;
  hasEnded: boolean;
}

class Follower {
  readonly #source: FollowSource;
  readonly #directory: FollowDirectory;
  readonly #options: FollowOptions;
  #saving: Saving | undefined;
  #savedAtMs: number;
  #lastEventKind: FollowEvent['kind'] | undefined;

  constructor(source: FollowSource, directory: FollowDirectory, options: FollowOptions) {
    this.#source = source;
    this.#directory = directory;
    this.#options = options;
    this.#savedAtMs = Math.min(directory.newest?.savedAtMs ?? 0, Date.now());
  }

  async run(): Promise<void> {
    const { signal } = this.#options;
    try {
      while (!signal.aborted) await this.#step().catch((error: unknown) => this.#retryAfter(error));
    } finally {
      await this.#abandonSaving();
    }
  }

  async #step(): Promise<void> {
    const { log, incoming } = this.#directory;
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
      this.#emit({ kind: 'gap', reason: `no server has the log that follows 0x${after.toString(16)}` });
      await this.#directory.endLog();
      return this.#pause(1);
    }
    await log.append(page.records, page.digest);
    if (page.digest === undefined) return;
    this.#emit({ kind: 'following', zxid: zxidToBigint(log.last) });
    await this.#pause(1);
  }

  async #saveIfDue(): Promise<void> {
    const { everyBytes = EVERY_BYTES, everyMs = DAY_MS } = this.#options;
    const { log, newest, incoming } = this.#directory;
    if (log === undefined || newest === undefined) return;
    // A new log file was started for a full backup that then failed, so that backup is still due.
    const isPending = compareZxid(log.head.after, newest.zxid) > 0;
    const isLong = log.bytes >= everyBytes && compareZxid(log.last, newest.zxid) > 0;
    // The last backup seems to lie in the future once a clock that was ahead has been corrected.
    if (!isPending && !isLong && Math.abs(Date.now() - this.#savedAtMs) < everyMs) return;
    if (!isPending) await this.#directory.beginLog();
    const abort = new AbortController();
    const saving = { abort, done: this.#source.save(incoming, abort.signal), hasEnded: false };
    this.#saving = saving;
    void Promise.allSettled([saving.done]).then(() => (saving.hasEnded = true));
  }

  async #adopt(): Promise<void> {
    const { keep, onEvent } = this.#options;
    const path = await this.#directory.adopt();
    this.#savedAtMs = Date.now();
    if (keep !== undefined) await this.#directory.prune(keep);
    onEvent?.({ kind: 'saved', path, zxid: zxidToBigint(this.#directory.newest!.zxid) });
  }

  async #abandonSaving(): Promise<void> {
    this.#saving?.abort.abort();
    await this.#saving?.done.catch(() => undefined);
    this.#saving = undefined;
  }

  async #retryAfter(error: unknown): Promise<void> {
    if (this.#options.signal.aborted) return;
    if (!this.#source.isTransient(error)) throw error;
    this.#emit({ kind: 'waiting', reason: (error as Error).message });
    await this.#pause(RETRY_POLLS);
  }

  async #pause(polls: number): Promise<void> {
    const { pollMs = POLL_MS, signal } = this.#options;
    await sleep(polls * pollMs, undefined, { signal }).catch(() => undefined);
  }

  /** Emits an event. Repeated `waiting` or `following` events are emitted only once. */
  #emit(event: FollowEvent): void {
    if (event.kind !== this.#lastEventKind || event.kind === 'gap') this.#options.onEvent?.(event);
    this.#lastEventKind = event.kind;
  }
}
