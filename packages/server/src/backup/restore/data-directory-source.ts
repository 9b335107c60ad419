import { randomInt } from 'node:crypto';
import { compareZxid, formatZxid, minZxid, sameZxid, ZXID_ZERO, type Zxid } from '@zkl/consensus';
import { readStoppedFolder, type StoppedFolder } from '@zkl/log-store';
import { type ChangeHistory, ZnodeStateMachine } from '@zkl/state-machine';
import type { ClusterLimits } from '@zkl/wire';
import { TimeSearch } from '../time-search.ts';
import { isEpochStart, momentOf, writesWanted, type Until } from '../restore-point.ts';
import { ServerError } from '../../base/errors/server-error.ts';
import { hexOf } from '../../replica/generate-ids.ts';
import { isUnfinishedOldRestore } from '../../replica/identity/recovered-log-checks.ts';
import { limitsOf } from '../../replica/feature-levels/feature-levels.ts';
import { oldMembersOf, type Source } from './source-state.ts';

/**
 * Replays the data directory of a stopped server. The tail of its log is kept even if it is not
 * known to be committed, because a client may receive an acknowledgement before this server learns
 * of the commit.
 *
 * @param configured - The limits for replaying a log of feature level 0, unless the directory has
 *   recorded its own.
 */
export async function readDataDirectorySource(path: string, configured: ClusterLimits, until?: Until): Promise<Source> {
  return sourceOf(path, await readStoppedFolder(path), configured, until);
}

/** The limits for replaying the log of a data directory. */
export function replayLimitsOf(directory: StoppedFolder, configured: ClusterLimits): ClusterLimits {
  const { valueBytesMax, sessionsMax } = limitsOf(directory.notes.get('limits')) ?? configured;
  return { valueBytesMax, sessionsMax };
}

/** Like `readDataDirectorySource`, for a directory that is scanned already. */
export async function sourceOf(
  path: string,
  directory: StoppedFolder,
  configured: ClusterLimits,
  until: Until | undefined,
): Promise<Source> {
  const limits = replayLimitsOf(directory, configured);
  const asked = until !== undefined && 'zxid' in until ? until.zxid : undefined;
  const search =
    until !== undefined && 'timeMs' in until ? await searchDataDirectory(directory, limits, until.timeMs) : undefined;
  const found = search?.resolve();
  if (search !== undefined && found === undefined) throw nothingIn(path, directory, until);
  const last = asked ?? found?.zxid;
  const state = await firstState(directory, limits, last);
  const isCut = state !== undefined && (await replay(directory, state, last));
  if (state === undefined || sameZxid(state.appliedZxid, ZXID_ZERO)) throw nothingIn(path, directory, until);
  const end = formatZxid(state.appliedZxid);
  const damage = directory.damage.join('; ');
  if (damage !== '' && (asked === undefined || !sameZxid(asked, state.appliedZxid))) {
    throw new ServerError(
      'DAMAGE',
      `${path} is damaged: ${damage}. Use another data directory or a backup. To restore the readable part, add --until ${end}`,
    );
  }
  if (asked !== undefined && !sameZxid(asked, state.appliedZxid) && !(isCut && isEpochStart(asked))) {
    throw new ServerError('CONFIGURATION', `${path} has no write ${formatZxid(asked)}: the last before it is ${end}`);
  }
  return {
    kind: 'dataFolder',
    path,
    state,
    clusterId: directory.identity?.clusterId,
    history: knownHistory(directory, state),
    committedZxid: minZxid(directory.committedZxid, state.appliedZxid),
    isUntilIdle: until !== undefined && !isCut && damage === '',
    epochMax: directory.epochMax,
    ...oldMembersOf(directory.memberLists.map(({ list }) => list)),
    ...(directory.memberLists.length === 0 && {
      memberIds: directory.notes.get('members')?.split(',').map(Number) ?? [],
    }),
    maxSessionTimeoutMs: 0,
    warnings: [...(found?.warnings ?? []), ...warningsAbout(path, directory)],
  };
}

/** Why the directory may lack acknowledged writes. */
export function warningsAbout(path: string, directory: StoppedFolder): string[] {
  const damage = directory.damage.length === 0 ? [] : [`${path} is damaged: ${directory.damage.join('; ')}`];
  return [...damage, ...missingWritesWarnings(path, directory)];
}

/** Warns if the cluster may have acknowledged writes without this directory. */
function missingWritesWarnings(path: string, { identity, hardState, notes, memberLists }: StoppedFolder): string[] {
  if (isUnfinishedOldRestore(notes, hardState?.currentEpoch)) {
    return [
      `${path} was restored by release 0.2, and has never served. ` +
        'If another server has served since that restore, it has later writes: restore from its directory instead.',
    ];
  }
  const last = memberLists.at(-1);
  // No write is acknowledged until the list that a restore wrote is replaced.
  if (last === undefined || last.zxid.counter === 0 || identity === undefined) return [];
  if (last.list.voters.every((set) => set.includes(identity.serverId))) return [];
  return [
    `Server ${identity.serverId} was not a voter, so ${path} may lack acknowledged writes. ` +
      "If a voter's directory has survived, compare the two with zkl-server inspect.",
  ];
}

type Snapshot = StoppedFolder['snapshots'][number];

/** The newest snapshot, and the older ones that the log continues, newest first. */
export function usableSnapshots({ snapshots, firstZxid }: StoppedFolder): Snapshot[] {
  return snapshots.filter(({ zxid }, at) => at === 0 || compareZxid(zxid, firstZxid) >= 0);
}

/** Loads a snapshot, or without one returns the empty state. */
export async function loadState(
  snapshot: Snapshot | undefined,
  limits: ClusterLimits,
  history?: ChangeHistory,
): Promise<ZnodeStateMachine> {
  const state = new ZnodeStateMachine({ limits, hashSeed: randomInt(2 ** 32), ...(history && { history }) });
  const reader = await snapshot?.open({ reuseBuffers: true });
  if (reader !== undefined) await state.restore(reader.chunks).finally(() => reader.close());
  return state;
}

/** Searches all states that the directory can restore for a time. */
export async function searchDataDirectory(
  directory: StoppedFolder,
  limits: ClusterLimits,
  timeMs: number,
): Promise<TimeSearch> {
  const search = new TimeSearch(timeMs);
  const addBlocks = async (after: Zxid): Promise<void> => {
    for await (const block of directory.blocksAfter(after)) search.addBlock(block);
  };
  if (sameZxid(directory.firstZxid, ZXID_ZERO)) await addBlocks(ZXID_ZERO);
  for (const snapshot of usableSnapshots(directory).reverse()) {
    if (search.hasReached(snapshot.zxid)) continue;
    search.add(momentOf(await loadState(snapshot, limits)));
    await addBlocks(snapshot.zxid);
  }
  return search;
}

/**
 * Loads the state to replay from: the newest snapshot not after `until`, or the empty state if the
 * log is complete. Undefined if neither is usable.
 */
async function firstState(
  directory: StoppedFolder,
  limits: ClusterLimits,
  until: Zxid | undefined,
): Promise<ZnodeStateMachine | undefined> {
  const snapshot = usableSnapshots(directory).find(({ zxid }) => until === undefined || compareZxid(zxid, until) <= 0);
  return snapshot !== undefined || sameZxid(directory.firstZxid, ZXID_ZERO) ? loadState(snapshot, limits) : undefined;
}

/** Applies the log up to `until`. Resolves with true if later writes were skipped. */
async function replay(directory: StoppedFolder, state: ZnodeStateMachine, until: Zxid | undefined): Promise<boolean> {
  for await (const block of directory.blocksAfter(state.appliedZxid)) {
    const count = writesWanted(block, until);
    if (count > 0) state.apply({ ...block, count }, false);
    if (count < block.count) return true;
  }
  return false;
}

/**
 * Returns the cluster UUID that clients last saw. If the directory was restored but has never
 * served, that is the UUID from before that restore.
 */
function knownHistory({ notes, hardState, memberLists }: StoppedFolder, state: ZnodeStateMachine): string | undefined {
  const hasNeverLed = hardState?.currentEpoch === 0 && hardState.acceptedEpoch === state.appliedZxid.epoch;
  const isUnused = hasNeverLed || memberLists.at(-1)?.zxid.counter === 0;
  const { historyId } = state.rules;
  return (isUnused ? notes.get('parent') : undefined) ?? notes.get('history') ?? (historyId && hexOf(historyId));
}

function nothingIn(path: string, { damage }: StoppedFolder, until: Until | undefined): ServerError {
  const advice = "Use another server's data directory, or a backup";
  if (damage.length > 0) return new ServerError('DAMAGE', `${path} is damaged: ${damage.join('; ')}. ${advice}`);
  const what = until === undefined ? 'contains no data' : 'has no state as old as --until';
  return new ServerError('CONFIGURATION', `${path} ${what}. ${advice}`);
}
