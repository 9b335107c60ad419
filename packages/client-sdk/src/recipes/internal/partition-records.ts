/**
 * The JSON that the workers of `partitions` store in znodes. Workers of different releases share
 * it, so readers ignore fields that they do not know.
 */
import type { Assignment } from './partition-assignor.js';

/**
 * The start of the name of a worker's znode. With the prefix of a lock, `zkl locks` would list all
 * workers but the oldest as waiters.
 */
export const WORKER_PREFIX = 'worker-';

/** The data of a worker's znode: the partitions that it accepts. */
export function formatWorker(partitions: Iterable<string>): string {
  return JSON.stringify({ partitions: [...partitions] });
}

/** Returns undefined if the text is not the data of a worker's znode. */
export function parseWorker(text: string): ReadonlySet<string> | undefined {
  const partitions = fieldOf(text, 'partitions');
  return isNames(partitions) ? new Set(partitions) : undefined;
}

/** The data of the parent of the workers' znodes. */
export function formatAssignment(assignment: Assignment): string {
  return JSON.stringify({ assignment: Object.fromEntries(assignment) });
}

/** Returns undefined if the text is not an assignment. */
export function parseAssignment(text: string): Assignment | undefined {
  const assignment = fieldOf(text, 'assignment');
  if (typeof assignment !== 'object' || assignment === null) return undefined;
  const entries = Object.entries(assignment);
  return entries.every(([, names]) => isNames(names)) ? new Map<string, string[]>(entries) : undefined;
}

function fieldOf(text: string, name: string): unknown {
  try {
    return (JSON.parse(text) as Record<string, unknown> | null)?.[name];
  } catch {
    return undefined;
  }
}

function isNames(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((name) => typeof name === 'string');
}
