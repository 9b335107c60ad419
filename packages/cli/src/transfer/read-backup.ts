import type { LoadedBackup, Moment } from '@zkl/server/backup';
import { formatZxid } from '../base/format-zxid.ts';
import type { Context } from '../framework/context.ts';
import { CommandError, UsageError } from '../output/explain-error.ts';
import { type Entry, toAbsolute, toRelative } from './subtree-entry.ts';
import { type GivenMoment, toBigint } from './point-in-time-options.ts';
import { sequenceOf } from './sequence-counters.ts';
import type { Snapshot } from './read-live-subtree.ts';

type State = LoadedBackup['state'];
type Znode = Exclude<ReturnType<State['get']>, { kind: 'error' }>;

/** Such as `zxid 0x100000002 (1:2), written 2026-03-14T09:30:00.000Z`. */
export function describeMoment({ zxid: at, timeMs }: Moment): string {
  return `zxid ${formatZxid(toBigint(at))}${timeMs === 0 ? '' : `, written ${new Date(timeMs).toISOString()}`}`;
}

/** A backup holds the whole tree, whereas the paths of a command are relative to its chroot. */
export function pathInBackup({ connection }: Context, path: string): string {
  return toAbsolute(connection.settings.clientOptions?.chroot ?? '/', toRelative('/', path));
}

/** A subtree in a backup. */
export interface BackupSubtree extends Snapshot {
  /** The time of the last write that it includes, or 0 if that is unknown. */
  readonly timeMs: number;
  readonly clusterUuid: string | undefined;
}

/** The functions that read the kind of source which `--from` names. */
export async function readerOf(from: string) {
  const { BackupError, loadBackup, replayChanges } = await import('@zkl/server/backup');
  const { isDataDirectory, loadDataDirectory, replayDataDirectory } = await import('@zkl/server/internal/files');
  const isDirectory = await isDataDirectory(from);
  const load = isDirectory ? loadDataDirectory : loadBackup;
  return {
    replay: isDirectory ? replayDataDirectory : replayChanges,
    /** It fails for a zxid that the source does not have, which settles what `9:30` means. */
    load: (until: GivenMoment | undefined): ReturnType<typeof loadDataDirectory> =>
      load(from, until).catch((error: unknown) => {
        if (until?.ambiguity === undefined || !(error instanceof BackupError)) throw error;
        throw new UsageError(until.ambiguity.message, `As a zxid, it fails: ${error.message}.`);
      }),
  };
}

/**
 * Reads a subtree from a backup file, a directory of `backup follow`, or a data directory.
 *
 * @throws CommandError NO_NODE; BackupError.
 */
export async function readBackupSubtree(
  from: string,
  root: string,
  until: GivenMoment | undefined,
): Promise<BackupSubtree> {
  const { state, head, warnings, latestZxid } = await (await readerOf(from)).load(until);
  const moment = describeMoment({ zxid: state.appliedZxid, timeMs: state.lastWriteMs });
  if (state.get(root).kind === 'error')
    throw new CommandError(
      'NO_NODE',
      `there was no znode ${root} at ${moment}`,
      'Check the path and --at with `history <path> --from`.',
    );
  const at = toBigint(state.appliedZxid);
  const mayBeStale = until !== undefined && 'timeMs' in until && at === toBigint(latestZxid);
  const notes = mayBeStale ? [...warnings, `${from} ends at ${moment}, and has no later writes.`] : warnings;
  return { ...subtreeOf(state, root), notes, timeMs: state.lastWriteMs, clusterUuid: head.history };
}

/** A subtree of a backup's state. It has no entries if its root does not exist. */
export function subtreeOf(state: State, root: string): Snapshot {
  const attributes = state.get(root).kind === 'error' ? undefined : attributesOf(state, root);
  return {
    root,
    zxid: toBigint(state.appliedZxid),
    notes: [],
    [Symbol.iterator]: () => (attributes ? entriesOf(state, root, attributes) : [].values()),
    [Symbol.dispose]: () => undefined,
  };
}

function attributesOf(state: State, root: string): ReadonlyMap<string, Partial<Entry>> {
  const attributes = new Map<string, Partial<Entry>>();
  let cursor: string | undefined;
  do {
    const { found, next } = state.scanAttributes(root, cursor);
    for (const { path, container, ttlMs, hasQuota, hasAcl } of found) {
      const quotaOptions = hasQuota ? quotaOptionsOf(state.quota(path)) : undefined;
      attributes.set(toRelative(root, path), { container, ttlMs: ttlMs || undefined, hasQuota, quotaOptions, hasAcl });
    }
    cursor = next;
  } while (cursor !== undefined);
  return attributes;
}

function quotaOptionsOf(answer: ReturnType<State['quota']>): string {
  return Object.entries((answer.kind === 'quota' && answer.quota) || {})
    .filter(([, limit]) => limit !== undefined)
    .map(([name, limit]) => `--${name.replace(/[A-Z]/, '-$&').toLowerCase()} ${String(limit)}`)
    .join(' ');
}

function* entriesOf(state: State, root: string, attributes: ReadonlyMap<string, Partial<Entry>>): Generator<Entry> {
  for (const { path, data, stat } of znodesOf(state, root))
    yield {
      ...attributes.get(path),
      path,
      data,
      ephemeral: stat.ephemeralOwner.counter !== 0,
      sequence: sequenceOf(stat),
    };
}

/** Lists a subtree that exists in a backup's state, parents first, with relative paths. */
export function* znodesOf(state: State, root: string): Generator<Znode & { readonly path: string }> {
  const levels: Iterator<string>[] = [[''].values()];
  while (levels.length > 0) {
    const next = levels.at(-1)!.next();
    if (next.done) {
      levels.pop();
      continue;
    }
    const path = next.value;
    const znode = state.get(toAbsolute(root, path));
    if (znode.kind === 'error') throw new Error(`the backup lists ${path}, but does not have it`);
    yield { ...znode, path };
    if (znode.stat.numChildren > 0) levels.push(childrenOf(state, root, path));
  }
}

function* childrenOf(state: State, root: string, parent: string): Generator<string> {
  for (let startAfter = '', more = true; more;) {
    const page = state.children(toAbsolute(root, parent), { startAfter });
    if (page.kind === 'error') throw new Error(`the backup cannot list ${parent}`);
    for (const { name } of page.children) yield `${parent}/${(startAfter = name)}`;
    more = page.more;
  }
}
