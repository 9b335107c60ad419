/**
 * The znodes of a job. While an attempt runs, only its runner and `cancel` write the record. Other
 * commands create and delete children, so they cannot make the record of a running job fail.
 */
import { findPathProblem } from '@zkl/wire';
import type { CallOptions } from '../../../base/api/call-options.ts';
import type { Child, Stat } from '../../../base/api/results.ts';
import { requirePath } from '../../../base/options/path.ts';
import { badArguments, describeValue } from '../../../base/options/validate.ts';
import type { Calls } from '../../../client/api/calls.ts';
import { decodeText } from '../../../engine/codec/znode-data.ts';
import { parseObject } from '../../internal/parse-object.ts';
import { type Expression } from './job-record.ts';

export const SCHEDULES_PATH = '/schedules';

/** Has an ephemeral child for each instance of the job. */
export const INSTANCES = 'instances';
/** The data of {@link INSTANCES} in a job of `scheduleEach`, which removes no other jobs. */
export const LISTED_DATA = 'each';
/** The queue of the instances that wait to run the job. */
export const RUNNERS_ZNODE = 'runners';
/** The data of {@link RUNNERS_ZNODE}, by which tools tell it from the queue of a lock. */
export const RUNNERS_DATA = 'schedule';
/** Its data have the `from` of a {@link Pause}, because a copy of the znode gets a new `ctime`. */
export const PAUSED = 'paused';
/** The prefix of a child with a past {@link Pause}. A runner deletes it as it skips those times. */
export const RESUMED = 'resumed-';
/** The write that starts a run deletes it. */
export const RUN_NOW = 'run-now';

/** Whether a child of a job with this name is a part of the job's state. */
export function isJobChild(name: string): boolean {
  return [INSTANCES, RUNNERS_ZNODE, PAUSED, RUN_NOW].includes(name) || name.startsWith(RESUMED);
}

/** A process that has called `schedule` for the job. */
export interface JobInstance extends Expression {
  readonly name: string;
  readonly stat: Stat;
  /** For how long the job was missing from the instance's list. */
  readonly offMs?: number;
  /**
   * For how long it has been in the list at this registration. Data of 0.8 has it only with
   * `offMs`.
   */
  readonly onMs?: number;
  /** The start and end of earlier absences, in milliseconds before the last one ended. */
  readonly earlier?: readonly (readonly [number, number])[];
}

/** The times after `from`, up to and including `until`. */
export interface Pause {
  readonly from: number;
  readonly until: number;
}

/** All znodes of a job at one zxid. */
export interface JobZnodes {
  readonly zxid: bigint;
  /** The record. */
  readonly text: string;
  readonly stat: Stat;
  /** Oldest first. */
  readonly instances: readonly JobInstance[];
  /** The fencing token of the first runner. */
  readonly token: bigint | undefined;
  /** The name of its queue entry. */
  readonly firstRunner: string | undefined;
  /** The length of the queue. */
  readonly runnerCount: number;
  readonly pausedAt: number | undefined;
  /** The mzxid of the znode `paused`, which each call of `pause` changes. */
  readonly pauseId: string | undefined;
  /** The pauses that are over and not yet on record, oldest first, with their znodes' names. */
  readonly pauses: readonly (Pause & { readonly name: string })[];
  readonly requestedAt: number | undefined;
  /** Its `runners` lacks {@link RUNNERS_DATA}, so it may be the parent of a lock of that name. */
  readonly isUnmarked: boolean;
  /** Whether it can hold other jobs, which have its path as their option `path`. */
  readonly isFolder: boolean;
}

/**
 * @param name - For a job in a subfolder, its path relative to `parent`.
 * @throws {@link BadArgumentsError}
 */
export function jobPath(parent: string, name: unknown): string {
  const hint = "Pass a name such as 'invoices'";
  if (typeof name !== 'string' || name.trim() === '')
    throw badArguments(`Invalid job name: ${describeValue(name)}`, hint);
  const problem = findPathProblem(`/${name}`);
  if (problem !== undefined) throw badArguments(`The job name ${describeValue(name)} ${problem}`, hint);
  return requirePath(`${requirePath(parent) === '/' ? '' : parent}/${name}`);
}

/**
 * Undefined if the znode does not exist, or is no job.
 *
 * @param isCrowded - The jobs below it fill more than a page, so its own children are read by name.
 */
export async function readJob(
  calls: Pick<Calls, 'multiRead'>,
  path: string,
  options: CallOptions,
  isCrowded = false,
): Promise<JobZnodes | undefined> {
  const names = isCrowded ? [RUNNERS_ZNODE, PAUSED, RUN_NOW] : [];
  const reads = [
    { get: path },
    { children: path, withStat: true, withData: true, startAfter: isCrowded ? RESUMED : undefined },
    { children: `${path}/${INSTANCES}`, withStat: true, withData: true, pageSize: 10_000 },
    { children: `${path}/${RUNNERS_ZNODE}`, withStat: true, pageSize: 1 },
    ...names.map((name) => ({ get: `${path}/${name}` })),
  ] as const;
  const { answers, zxid } = await calls.multiRead(reads, options);
  for (const answer of answers) if (answer.kind === 'failed' && answer.error.code !== 'NO_NODE') throw answer.error;
  const [job, ownPage, instancePage, runnerPage, ...named] = answers;
  if (job.kind === 'failed' || runnerPage.kind === 'failed') return undefined;
  if (!isCrowded && ownPage.kind !== 'failed' && ownPage.page.more) return readJob(calls, path, options, true);
  const [listed = [], instances = [], runners = []] = [ownPage, instancePage, runnerPage].map((each) =>
    each.kind === 'failed' ? [] : each.page.children,
  );
  const own = [...listed];
  for (const [at, name] of names.entries()) {
    const found = named[at];
    if (found?.kind === 'node')
      own.push({ name, path: `${path}/${name}`, stat: found.node.stat, data: found.node.data });
  }
  const [queue, paused, request] = [RUNNERS_ZNODE, PAUSED, RUN_NOW].map((child) =>
    own.find(({ name }) => name === child),
  );
  return {
    zxid,
    text: job.node.text(),
    stat: job.node.stat,
    instances: instances.flatMap(toInstance),
    token: runners[0]?.stat?.czxid,
    firstRunner: runners[0]?.name,
    runnerCount: queue?.stat?.numChildren ?? 0,
    pausedAt: paused?.stat && startOfPause(paused.data ?? null, paused.stat),
    pauseId: paused?.stat?.mzxid.toString(),
    pauses: own.flatMap(toPause),
    requestedAt: request?.stat?.ctime,
    isUnmarked: own.some(({ name, data }) => name === RUNNERS_ZNODE && decodeText(data ?? null) !== RUNNERS_DATA),
    isFolder: isCrowded || own.some(isSubfolder),
  };
}

/** In data of 0.6, the znode `paused` is empty. */
export function startOfPause(data: Uint8Array | null, { ctime }: Stat): number {
  const { from } = parseObject(decodeText(data));
  return typeof from === 'number' ? from : ctime;
}

function isSubfolder({ name, stat }: Child): boolean {
  return name !== INSTANCES && name !== RUNNERS_ZNODE && stat?.numChildren !== 0;
}

function isPeriod(value: unknown): value is [number, number] {
  return Array.isArray(value) && value.length === 2 && value.every(Number.isFinite);
}

function toInstance({ data, stat }: Child): JobInstance[] {
  const { name, cron, timeZone, offMs, onMs, earlier } = parseObject(decodeText(data ?? null));
  const isValid = typeof name === 'string' && typeof cron === 'string' && typeof timeZone === 'string';
  const durations = typeof onMs === 'number' && {
    onMs,
    ...(typeof offMs === 'number' && { offMs }),
    ...(Array.isArray(earlier) && { earlier: earlier.filter(isPeriod) }),
  };
  return isValid && stat !== undefined && stat.ephemeralOwner !== 0n
    ? [{ name, cron, timeZone, stat, ...durations }]
    : [];
}

function toPause({ name, data }: Child): JobZnodes['pauses'] {
  if (!name.startsWith(RESUMED)) return [];
  const { from, until } = parseObject(decodeText(data ?? null));
  return typeof from === 'number' && typeof until === 'number' ? [{ name, from, until }] : [];
}
