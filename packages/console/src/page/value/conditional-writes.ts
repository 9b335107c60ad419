/**
 * The page's writes. Each is conditional on the state that the user has reviewed. The condition is
 * the mzxid, because the version restarts at 0 when a znode is deleted and created again.
 */
import { isZklError, type Client, type Stat, type Transaction } from '@zkl/client-sdk/web';
import { equalData } from './value-text.ts';

export type WriteClient = Pick<Client, 'exists' | 'get' | 'transaction'>;

/** The data and stat of a znode. */
export interface Znode {
  readonly data: Uint8Array | null;
  readonly stat: Stat;
}

export interface CreateSettings {
  readonly mode: 'persistent' | 'container' | 'ttl';
  readonly ttlMs?: number | undefined;
  readonly sequential: boolean;
  /** The missing ancestors that the user has reviewed, from the top. No others are created. */
  readonly parents: readonly string[];
}

/**
 * - `done`: the znode at `path` has, or had, the requested state.
 * - `conflict`: the znode is not in the reviewed state, and this attempt wrote nothing.
 * - `unknown`: the write may have been applied, or may still be applied.
 */
export type WriteOutcome = { readonly kind: 'done'; readonly path: string } | { readonly kind: 'conflict' | 'unknown' };

/**
 * Whether two stats belong to the same write of a znode's data. The time tells apart the equal
 * zxids of a cluster whose data was replaced.
 */
export function isSameWrite(a: Stat | undefined, b: Stat | undefined): boolean {
  return a?.mzxid === b?.mzxid && a?.mtime === b?.mtime;
}

/** Up to this size, the reviewed value is also compared. A larger one could exceed a message. */
const COMPARED_BYTES_MAX = 65_536;

/** A transaction cannot compare times, so the value tells apart the equal zxids of two clusters. */
function ifUnchanged(client: WriteClient, path: string, { data, stat }: Znode): Transaction {
  const transaction = client.transaction().when(path, { mzxid: stat.mzxid });
  return stat.dataLength <= COMPARED_BYTES_MAX ? transaction.when(path, { value: data }) : transaction;
}

/** The timeout of the read that resolves an outcome. */
const CHECK = { timeoutMs: 3_000 } as const;

/**
 * Runs a write. If it conflicts or its outcome is unknown, a linearizable read decides whether the
 * requested state has been reached anyway, by this attempt or by an earlier one.
 *
 * @param write - Resolves with whether the condition held.
 * @throws {@link ZklError} if the write was rejected for another reason.
 */
async function attempt(
  path: string,
  write: () => Promise<boolean>,
  isReached: () => Promise<boolean>,
): Promise<WriteOutcome> {
  let kind: 'conflict' | 'unknown' = 'conflict';
  try {
    if (await write()) return { kind: 'done', path };
  } catch (error) {
    if (isZklError(error) && error.outcome === 'unknown') kind = 'unknown';
    else if (!isZklError(error, 'NODE_EXISTS')) throw error;
  }
  return (await isReached().catch(() => false)) ? { kind: 'done', path } : { kind };
}

async function hasData(client: WriteClient, path: string, data: Uint8Array | null): Promise<boolean> {
  return equalData((await client.get(path, CHECK)).data, data);
}

/** Replaces the reviewed value. Repeating the call cannot apply it twice. */
export function replaceValue(
  client: WriteClient,
  path: string,
  reviewed: Znode,
  data: Uint8Array | null,
): Promise<WriteOutcome> {
  const write = async (): Promise<boolean> =>
    (await ifUnchanged(client, path, reviewed).set(path, data).otherwise().commit()).branch === 'then';
  return attempt(path, write, () => hasData(client, path, data));
}

/** Creates a znode. An unknown outcome of a sequential znode stays unknown, as its name is. */
export async function createZnode(
  client: WriteClient,
  path: string,
  data: Uint8Array | null,
  { parents, ...settings }: CreateSettings,
): Promise<WriteOutcome> {
  let created = path;
  const write = async (): Promise<boolean> => {
    const transaction = client.transaction();
    for (const parent of parents) transaction.create(parent, null, { ifAbsent: true });
    const { results } = await transaction.create(path, data, settings).commit();
    created = results.findLast((step) => step.kind === 'created')!.path;
    return true;
  };
  const outcome = await attempt(path, write, async () => !settings.sequential && (await hasData(client, path, data)));
  return outcome.kind === 'done' ? { kind: 'done', path: created } : outcome;
}

/** Deletes the reviewed znode, with its descendants only if its stat shows children. */
export function deleteZnode(client: WriteClient, path: string, reviewed: Znode): Promise<WriteOutcome> {
  const write = async (): Promise<boolean> => {
    const transaction = ifUnchanged(client, path, reviewed);
    const steps = reviewed.stat.numChildren > 0 ? transaction.deleteRecursive(path) : transaction.delete(path);
    return (await steps.otherwise().commit()).branch === 'then';
  };
  return attempt(path, write, async () => (await client.exists(path, CHECK)) === undefined);
}
