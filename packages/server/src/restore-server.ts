import { formatZxid } from '@zkl/consensus';
import { RestoreTarget } from '@zkl/log-store';
import { nudgeThreadPool } from '@zkl/log-store/internal';
import { HISTORY_ID_BYTES } from '@zkl/wire';
import type { CreateServerOptions } from './create-server.ts';
import { hexOf, randomId } from './replica/generate-ids.ts';
import type { OrHostname } from './options/define-options.ts';
import { resolveOptions, type ServerOptions } from './options/resolve-options.ts';
import { zxidToBigint } from './base/zxid-codec.ts';
import { bootstrapRestoredData } from './backup/restore/bootstrap-restored-data.ts';
import { findSource, type FoundSource } from './backup/restore/find-source.ts';
import { OldServers } from './backup/restore/probe-old-servers.ts';
import { parseUntil } from './backup/parse-restore-point.ts';
import {
  checkMembership,
  checkRequest,
  checkSource,
  explainOtherServer,
  ownerWarnings,
  refuseUnknownEpoch,
  restoreError,
  warningsOf,
} from './backup/restore/restore-checks.ts';
import { knownEpochOf } from './backup/restore/parse-known-epoch.ts';
import { hasClockGrown, restoreEpochOver } from './backup/restore/restore-epoch.ts';
import { RESTORE_EPOCHS } from './replica/identity/find-mismatch.ts';
import type { RestoreReport, RestoreRequest } from './backup/restore/restore-types.ts';
import type { Source } from './backup/restore/source-state.ts';
import { readZooKeeperSource, type ImportRequest } from './backup/restore/zookeeper-source.ts';
import { requireNode } from './base/process/require-nodejs.ts';
import { checkSetupArguments } from './base/reject-misplaced-arguments.ts';

/** What to restore, and the options that the server will start with. */
export interface RestoreServerOptions extends CreateServerOptions, RestoreRequest {}

/**
 * Builds one server's data directory from a backup, or from the data directory of a surviving
 * server. All servers must be stopped first. Afterwards, start the other members with empty
 * directories and `initialClusterState: 'existing'`. Unless `wait` is false, the call takes
 * `timing.maxSessionTimeoutMs`, so that all sessions of the old cluster have expired.
 *
 * ```ts
 * await restoreServer({ ...options, from: 'orders.zklb' });
 * const server = await createServer(options);
 * ```
 *
 * @throws {@link ServerError} CONFIGURATION (also if a member is still running),
 *   DATA_FOLDER_IN_USE, DATA_FOLDER_FOREIGN, DATA_FOLDER_UNUSABLE, DISK or DAMAGE; or the reason of
 *   `signal`. No data is lost after an error, and the call can be repeated.
 */
export async function restoreServer(options: OrHostname<RestoreServerOptions>): Promise<RestoreReport> {
  checkSetupArguments('restoreServer(options)', options, arguments[1]);
  const { from, until, afterToken, afterEpoch, wait, copy, signal, onProgress, logger: _logger, ...input } = options;
  return restore(resolveOptions(input), { from, until, afterToken, afterEpoch, wait, copy, signal, onProgress });
}

/** A request from the command line, which may be able to ask the operator. */
export interface InteractiveRequest extends RestoreRequest {
  /** Resolves with whether the operator's answer is "no", or with undefined if there is none. */
  readonly confirmNoRestore?: ((question: string) => Promise<boolean | undefined>) | undefined;
}

/** A restore from ZooKeeper's files. */
export function importZooKeeper(
  options: ServerOptions,
  request: ImportRequest & Omit<InteractiveRequest, 'from' | 'until'>,
): Promise<RestoreReport> {
  const found = { read: () => readZooKeeperSource(request, options) };
  return restore(options, { ...request, from: request.directories[0]! }, () => Promise.resolve(found), 'imported');
}

/** Like {@link restoreServer}, but takes resolved options. */
export async function restore(
  options: ServerOptions,
  request: InteractiveRequest,
  find = findSource,
  verb: 'restored' | 'imported' = 'restored',
): Promise<RestoreReport> {
  requireNode({ disk: true, network: true });
  using _ = nudgeThreadPool();
  let found: FoundSource | undefined;
  let target: RestoreTarget | undefined;
  let outcome = `Nothing was ${verb}, and no data was changed`;
  try {
    checkRequest(request);
    await checkMembership(options);
    const until = request.until === undefined ? undefined : parseUntil(request.until, Date.now());
    found = await find(request.from, options, until);
    target = await RestoreTarget.open(options.dataFolder, options).catch((error: unknown) =>
      explainOtherServer(error, options),
    );
    const report = await prepare(found, target, options, request);
    outcome = 'The restore is not finished, and no data is lost: run it again';
    return { ...report, oldDataFolder: await target.commit() };
  } catch (error) {
    request.signal?.throwIfAborted();
    throw restoreError(error, outcome);
  } finally {
    await Promise.allSettled([target?.close(), found?.release?.()]);
  }
}

/** Writes the restored data next to the old data, and resolves once it is safe to switch to it. */
async function prepare(
  found: FoundSource,
  target: RestoreTarget,
  options: ServerOptions,
  request: InteractiveRequest,
): Promise<Omit<RestoreReport, 'oldDataFolder'>> {
  const { wait = true, copy = false, signal = new AbortController().signal, onProgress } = request;
  const afterEpoch = knownEpochOf(request);
  const servers = new OldServers(options, wait, signal);
  await servers.check();
  let stoppedAtMs = performance.now();
  const source = await found.read();
  checkSource(source, options, copy);
  if (!copy && servers.add(source.members)) {
    await servers.check();
    stoppedAtMs = performance.now();
  }
  const { state, kind, path, highestId, keepsSessions } = source;
  const sourceLevel = state.rules.level;
  const { appliedZxid, lastWriteMs: timeMs, sessionCount } = state;
  reportSource(source, onProgress);

  const { epochMax: replacedEpoch } = await target.past();
  // A copy restored into a new directory has never had clients, so there are no sessions to wait
  // for.
  const hasClients = !copy || replacedEpoch > 0;
  const waits = wait && keepsSessions !== true;
  const knownEpoch = Math.max(source.epochMax, afterEpoch ?? 0);
  const [sinceMs, nowMs] = [Math.max(timeMs, source.savedAtMs ?? 0), Date.now()];
  const isSameWeek = hasClockGrown(sinceMs, nowMs);
  // The age of a copy's source says nothing about the cluster that the copy replaces.
  const epoch = restoreEpochOver(knownEpoch, replacedEpoch, nowMs, isSameWeek && !copy);
  const staysInRange = epoch < replacedEpoch + RESTORE_EPOCHS;
  // Even this server's own data may have missed a restore on another. Without the wait, a warning
  // is enough: either no old client runs that could hold a greater fencing token, or the import
  // takes over the sessions of an ensemble that served until a moment ago.
  let isEpochKnown = copy || (!staysInRange && (afterEpoch !== undefined || isSameWeek));
  if (!isEpochKnown && waits) {
    const answer = await request.confirmNoRestore?.(questionOf(staysInRange, sinceMs));
    // A script must be able to repeat a restore, so it gets only a warning for that.
    if (!(answer ?? staysInRange)) refuseUnknownEpoch(sinceMs, Math.max(knownEpoch, replacedEpoch));
    isEpochKnown = answer === true;
    // An old server may have run unnoticed while the question was open.
    await servers.check();
    stoppedAtMs = performance.now();
  }
  const safeAtMs = stoppedAtMs + (waits && hasClients ? longestTimeoutMs(source, options) : 0);
  const history = hexOf(randomId(HISTORY_ID_BYTES));
  const parent = copy ? undefined : source.history;
  await target.prepare(bootstrapRestoredData(state, { history, parent, epoch, highestId }, options, keepsSessions));

  const seconds = Math.ceil((safeAtMs - performance.now()) / 1_000);
  const hint = kind === 'zookeeper' ? ' It is safe to interrupt. --keep-sessions keeps them, and does not wait.' : '';
  if (seconds > 0)
    onProgress?.(`Waiting ${seconds} s, until the sessions and locks of the old cluster have expired.${hint}`);
  await servers.checkUntil(safeAtMs);
  return {
    source: { kind, path, zxid: zxidToBigint(appliedZxid), timeMs, committedZxid: zxidToBigint(source.committedZxid) },
    dataFolder: target.folder,
    history,
    parentHistory: parent,
    epoch,
    level: state.rules.level,
    znodes: state.znodeCount,
    sessionsEnded: sessionCount - state.sessionCount,
    sessionsKept: state.sessionCount,
    warnings: [
      ...warningsOf(source, options, {
        epoch,
        isEpochKnown,
        staysInRange,
        isCopy: copy,
        levels: [sourceLevel, state.rules.level],
        unreached: hasClients && kind !== 'zookeeper' ? servers.unreached : [],
      }),
      ...(await ownerWarnings(target.folder)),
    ],
  };
}

function reportSource({ path, state, isUntilIdle }: Source, onProgress: RestoreRequest['onProgress']): void {
  // A block with a member list has no time.
  const lastWrite = `Its last write, apart from membership changes, was at ${new Date(state.lastWriteMs).toISOString()}`;
  onProgress?.(`Read ${path} up to ${formatZxid(state.appliedZxid)}. ${lastWrite}.`);
  if (isUntilIdle) onProgress?.('warning: --until has no effect, because the source has no later write.');
}

function questionOf(staysInRange: boolean, sinceMs: number): string {
  return staysInRange
    ? 'This directory holds an earlier restore. After that one, was the cluster restored on another machine, or did it have constant elections?'
    : `Was this cluster restored or imported after ${new Date(sinceMs).toISOString()}, on any machine?`;
}

function longestTimeoutMs({ state, maxSessionTimeoutMs }: Source, { timing }: ServerOptions): number {
  let longestMs = Math.max(timing.maxSessionTimeoutMs, maxSessionTimeoutMs);
  for (const { timeoutMs } of state.sessions()) longestMs = Math.max(longestMs, timeoutMs);
  return longestMs;
}
