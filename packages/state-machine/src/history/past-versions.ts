import { compareZxids, utf8Length, writeUtf8, ZXID_ZERO, type Stat, type Zxid } from '@zkl/wire';
import type { ChangeHistory } from './change-history.ts';
import type { ChangeView } from './change-view.ts';

/** The content of a znode from one zxid until the zxid of its next version. */
export interface PastVersion {
  /**
   * The zxid that wrote this version. Zero if it is unknown because it predates the change history.
   */
  readonly zxid: Zxid;
  /**
   * Undefined if the znode did not exist. If the zxid is unknown, `mzxid` and `mtimeMs` are 0 too.
   */
  readonly stat: Stat | undefined;
  /** A copy of the znode's data in this version, which the caller may keep. */
  readonly data: Uint8Array | null;
  /** Who wrote it. Empty or absent if the log or the change history does not say. */
  readonly caller?: string;
}

/** Selects the versions that {@link pastVersions} returns. */
export interface PastVersionsOptions {
  /** Returns only the version at this zxid and older ones. */
  readonly until: Zxid | undefined;
  readonly limit: number;
  /** Stops once the data of the versions reaches this size, but always returns at least one. */
  readonly bytesMax: number;
}

/** A page of a znode's versions, newest first. */
export interface PastVersions {
  readonly versions: readonly PastVersion[];
  /** True if the znode may have older versions than this page contains. */
  readonly more: boolean;
}

/**
 * Returns the versions of a znode, as far back as the change history reaches. The oldest recorded
 * change also yields the version that it replaced. If the znode has no recorded change, its current
 * state is the only version.
 *
 * @param present - The znode's current state, if it exists.
 */
export function pastVersions(
  history: ChangeHistory,
  path: string,
  present: Pick<PastVersion, 'stat' | 'data'> | undefined,
  { until, limit, bytesMax }: PastVersionsOptions,
): PastVersions {
  const bytes = new Uint8Array(utf8Length(path));
  writeUtf8(path, bytes, 0);
  const versions: PastVersion[] = [];
  const isWanted = (zxid: Zxid): boolean => until === undefined || compareZxids(zxid, until) <= 0;
  let length = 0;
  const isFull = (): boolean => versions.length >= limit || (versions.length > 0 && length >= bytesMax);
  let newer: Zxid | undefined;
  let oldest: ChangeView | undefined;
  for (const view of history.changesOf(bytes)) {
    oldest = view;
    const { zxid } = view;
    // Skip intermediate versions within one transaction, because no client could see them.
    const isHidden = newer !== undefined && compareZxids(zxid, newer) === 0;
    newer = zxid;
    if (isHidden || !isWanted(zxid)) continue;
    if (isFull()) return { versions, more: true };
    const isDeleted = view.type === 'deleted';
    const data = isDeleted ? null : copyOf(view.data);
    length += data?.length ?? 0;
    versions.push({ zxid, stat: isDeleted ? undefined : view.stat, data, caller: view.caller });
  }
  const first = oldest === undefined ? presentVersion(present) : replacedBy(oldest);
  if (first === undefined || !isWanted(first.zxid)) return { versions, more: false };
  if (isFull()) return { versions, more: true };
  return { versions: [...versions, first], more: false };
}

function presentVersion(present: Pick<PastVersion, 'stat' | 'data'> | undefined): PastVersion | undefined {
  if (present?.stat === undefined) return undefined;
  return { zxid: present.stat.mzxid, stat: present.stat, data: copyOf(present.data) };
}

/** Returns the version that the oldest recorded change of a znode replaced. */
function replacedBy({ type, stat, previousData }: ChangeView): PastVersion | undefined {
  if (type === 'created') return undefined;
  const data = copyOf(previousData);
  // A deletion records the last stat that the znode had, so this version is known exactly.
  if (type === 'deleted') return { zxid: stat.mzxid, stat, data };
  const before = { mzxid: ZXID_ZERO, mtimeMs: 0, version: stat.version - 1, dataLength: data?.length ?? 0 };
  return { zxid: ZXID_ZERO, stat: { ...stat, ...before }, data };
}

function copyOf(data: Uint8Array | null): Uint8Array | null {
  return data && new Uint8Array(data);
}
