import type { NodeStatus } from '@zkl/consensus';
import type { SoftQuotaExcess } from '@zkl/state-machine';
import type { ConnectionRefusal } from '../api/port/shared-port.ts';
import { shownPath } from '../base/errors/request-failure.ts';
import type { Logger } from '../base/logging/logger.ts';
import { diskFailureOf, type DiskStatus } from '../replica/disk-failure.ts';

/**
 * A nearly full disk alternates between full and not full. To avoid flooding the log, it is
 * reported as recovered only after it has had free space for this long.
 */
const DISK_RECOVERY_MS = 5_000;
/**
 * How long a server may be without a quorum before it logs a warning. A normal election is much
 * shorter.
 */
const NOT_SERVING_MS = 10_000;
/** Rejected connections are logged at most once per this interval, with a count. */
const LOG_REPEAT_MS = 60_000;
/** Usage is compared with soft quotas at this interval, so that writes do not pay for it. */
const QUOTA_CHECK_MS = 10_000;
/** One check logs at most this many subtrees. The following checks log the rest. */
const QUOTA_LINES_MAX = 100;

const LIMIT_NAMES: Readonly<Partial<Record<ConnectionRefusal, string>>> = {
  'too-many-connections': 'limits.connectionsMax',
  'too-many-from-address': 'limits.connectionsPerAddressMax',
  'too-many-open-files': 'on open files (ulimit -n, LimitNOFILE)',
};

/** The logger, and the sources of the details in the log messages. */
export interface ConditionsOptions {
  readonly logger: Logger;
  readonly dataFolder: string;
  /** Returns the ids of the peers that are currently unreachable. */
  readonly unreachable: () => readonly number[];
  /**
   * Returns the peers that are reachable but with which the handshake fails, each with the reason.
   */
  readonly refusing: () => readonly { readonly id: number; readonly why: string }[];
  /**
   * Explains why the reachable servers cannot elect a leader. Used only if this server has not
   * served since it started.
   */
  readonly withoutVotes: () => string | undefined;
  /** Returns the subtrees that currently exceed a soft quota. */
  readonly softQuotasExceeded: () => readonly SoftQuotaExcess[];
  /** Runs with each check of the quotas. Logs ZooKeeper ACLs that protect nothing. */
  readonly checkAcls?: () => unknown;
}

type Watched = DiskStatus &
  Pick<NodeStatus, 'caughtUp' | 'standing' | 'writesRefused' | 'snapshotsRefused' | 'lookingBecause'>;

/**
 * Logs the conditions that need an operator because the server will not recover from them soon by
 * itself: a full disk, a lost quorum, an exhausted connection limit, an exceeded soft quota. A
 * condition that lasts or flaps does not flood the log.
 */
export class Conditions {
  readonly #options: ConditionsOptions;
  #isFull = false;
  #diskTimer: NodeJS.Timeout | undefined;
  /** Set while the quorum is lost, also after it has fired. */
  #quorumTimer: NodeJS.Timeout | undefined;
  #hasServed = false;
  #status: Watched | undefined;
  #refused = 0;
  #refusedTimer: NodeJS.Timeout | undefined;
  #quotaTimer: NodeJS.Timeout | undefined;
  /** The paths that were logged as exceeding a soft quota, and still did at the last check. */
  #loggedQuotas: ReadonlySet<string> = new Set();
  #isStopped = false;

  constructor(options: ConditionsOptions) {
    this.#options = options;
  }

  /** Must be called whenever the status of the consensus node changes. */
  onStatus(status: Watched): void {
    if (this.#isStopped) return;
    const before = this.#status;
    this.#status = status;
    this.#onDisk(status.writesRefused !== undefined);
    this.#onQuorum(status.caughtUp);
    this.#quotaTimer ??= setInterval(() => this.#checkQuotas(), QUOTA_CHECK_MS).unref();
    const { logger, dataFolder } = this.#options;
    if (status.snapshotsRefused !== undefined && before?.snapshotsRefused === undefined) {
      logger.warn(
        { event: 'snapshot_without_room', dataFolder },
        `the disk of ${dataFolder} has no space for a snapshot, so the log cannot be purged and will fill the disk: free as much space as the data takes`,
      );
    }
    if (status.withdrawn !== undefined && before?.withdrawn === undefined) {
      logger.error({ event: 'withdrawn', reason: status.withdrawn, dataFolder }, diskFailureOf(status));
    }
    if (status.leadsWithoutDisk === true && before?.leadsWithoutDisk !== true) {
      logger.error(
        { event: 'leading_without_disk', dataFolder },
        'this leader cannot write its log, but stays, because the other servers are too slow for a quick election: check all disks',
      );
    }
    if (before?.standing === 'damaged' && status.standing !== 'damaged') {
      logger.info({ event: 'log_repaired' }, 'a leader has repaired the log: this server votes again');
    }
  }

  /**
   * Must be called when a connection is rejected. Logs only rejections caused by a connection
   * limit, or by a lack of memory for TLS.
   */
  onRefused(reason: ConnectionRefusal, lacksMemory = false): void {
    if (this.#isStopped || LIMIT_NAMES[reason] === undefined) return;
    this.#refused += 1;
    if (this.#refusedTimer !== undefined) return;
    this.#logRefused(reason, lacksMemory);
    this.#refusedTimer = setInterval(() => {
      if (this.#refused > 0) return this.#logRefused(reason, lacksMemory);
      clearInterval(this.#refusedTimer);
      this.#refusedTimer = undefined;
      return undefined;
    }, LOG_REPEAT_MS).unref();
  }

  /** Cancels the timers and stops logging. */
  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#diskTimer);
    clearTimeout(this.#quorumTimer);
    clearInterval(this.#refusedTimer);
    clearInterval(this.#quotaTimer);
  }

  #onDisk(isFull: boolean): void {
    if (isFull) {
      clearTimeout(this.#diskTimer);
      this.#diskTimer = undefined;
      if (this.#isFull) return;
      this.#isFull = true;
      const { logger, dataFolder } = this.#options;
      logger.error(
        { event: 'disk_full', dataFolder },
        `the disk of ${dataFolder} is full, or that directory is lost: this server cannot store writes; free some space or put it back, and it recovers automatically. Never remove log files, and see "zkl status" before any restart`,
      );
    } else if (this.#isFull) {
      this.#diskTimer ??= setTimeout(() => {
        this.#diskTimer = undefined;
        this.#isFull = false;
        this.#options.logger.info({ event: 'disk_has_room' }, 'this server can store writes again');
      }, DISK_RECOVERY_MS).unref();
    }
  }

  #onQuorum(isServing: boolean): void {
    if (isServing) {
      this.#hasServed = true;
      clearTimeout(this.#quorumTimer);
      this.#quorumTimer = undefined;
    } else {
      this.#quorumTimer ??= setTimeout(() => this.#logNotServing(), NOT_SERVING_MS).unref();
    }
  }

  #logNotServing(): void {
    const { logger, unreachable, refusing, withoutVotes } = this.#options;
    const refused = refusing();
    const missing = unreachable().filter((id) => refused.every((other) => other.id !== id));
    // Several peers are often refused for one reason, which may also be why no leader is elected.
    const reasons = [...new Set(refused.map(({ why: reason }) => reason))];
    const others = reasons.map((reason) => {
      const ids = refused.filter((other) => other.why === reason).map(({ id }) => id);
      const those = ids.length === 1 ? `server ${ids.join()} is` : `servers ${ids.join(', ')} are`;
      return `; ${those} reachable, but the peer connection fails: ${reason}`;
    });
    const why =
      missing.length === 0 && refused.length > 0
        ? 'every other server responds'
        : missing.length === 0
          ? `every other server can be reached (${diskFailureOf(this.#status ?? {}) ?? this.#status?.lookingBecause ?? ''})`
          : `cannot reach ${missing.length === 1 ? 'server' : 'servers'} ${missing.join(', ')}`;
    const votes = this.#hasServed ? undefined : withoutVotes();
    logger.warn(
      { event: 'still_not_serving', unreachable: missing },
      `this server has not been serving clients for ${NOT_SERVING_MS / 1_000} s; ${why}${others.join('')}${votes === undefined || reasons.some((reason) => reason.includes(votes)) ? '' : `; ${votes}`}`,
    );
  }

  #checkQuotas(): void {
    // A server that is catching up has an outdated state.
    if (this.#status?.caughtUp !== true) return;
    const { logger, softQuotasExceeded, checkAcls } = this.#options;
    checkAcls?.();
    const logged = new Set<string>();
    let lines = 0;
    for (const { path, quota, count, bytes } of softQuotasExceeded()) {
      if (!this.#loggedQuotas.has(path)) {
        if (lines++ >= QUOTA_LINES_MAX) continue;
        const { countSoft, bytesSoft } = quota;
        logger.warn(
          { event: 'soft_quota_exceeded', path: shownPath(path), count, countSoft, bytes, bytesSoft },
          'a subtree exceeds its soft quota, which does not reject writes: delete data, or raise the quota',
        );
      }
      logged.add(path);
    }
    this.#loggedQuotas = logged;
  }

  #logRefused(reason: ConnectionRefusal, lacksMemory: boolean): void {
    const limit = LIMIT_NAMES[reason];
    this.#options.logger.warn(
      { event: 'connections_refused', reason, count: this.#refused },
      lacksMemory
        ? 'rejecting new TLS connections: memory is nearly full. Add memory, or look for an application that does not close its clients. Do not raise limits.connectionsMax, which turns this check off'
        : `rejecting new connections: the limit ${limit} is reached. Look for an application that does not close its clients, or raise the limit. Behind a proxy, all clients share one address`,
    );
    this.#refused = 0;
  }
}
