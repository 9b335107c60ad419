import { isJobChild, RUNNERS, RUNNERS_DATA } from '@zkl/client-sdk/internal';
import { asText } from '../output/bytes.js';
import { type Entry, nameOf, parentOf } from '../transfer/entry.js';

/**
 * The part that a znode plays in a recipe.
 *
 * - `token`: the highest fencing token that `fencedSet` has stored.
 * - `job`, `jobChild`: the record of a scheduled job, and one of its own children.
 * - `item`: an item of a `Queue`.
 * - `sequential`: any other sequential znode, which may be an item of another library's queue, or a
 *   descendant of one.
 * - `ttl`: a TTL znode, such as a claim or the record of `runOnce`.
 * - `transient`: it is valid only for the clients that are running, such as a redlock.
 */
export type Role = 'token' | 'job' | 'jobChild' | 'item' | 'sequential' | 'ttl' | 'transient';

const QUEUE_ITEM = /\/items\/(?:0x[0-9a-f]+-)*item-\d{10}$/;
const REDLOCK = /\/redlock\/(?:lock|hash)-[^/]*$/;
const SUFFIX = /\d{10}$/;
/** The value by which the path of an election is recognized. */
const ELECTION = 'election';

/** Parses a stored fencing token. */
export function tokenOf(data: Entry['data']): bigint | undefined {
  const text = data && data.length <= 32 ? asText(data)?.trim() : undefined;
  return text !== undefined && /^[+-]?\d+$/.test(text) ? BigInt(text) : undefined;
}

/** Parses the record of a scheduled job. */
export function jobRecordOf(data: Entry['data']): Record<string, unknown> | undefined {
  const text = data?.[0] === 0x7b ? asText(data) : undefined;
  if (text?.includes('"cron"') !== true) return undefined;
  try {
    const fields = JSON.parse(text) as Record<string, unknown>;
    return typeof fields['format'] === 'number' && Array.isArray(fields['runs']) ? fields : undefined;
  } catch {
    return undefined;
  }
}

/** Whether a znode is a container that only holds its children, such as the path of a lock. */
export function isBareContainer({ container, data }: Entry): boolean {
  return container === true && (!data?.length || (data.length === ELECTION.length && asText(data) === ELECTION));
}

/** Whether a znode holds the assignment of `withPartitions`. */
function isAssignment(name: string, { container, data }: Entry): boolean {
  return container === true && name === 'workers' && !!data && asText(data)?.startsWith('{"assignment":') === true;
}

/**
 * Recognizes the znodes of recipes. No znode is marked as one, so this goes by the names and values
 * of all versions that it is shown. All paths are absolute.
 */
export class RecipeZnodes {
  readonly #root: string;
  readonly #roles = new Map<string, Role>();
  readonly #jobs = new Set<string>();
  readonly #containers = new Set<string>();
  readonly #counters = new Map<string, number>();

  /** @param root - Is never taken for a sequential znode, because the user has named it. */
  constructor(root: string) {
    this.#root = root;
  }

  observe(path: string, entry: Entry): void {
    const { data, ttlMs, sequence = 0 } = entry;
    const name = nameOf(path);
    if (sequence > (this.#counters.get(path) ?? 0)) this.#counters.set(path, sequence);
    if (isBareContainer(entry)) this.#containers.add(path);
    if (jobRecordOf(data) !== undefined) this.#jobs.add(path);
    else if (name === RUNNERS && data && asText(data) === RUNNERS_DATA) this.#jobs.add(parentOf(path));
    else if (name === 'token' && tokenOf(data) !== undefined) this.#roles.set(path, 'token');
    else if (isAssignment(name, entry) || REDLOCK.test(path)) this.#roles.set(path, 'transient');
    else if (ttlMs !== undefined) this.#roles.set(path, 'ttl');
  }

  /** Undefined for the application's own data. */
  roleOf(path: string): Role | undefined {
    if (this.#jobs.has(path)) return 'job';
    const [parent, name] = [parentOf(path), nameOf(path)];
    if (this.#jobs.has(parent) && isJobChild(name)) return name === 'run-now' ? 'transient' : 'jobChild';
    // An old `open` would let the participants of a DoubleBarrier start alone.
    if (name === 'open' && this.#containers.has(`${parent}/members`)) return 'transient';
    if (QUEUE_ITEM.test(path)) return 'item';
    return this.#roles.get(path) ?? (this.#isSequential(path) ? 'sequential' : undefined);
  }

  /** Whether lock holders write the znode with `fencedSet`. */
  isFenced(path: string): boolean {
    return path !== this.#root && this.#roles.get(`${path}/token`) === 'token';
  }

  /** Whether some version of the znode was a bare container. */
  wasBareContainer(path: string): boolean {
    return this.#containers.has(path);
  }

  /** The highest sequence counter that a version of the znode had. */
  counterOf(path: string): number {
    return this.#counters.get(path) ?? 0;
  }

  /** Whether a name ends in a number that its parent has issued, unlike a Unix time. */
  hasIssuedNumber(path: string): boolean {
    return Number(SUFFIX.exec(path)?.[0]) < this.counterOf(parentOf(path) || '/');
  }

  #isSequential(path: string): boolean {
    for (let at = path; at.length > this.#root.length; at = parentOf(at)) if (this.hasIssuedNumber(at)) return true;
    return false;
  }
}
