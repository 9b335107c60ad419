/**
 * The JSON that the workers of `partitions` store in znodes. Workers of different releases share
 * it, so readers ignore fields that they do not know.
 */
import { parseObject } from '../internal/parse-object.ts';
import type { Assignment, WorkerRecord } from './assignor.ts';

/** Follows the path of the group. It has the assignment, and a child for each worker. */
export const WORKERS = '/workers';

/**
 * The start of the name of a worker's znode. With the prefix of a lock, `zkl locks` would list all
 * workers but the oldest as waiters.
 */
export const WORKER_PREFIX = 'worker-';

/** The data of a worker's znode. */
export function formatWorker({ partitions, failing, hasOtherGroups }: WorkerRecord): string {
  return JSON.stringify({ partitions: [...partitions], failing, hasOtherGroups });
}

/** Returns undefined if the text is not the data of a worker's znode. */
export function parseWorker(text: string): WorkerRecord | undefined {
  const { partitions, failing, hasOtherGroups } = parseObject(text);
  if (!isNames(partitions)) return undefined;
  return {
    partitions: new Set(partitions),
    failing: isNames(failing) ? failing : [],
    hasOtherGroups: hasOtherGroups === true,
  };
}

/** The data of the parent of the workers' znodes. */
export function formatAssignment(assignment: Assignment): string {
  return JSON.stringify({ assignment: Object.fromEntries(assignment) });
}

/** Returns undefined if the text is not an assignment. */
export function parseAssignment(text: string): Assignment | undefined {
  const { assignment } = parseObject(text);
  if (typeof assignment !== 'object' || assignment === null) return undefined;
  const entries = Object.entries(assignment);
  return entries.every(([, names]) => isNames(names)) ? new Map<string, string[]>(entries) : undefined;
}

function isNames(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((name) => typeof name === 'string');
}
