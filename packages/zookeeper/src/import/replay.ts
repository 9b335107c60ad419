// Recovers ZooKeeper's state as ZooKeeper does at startup: from the newest intact snapshot and the
// logs after it. Unlike ZooKeeper, it has no leader to fetch missing transactions from, so it
// rejects every sign that some are missing.
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { compareZxids, ZXID_ZERO, type ClusterLimits, type Zxid } from '@zkl/wire';
import { OP } from '../protocol.ts';
import type { DataFile, DataFiles } from './data-files.ts';
import { DataTree, keyOf } from './data-tree.ts';
import { finishTree } from './finish-tree.ts';
import { FormatError, hex, ImportError, USE_OTHER_FILES } from './import-error.ts';
import { decodeLog, type LogEnd } from './log-file.ts';
import { decodeSnapshot } from './snapshot-file.ts';
import { applyTransaction, readTransactionHeader } from './transactions.ts';
import { treeDigest } from './tree-digest.ts';

/** Makes ZooKeeper write a transaction into a new log file. */
const RESTART = 'start ZooKeeper, connect a client once, and stop it again';

export interface Replayed {
  /** At ZooKeeper's last transaction, with its open sessions. */
  readonly state: ZnodeStateMachine;
  readonly warnings: readonly string[];
}

/**
 * Builds a state machine from ZooKeeper's files.
 *
 * @param withoutLog - Accept a snapshot that no log continues.
 * @throws ImportError
 */
export async function replayFiles(
  { snapshots, logs }: DataFiles,
  limits: ClusterLimits,
  withoutLog = false,
): Promise<Replayed> {
  if (logs.length === 0 && (snapshots.length === 0 || !withoutLog)) {
    throw new ImportError(
      'CONFIGURATION',
      snapshots.length === 0
        ? 'found no snapshot and no transaction log of ZooKeeper: name the dataDir of its zoo.cfg'
        : 'found no transaction log, so the latest writes would be lost. If zoo.cfg has a dataLogDir, name it as ' +
            'the second argument. To import the snapshot alone, as from a backup, pass --without-log',
    );
  }
  const replay = new Replay(limits);
  await replay.loadSnapshot(snapshots, logs[0]);
  if (logs.length > 0) await replay.applyLogs(logs);
  else replay.skipLogs();
  return replay.finish();
}

class Replay {
  readonly #limits: ClusterLimits;
  readonly #warnings: string[] = [];
  /** Transactions that the logs must contain, with the snapshot that shows each, by `keyOf`. */
  readonly #expected = new Map<string, { readonly zxid: Zxid; readonly path: string }>();
  #tree: DataTree;
  #zxid = ZXID_ZERO;
  #timeMs = 0;
  /** The snapshot's last transaction, until a log has reached it. */
  #unreached: Zxid | undefined;
  #hasApplied = false;
  #hasChangedEpoch = false;
  /** The digest that ZooKeeper logged with the last transaction. */
  #digest: Zxid | undefined;

  constructor(limits: ClusterLimits) {
    this.#limits = limits;
    this.#tree = new DataTree(limits);
  }

  async loadSnapshot(snapshots: readonly DataFile[], firstLog: DataFile | undefined): Promise<void> {
    const failures: string[] = [];
    for (const [at, file] of snapshots.toReversed().entries()) {
      const chunks = file.open();
      try {
        const end = await decodeSnapshot(chunks, this.#tree);
        this.#zxid = file.zxid;
        this.#timeMs = end.timeMs;
        const last = file.zxid.counter === 0 ? end.zxid : file.zxid;
        this.#unreached = last.counter === 0 ? undefined : last;
        for (const skipped of snapshots.slice(snapshots.length - at)) this.#expect(skipped.zxid, skipped.path);
        this.#expect(end.zxid, file.path);
        // ZooKeeper leaves a partial snapshot behind whenever it is killed while writing one.
        this.#warnings.push(
          ...failures.map((failure) => `${failure}. An older snapshot ${firstLog ? 'and the log were' : 'was'} used.`),
        );
        return;
      } catch (error) {
        if (!(error instanceof FormatError)) throw error;
        failures.push(`${file.path} ${error.message}`);
        this.#tree = new DataTree(this.#limits);
      } finally {
        await chunks.return();
      }
    }
    if (failures.length > 0 || firstLog === undefined)
      throw new ImportError('DAMAGE', [...failures, USE_OTHER_FILES].join('\n'));
    // ZooKeeper 3.4 writes its first snapshot only after many transactions.
    if (firstLog.zxid.epoch > 1 || firstLog.zxid.counter !== 1) {
      const cause = `found no snapshot, and the log starts only at transaction ${hex(firstLog.zxid)}`;
      throw new ImportError('CONFIGURATION', `${cause}: name both the dataDir and the dataLogDir of zoo.cfg`);
    }
    this.#tree.addSystemZnode();
    this.#warnings.push('No snapshot was found, so the log was applied to an empty tree.');
  }

  async applyLogs(logs: readonly DataFile[]): Promise<void> {
    const first = logs.findLastIndex(({ zxid }) => compareZxids(zxid, this.#zxid) <= 0);
    let end: LogEnd = 'padding';
    // An earlier log may end in any way, as ZooKeeper starts a new one after a crash.
    for (const file of logs.slice(Math.max(0, first))) end = await this.#applyLog(file);
    const { path } = logs.at(-1)!;
    const last = `transaction ${hex(this.#zxid)}`;
    if (end === 'truncated') {
      const cause = `${path} ends within the record after ${last}, so it was probably not copied completely`;
      throw new ImportError('DAMAGE', `${cause}. ${USE_OTHER_FILES}. If this is the original file, ${RESTART}`);
    }
    const [missing] = this.#expected.values();
    if (missing !== undefined) {
      const cause = `${missing.path} shows transaction ${hex(missing.zxid)}, but no log contains it`;
      throw new ImportError('DAMAGE', `${cause}. ${USE_OTHER_FILES}`);
    }
    if (this.#unreached !== undefined) {
      const cause = `the newest log, ${path}, ends before the snapshot at ${last}, so later logs may be missing`;
      throw new ImportError('DAMAGE', `${cause}. Check that you named the current dataLogDir. If so, ${RESTART}`);
    }
    if (end === 'torn') {
      this.#warnings.push(`The last record of ${path} was left out, because ZooKeeper stopped while writing it.`);
    } else if (end === 'nothing') {
      this.#warnings.push(`${path} lacks the usual padding. Make sure that it was copied completely.`);
    }
  }

  /** Ends at the latest write that the snapshot shows, so that no znode is newer than the state. */
  skipLogs(): void {
    const started = this.#zxid;
    for (const { zxid } of this.#expected.values()) if (compareZxids(zxid, this.#zxid) > 0) this.#zxid = zxid;
    const partly =
      compareZxids(started, this.#zxid) === 0
        ? 'are missing'
        : `are missing, and those up to ${hex(this.#zxid)} may be present in part, even a part of a multi`;
    this.#warnings.push(`There is no transaction log, so the writes after transaction ${hex(started)} ${partly}.`);
  }

  finish(): Replayed {
    this.#checkDigest();
    const warnings = [...this.#warnings, ...finishTree(this.#tree, this.#zxid, this.#timeMs)];
    return { state: this.#tree.state, warnings };
  }

  #expect(zxid: Zxid, path: string): void {
    if (zxid.counter !== 0 && compareZxids(zxid, this.#zxid) > 0) this.#expected.set(keyOf(zxid), { zxid, path });
  }

  async #applyLog(file: DataFile): Promise<LogEnd> {
    const chunks = file.open();
    try {
      return await decodeLog(chunks, (reader) => {
        const header = readTransactionHeader(reader);
        const { zxid } = header;
        if (this.#unreached && compareZxids(zxid, this.#unreached) >= 0) this.#unreached = undefined;
        const order = compareZxids(zxid, this.#zxid);
        // The transaction in the snapshot's name is applied again, because older versions of
        // ZooKeeper may have named the snapshot in the middle of a multi.
        if (order < 0 || (order === 0 && this.#hasApplied)) return;
        if (order > 0) this.#checkFollows(zxid, file.path);
        const digest = applyTransaction(this.#tree, header, reader);
        // ZooKeeper logs no digest with an error, which changes nothing.
        if (digest !== undefined || header.type !== OP.error) this.#digest = digest;
        this.#zxid = zxid;
        this.#timeMs = header.timeMs;
        this.#hasApplied = true;
        if (this.#expected.size > 0) this.#expected.delete(keyOf(zxid));
      });
    } catch (error) {
      if (!(error instanceof FormatError)) throw error;
      throw new ImportError('DAMAGE', `${file.path} ${error.message}. ${USE_OTHER_FILES}`);
    } finally {
      await chunks.return();
    }
  }

  #checkFollows(zxid: Zxid, path: string): void {
    const last = this.#zxid;
    const isNewEpoch = zxid.epoch !== last.epoch;
    this.#hasChangedEpoch ||= isNewEpoch;
    // The counter of a standalone server overflows into the epoch, and continues at 0.
    if (isNewEpoch ? zxid.counter <= 1 : zxid.counter === last.counter + 1) return;
    const cause = `the transactions between ${hex(last)} and ${hex(zxid)} are missing, before or in ${path}`;
    throw new ImportError('DAMAGE', `${cause}. ${USE_OTHER_FILES}`);
  }

  /**
   * Zxids cannot show that the last log of an epoch is missing, but the digest can. It costs a pass
   * over all znodes, so it is computed only if the epoch has changed.
   */
  #checkDigest(): void {
    if (!this.#hasChangedEpoch || this.#digest === undefined) return;
    const digest = treeDigest(this.#tree);
    if (digest === undefined || compareZxids(digest, this.#digest) === 0) return;
    throw new ImportError(
      'DAMAGE',
      `the znodes do not match the digest that ZooKeeper logged with transaction ${hex(this.#zxid)}, so the last ` +
        `log of an epoch is probably missing. ${USE_OTHER_FILES}. If no file is missing, ${RESTART}`,
    );
  }
}
