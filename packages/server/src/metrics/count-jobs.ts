/**
 * Counts the scheduled jobs of the whole cluster, and their problems. The client's own code judges
 * each job, so the counts agree with `zkl schedules --check`. It reads the state directly, which
 * needs no grant and counts as no request.
 */
import { setImmediate as nextIteration } from 'node:timers/promises';
import type { Client, JobProblem, MultiReadItem, Stat as ClientStat } from '@zkl/client-sdk';
import type { Stat, ZnodeStateMachine } from '@zkl/state-machine';
import { isDiscardedRead } from '../base/errors/snapshot-still-loading.ts';
import { statToProto } from '../coordination/watch/stat-codec.ts';

/** How long a count blocks the event loop at once. Its last step may exceed that. */
const SLICE_MS = 5;
/** The jobs that one step of the scan finds. */
const SCAN_JOBS_MAX = 100;

type State = Pick<ZnodeStateMachine, 'scanJobs' | 'get' | 'children'>;
type OnProblems = (path: string, problems: readonly JobProblem[]) => void;

/** The result of one count. */
export interface JobCounts {
  readonly jobs: number;
  readonly withProblems: Readonly<Record<JobProblem['kind'], number>>;
  /** For how long the count occupied the event loop. */
  readonly busyMs: number;
}

export const NO_JOBS: JobCounts = {
  jobs: 0,
  withProblems: { failed: 0, overdue: 0, noInstance: 0, damaged: 0, disagreement: 0 },
  busyMs: 0,
};

/**
 * Resolves with undefined if `isWanted` has become false during the count, or if this server was
 * elected while it loads a snapshot, and has no znodes yet.
 */
export async function countJobs(
  state: State,
  isWanted: () => boolean,
  onProblems?: OnProblems,
): Promise<JobCounts | undefined> {
  try {
    return await countInSlices(state, isWanted, onProblems);
  } catch (error) {
    if (isDiscardedRead(error)) return undefined;
    throw error;
  }
}

async function countInSlices(
  state: State,
  isWanted: () => boolean,
  onProblems?: OnProblems,
): Promise<JobCounts | undefined> {
  const withProblems = { ...NO_JOBS.withProblems };
  let [jobs, busyMs, startMs] = [0, 0, performance.now()];
  const isSpent = (): boolean => performance.now() - startMs >= SLICE_MS;
  const resumeAfter = async <T>(waiting: Promise<T>): Promise<T> => {
    busyMs += performance.now() - startMs;
    const result = await waiting;
    startMs = performance.now();
    return result;
  };
  // A job that is created again during the scan can be found twice.
  const paths = new Set<string>();
  for (let cursor: number | undefined = 0; cursor !== undefined;) {
    if (isSpent()) await resumeAfter(nextIteration());
    if (!isWanted()) return undefined;
    const step = state.scanJobs(cursor, SCAN_JOBS_MAX);
    for (const path of step.paths) paths.add(path);
    cursor = step.next;
  }
  if (paths.size > 0) {
    // Loaded on demand, so that a server without jobs does not pay for the client's code.
    const { readJob, jobStatusOf } = await resumeAfter(import('@zkl/client-sdk/internal/jobs'));
    const calls = readsOf(state);
    for (const path of paths) {
      if (isSpent() && !(await resumeAfter(nextIteration()).then(isWanted))) return undefined;
      const znodes = await readJob(calls, path, {});
      if (znodes === undefined) continue;
      jobs += 1;
      const { problems } = jobStatusOf(path, path, znodes, Date.now());
      for (const { kind } of problems) withProblems[kind] += 1;
      if (problems.length > 0) onProblems?.(path, problems);
    }
  }
  return { jobs, withProblems, busyMs: busyMs + performance.now() - startMs };
}

const decoder = new TextDecoder();

/** The part of a client's `multiRead` that `readJob` uses: data, and first pages of children. */
function readsOf(state: State): Pick<Client, 'multiRead'> {
  const answer = (read: MultiReadItem): object => {
    if ('exists' in read) throw new Error('The count of jobs does not support the read "exists"');
    const found =
      'get' in read ? state.get(read.get) : state.children(read.children, { ...read, limit: read.pageSize });
    // A path that is too long for a child of the job has no znode either.
    if (found.kind === 'error') return { kind: 'failed', error: { code: 'NO_NODE' } };
    if (found.kind === 'node')
      return { kind: 'node', node: { stat: toStat(found.stat), text: () => decoder.decode(found.data ?? undefined) } };
    const children = found.children.map(({ name, data, stat }) => ({ name, data, stat: stat && toStat(stat) }));
    return { kind: 'children', page: { children, more: found.more } };
  };
  const multiRead = (reads: readonly MultiReadItem[]) => Promise.resolve({ answers: reads.map(answer), zxid: 0n });
  return { multiRead } as unknown as Pick<Client, 'multiRead'>;
}

function toStat(stat: Stat): ClientStat {
  return { ...statToProto(stat), ctime: stat.ctimeMs, mtime: stat.mtimeMs };
}
