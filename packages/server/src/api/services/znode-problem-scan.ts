import type { MessageInitShape } from '@bufbuild/protobuf';
import type { JobProblem } from '@zkl/client-sdk';
import type { CheckDataResponseSchema, LockCycleSchema } from '@zkl/protocol';
import {
  isElection,
  type LockEntry,
  type LockIndex,
  type SoftQuotaExcess,
  type ZnodeStateMachine,
} from '@zkl/state-machine';
import type { Quota } from '@zkl/wire';
import { DEADLOCK_MS, WAIT_REPORT } from '@zkl/wire/internal';
import { LatestResult, type Computed } from '../../base/cached-computation.ts';
import { isDiscardedRead } from '../../base/errors/snapshot-still-loading.ts';
import { zxidToBigint } from '../../base/zxid-codec.ts';
import type { Inspection } from '../../coordination/inspect/collect-server-reports.ts';

/** A scan is reused for this multiple of its cost, which limits scanning to 5 % of the time. */
const REUSE_FACTOR = 19;
/** An older scan says too little about the present. */
const AGE_MS_MAX = 120_000;
/** The entries of each list in a response, and the paths of one deadlock. */
const LISTED_MAX = 5;
/** How long a session's report waits for a new scan. */
const REPORT_WAIT_MS = 1_000;
/** The search for cycles blocks the event loop, which limits the holders and waiters. */
const LOCK_ENTRIES_MAX = 50_000;
/** Writes fail before the last byte of a quota is used. */
const QUOTA_BYTES_SHARE = 0.9;

/** What `DataCheck` scans. */
export interface DataCheckSource {
  readonly state: ZnodeStateMachine;
  readonly history: { readonly end: number };
  readonly lockIndex: () => LockIndex;
  readonly waitsOf: Inspection['waitsOf'];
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
type Deadlock = { readonly paths: string[]; readonly sessionIds: bigint[] };
type LockWait = { readonly path: string; readonly waitedMs: number; readonly waiterCount: number };
type Locks = { readonly deadlocks: Deadlock[]; readonly waits: LockWait[] };
type LockAnswer = ReturnType<LockIndex['list']>['locks'][number];
type Cycle = MessageInitShape<typeof LockCycleSchema>;
type Findings = Omit<MessageInitShape<typeof CheckDataResponseSchema>, '$typeName' | 'header' | 'isPartial'>;

/** Finds the problems in the data, for `InspectService.CheckData`. All callers share its scans. */
export class DataCheck {
  readonly #source: DataCheckSource;
  readonly #jobs = new LatestResult(() => this.#guarded(this.#scanJobs()));
  readonly #locks = new LatestResult(() => this.#guarded(this.#scanLocks()));
  /** However many sessions report their waits, they cause two scans in each interval. */
  readonly #cycles = new LatestResult(async () => ({
    value: (await this.#locks.read(REPORT_WAIT_MS, AGE_MS_MAX))?.deadlocks,
    reuseMs: WAIT_REPORT.intervalMs / 2,
  }));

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
      deadlocks: firstOf(locks?.deadlocks ?? [], ({ paths }) => paths.every(isShown)).map(({ paths, sessionIds }) => ({
        paths: paths.slice(0, LISTED_MAX),
        sessionId: sessionIds[0]!,
      })),
      longestWait: longestOf(locks?.waits ?? [], hasShownPath),
      fullQuotas: firstOf(quotas, hasShownPath).map((usage) => ({
        path: usage.path,
        ...(usage.quota as Partial<Record<keyof Quota, number>>),
        ...reachedLimitOf(usage),
      })),
    };
  }

  /** The possible deadlocks in which a session holds a lock. */
  async cyclesOf(sessionId: bigint, isShown: (path: string) => boolean): Promise<Cycle[]> {
    const all = (await this.#cycles.read(REPORT_WAIT_MS, AGE_MS_MAX)) ?? [];
    return firstOf(all, ({ paths, sessionIds }) => sessionIds.includes(sessionId) && paths.some(isShown)).map(
      ({ paths }) => ({ paths: firstOf(paths, isShown), lockCount: paths.length }),
    );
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
    const { state, history, lockIndex, waitsOf, nextStep, isUsable } = this.#source;
    const [index, until] = [lockIndex(), history.end];
    const locks: LastingLock[] = [];
    const query = { path: '/', contended: true, contains: '', locksMax: 200, entriesMax: 50, mayRead: () => true };
    let [busyMs, entries] = [0, 0];
    for (let cursor: string | undefined = ''; cursor !== undefined;) {
      await nextStep();
      if (!isUsable()) return undefined;
      const startMs = performance.now();
      const progress = index.advance(until);
      const holders: Holder[] = [];
      if (progress === 'ready') {
        const page = index.list({ ...query, permitsMax: 250, cursor });
        // The candidates of an election can wait forever, and that is healthy.
        for (const lock of page.locks.filter((each) => !isElection(state, each)).map(lastingPartOf)) {
          if (lock.waiters.length === 0) continue;
          locks.push(lock);
          holders.push(...lock.holders.filter(({ waitsFor }) => waitsFor === undefined));
          entries += lock.holders.length + lock.waiters.length;
        }
        cursor = page.next || undefined;
      }
      busyMs += performance.now() - startMs;
      if (progress === 'tooLarge' || entries > LOCK_ENTRIES_MAX) return computed(undefined, busyMs);
      const reported = await waitsOf(holders);
      for (const holder of holders) holder.waitsFor = reported.get(holder.czxid);
    }
    if (locks.length === 0) return computed({ deadlocks: [], waits: [] }, busyMs);
    const { findCycles, withoutStandbys } = await import('@zkl/client-sdk/internal/jobs');
    const startMs = performance.now();
    const deadlocks = findCycles(locks).map((cycle): Deadlock => {
      const waiting = new Set(cycle.flatMap(({ waiters }) => waiters.map(({ sessionId }) => sessionId)));
      const paths = new Set(cycle.map(({ path }) => path));
      const members = cycle
        .flatMap(({ holders }) => holders)
        .filter(({ sessionId, waitsFor }) => waitsFor?.some((path) => paths.has(path)) ?? waiting.has(sessionId));
      return { paths: [...paths], sessionIds: [...new Set(members.map(({ sessionId }) => sessionId))] };
    });
    const waits = withoutStandbys(locks).map(({ path, waitedMs, waiterCount }) => ({ path, waitedMs, waiterCount }));
    return computed({ deadlocks, waits }, busyMs + performance.now() - startMs);
  }
}

function computed<T>(value: T, busyMs: number): Computed<T> {
  return { value, reuseMs: Math.min(AGE_MS_MAX, busyMs * REUSE_FACTOR) };
}

type Holder = Pick<LockEntry, 'mode'> & { sessionId: bigint; czxid: bigint; waitsFor: string[] | undefined };
type Waiter = { readonly path: string; readonly sessionId: bigint };
type LastingLock = LockWait & { holders: Holder[]; waiters: Waiter[]; limit: number | undefined };

/** A lock without the waiters that came only recently. A recent holder waits for nothing. */
function lastingPartOf({ path, holders, waiters, waiterCount, limit }: LockAnswer): LastingLock {
  const nowMs = Date.now();
  const isLasting = ({ ctimeMs }: LockEntry): boolean => nowMs - ctimeMs >= DEADLOCK_MS;
  return {
    ...{ path, waiterCount, limit, waitedMs: nowMs - (waiters[0]?.ctimeMs ?? nowMs) },
    holders: holders.map((entry) => ({
      ...{ mode: entry.mode, sessionId: zxidToBigint(entry.session), czxid: zxidToBigint(entry.czxid) },
      waitsFor: isLasting(entry) ? undefined : [],
    })),
    waiters: waiters.filter(isLasting).map((entry) => ({ path: entry.path, sessionId: zxidToBigint(entry.session) })),
  };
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
