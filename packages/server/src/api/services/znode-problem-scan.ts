import type { MessageInitShape } from '@bufbuild/protobuf';
import type { JobProblem } from '@zkl/client-sdk';
import type { CheckDataResponseSchema } from '@zkl/protocol';
import {
  isElection,
  type LockEntry,
  type LockIndex,
  type SoftQuotaExcess,
  type ZnodeStateMachine,
} from '@zkl/state-machine';
import type { Quota } from '@zkl/wire';
import { LatestResult, type Computed } from '../../base/cached-computation.js';
import { isDiscardedRead } from '../../base/errors/snapshot-still-loading.js';
import { zxidToBigint } from '../../base/zxid-codec.js';

/** A scan is reused for this multiple of its cost, which limits scanning to 5 % of the time. */
const REUSE_FACTOR = 19;
/** An older scan says too little about the present. */
const AGE_MS_MAX = 120_000;
/** The entries of each list in a response, and the paths of one deadlock. */
const LISTED_MAX = 5;
/** The tasks of busy processes wait for each other all the time, but not for this long. */
const DEADLOCK_MS = 10_000;
/** The search for cycles blocks the event loop, which limits the holders and waiters. */
const LOCK_ENTRIES_MAX = 50_000;
/** Writes fail before the last byte of a quota is used. */
const QUOTA_BYTES_SHARE = 0.9;

/** What `DataCheck` scans. */
export interface DataCheckSource {
  readonly state: ZnodeStateMachine;
  readonly history: { readonly end: number };
  readonly lockIndex: () => LockIndex;
  /** Resolves with undefined if the scan was given up. */
  readonly findJobProblems: (
    isWanted: () => boolean,
    onProblems: (path: string, problems: readonly JobProblem[]) => void,
  ) => Promise<{ readonly busyMs: number } | undefined>;
  /** Yields to the event loop. */
  readonly nextStep: () => Promise<void> | undefined;
  /** False while the state is incomplete or outdated, and once the server stops. */
  readonly isUsable: () => boolean;
  readonly onDefect: (error: unknown) => void;
}

type Jobs = Record<'failed' | 'unhealthy', { path: string; message: string }[]>;
type Deadlock = { readonly paths: string[]; readonly sessionId: bigint };
type LockWait = { readonly path: string; readonly waitedMs: number; readonly waiterCount: number };
type Locks = { readonly deadlocks: Deadlock[]; readonly waits: LockWait[] };
type Findings = Omit<MessageInitShape<typeof CheckDataResponseSchema>, '$typeName' | 'header' | 'isPartial'>;

/** Finds the problems in the data, for `InspectService.CheckData`. All callers share its scans. */
export class DataCheck {
  readonly #source: DataCheckSource;
  readonly #jobs = new LatestResult(() => this.#guarded(this.#scanJobs()));
  readonly #locks = new LatestResult(() => this.#guarded(this.#scanLocks()));

  constructor(source: DataCheckSource) {
    this.#source = source;
  }

  /** @param isShown - Whether the caller may learn of a path. */
  async read(waitMs: number, isShown: (path: string) => boolean): Promise<Findings> {
    const [jobs, locks] = await Promise.all([
      this.#jobs.read(waitMs, AGE_MS_MAX),
      this.#locks.read(waitMs, AGE_MS_MAX),
    ]);
    const hasShownPath = ({ path }: { readonly path: string }): boolean => isShown(path);
    const quotas = this.#source.state.quotasWhere((usage) => reachedLimitOf(usage) !== undefined);
    return {
      jobsChecked: jobs !== undefined,
      failedJobCount: jobs?.failed.length ?? 0,
      unhealthyJobCount: jobs?.unhealthy.length ?? 0,
      failedJobs: firstOf(jobs?.failed ?? [], hasShownPath),
      unhealthyJobs: firstOf(jobs?.unhealthy ?? [], hasShownPath),
      locksChecked: locks !== undefined,
      deadlocks: firstOf(locks?.deadlocks ?? [], ({ paths }) => paths.every(isShown)).map(({ paths, sessionId }) => ({
        paths: paths.slice(0, LISTED_MAX),
        sessionId,
      })),
      longestWait: longestOf(locks?.waits ?? [], hasShownPath),
      fullQuotas: firstOf(quotas, hasShownPath).map((usage) => ({
        path: usage.path,
        ...(usage.quota as Partial<Record<keyof Quota, number>>),
        ...reachedLimitOf(usage),
      })),
    };
  }

  #guarded<T>(scan: Promise<T>): Promise<T | undefined> {
    return scan.catch((error: unknown) => {
      if (!isDiscardedRead(error)) this.#source.onDefect(error);
      return undefined;
    });
  }

  async #scanJobs(): Promise<Computed<Jobs> | undefined> {
    const jobs: Jobs = { failed: [], unhealthy: [] };
    const scan = await this.#source.findJobProblems(this.#source.isUsable, (path, problems) => {
      const failure = problems.find(({ kind }) => kind === 'failed');
      const others = problems.filter((problem) => problem !== failure).map(({ message }) => message);
      if (failure !== undefined) jobs.failed.push({ path, message: failure.message });
      if (others.length > 0) jobs.unhealthy.push({ path, message: others.join('; ') });
    });
    return scan && computed(jobs, scan.busyMs);
  }

  async #scanLocks(): Promise<Computed<Locks | undefined> | undefined> {
    const { state, history, lockIndex, nextStep, isUsable } = this.#source;
    const [index, until] = [lockIndex(), history.end];
    const locks: ReturnType<typeof lastingPartOf>[] = [];
    const query = { path: '/', contended: true, contains: '', locksMax: 200, entriesMax: 50, mayRead: () => true };
    let [busyMs, entries] = [0, 0];
    for (let cursor: string | undefined = ''; cursor !== undefined;) {
      await nextStep();
      if (!isUsable()) return undefined;
      const startMs = performance.now();
      const progress = index.advance(until);
      if (progress === 'ready') {
        const page = index.list({ ...query, cursor });
        // The candidates of an election can wait forever, and that is healthy.
        for (const lock of page.locks.filter((each) => !isElection(state, each)).map(lastingPartOf)) {
          if (lock.waiters.length === 0) continue;
          locks.push(lock);
          entries += lock.holders.length + lock.waiters.length;
        }
        cursor = page.next || undefined;
      }
      busyMs += performance.now() - startMs;
      if (progress === 'tooLarge' || entries > LOCK_ENTRIES_MAX) return computed(undefined, busyMs);
    }
    if (locks.length === 0) return computed({ deadlocks: [], waits: [] }, busyMs);
    const { findCycles, withoutStandbys } = await import('@zkl/client-sdk/internal/jobs');
    const startMs = performance.now();
    const deadlocks = findCycles(locks).map((cycle): Deadlock => {
      const waiting = new Set(cycle.flatMap(({ waiters }) => waiters.map(({ sessionId }) => sessionId)));
      const { sessionId } = cycle.flatMap(({ holders }) => holders).find((holder) => waiting.has(holder.sessionId))!;
      return { paths: cycle.map(({ path }) => path), sessionId };
    });
    const waits = withoutStandbys(locks).map(({ path, waitedMs, waiterCount }) => ({ path, waitedMs, waiterCount }));
    return computed({ deadlocks, waits }, busyMs + performance.now() - startMs);
  }
}

function computed<T>(value: T, busyMs: number): Computed<T> {
  return { value, reuseMs: Math.min(AGE_MS_MAX, busyMs * REUSE_FACTOR) };
}

type Sessions = { readonly path: string; readonly sessionId: bigint }[];

/** A lock without the holders and waiters that came only recently. */
function lastingPartOf(lock: {
  readonly path: string;
  readonly holders: readonly LockEntry[];
  readonly waiters: readonly LockEntry[];
  readonly waiterCount: number;
}): LockWait & { holders: Sessions; waiters: Sessions } {
  const nowMs = Date.now();
  const sessionsOf = (entries: readonly LockEntry[]): Sessions =>
    entries
      .filter(({ ctimeMs }) => nowMs - ctimeMs >= DEADLOCK_MS)
      .map(({ path, session }) => ({ path, sessionId: zxidToBigint(session) }));
  const { path, holders, waiters, waiterCount } = lock;
  const waitedMs = nowMs - (waiters[0]?.ctimeMs ?? nowMs);
  return { path, waitedMs, waiterCount, holders: sessionsOf(holders), waiters: sessionsOf(waiters) };
}

function longestOf(waits: readonly LockWait[], isShown: (wait: LockWait) => boolean): LockWait | undefined {
  let longest: LockWait | undefined;
  for (const wait of waits) if (wait.waitedMs > (longest?.waitedMs ?? 0) && isShown(wait)) longest = wait;
  return longest;
}

function reachedLimitOf({
  quota: { countHard = Infinity, bytesHard = Infinity },
  count,
  bytes,
}: Omit<SoftQuotaExcess, 'path'>): { isBytes: boolean; used: number } | undefined {
  if (count >= countHard) return { isBytes: false, used: count };
  return bytes > bytesHard * QUOTA_BYTES_SHARE ? { isBytes: true, used: bytes } : undefined;
}

function firstOf<T>(all: Iterable<T>, isWanted: (item: T) => boolean): T[] {
  const found: T[] = [];
  for (const item of all) if (isWanted(item) && found.push(item) === LISTED_MAX) break;
  return found;
}
