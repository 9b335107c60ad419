import type { NodeStatus } from '@zkl/consensus';
import type { ConnectionRefusal } from '../api/port/one-port.js';
import type { Logger } from '../base/logger.js';

/**
 * A disk at its brim has room for a moment now and then: it counts as full until it had room for so
 * long.
 */
const ROOM_LASTS_MS = 5_000;
/** An election takes less; without a quorum for so long, somebody has to look. */
const APART_MS = 10_000;
/** What happens all the time is told once in so long, with how often it was. */
const AGAIN_MS = 60_000;

const WITHOUT_ROOM: ReadonlySet<ConnectionRefusal> = new Set(['too-many-connections', 'too-many-from-address']);

/** What the lines name. */
export interface ConditionsOptions {
  readonly logger: Logger;
  readonly dataFolder: string;
  /** Other servers that cannot be reached at this moment. */
  readonly unreachable: () => readonly number[];
  /** Those that answer, and have no connection with this one: which, and why. */
  readonly refusing: () => readonly { readonly id: number; readonly why: string }[];
  /** Why those that can be reached elect nobody, when they never have since this server started. */
  readonly withoutVotes: () => string | undefined;
}

type Watched = Pick<NodeStatus, 'caughtUp' | 'standing' | 'writesRefused' | 'snapshotsRefused' | 'lookingBecause'>;

/**
 * States of a server that somebody has to know of, because it does not get out of them by itself,
 * or not soon. Each has a line when it begins, which says what to do, and one when it ends; however
 * often it comes and goes meanwhile.
 */
export class Conditions {
  readonly #options: ConditionsOptions;
  #isFull = false;
  #roomTimer: NodeJS.Timeout | undefined;
  #apartTimer: NodeJS.Timeout | undefined;
  #isApart = false;
  #hasServed = false;
  #status: Watched | undefined;
  #refused = 0;
  #refusedTimer: NodeJS.Timeout | undefined;
  #isOver = false;

  constructor(options: ConditionsOptions) {
    this.#options = options;
  }

  /** To be told of each change of the node's status. */
  onStatus(status: Watched): void {
    if (this.#isOver) return;
    const before = this.#status;
    this.#status = status;
    this.#onDisk(status.writesRefused !== undefined);
    this.#onQuorum(status.caughtUp);
    const { logger, dataFolder } = this.#options;
    if (status.snapshotsRefused !== undefined && before?.snapshotsRefused === undefined) {
      logger.warn(
        { event: 'snapshot_without_room', dataFolder },
        `the disk of ${dataFolder} has no room for a snapshot, so the log grows until it is full: free some space`,
      );
    }
    if (before?.standing === 'damaged' && status.standing !== 'damaged') {
      logger.info({ event: 'log_repaired' }, 'a leader has repaired the log: this server votes again');
    }
  }

  /** A connection was closed unserved. */
  onRefused(reason: ConnectionRefusal): void {
    if (this.#isOver || !WITHOUT_ROOM.has(reason)) return;
    this.#refused += 1;
    if (this.#refusedTimer !== undefined) return;
    this.#tellRefused(reason);
    this.#refusedTimer = setInterval(() => {
      if (this.#refused > 0) return this.#tellRefused(reason);
      clearInterval(this.#refusedTimer);
      this.#refusedTimer = undefined;
      return undefined;
    }, AGAIN_MS).unref();
  }

  /** Nothing is told any more. */
  stop(): void {
    this.#isOver = true;
    clearTimeout(this.#roomTimer);
    clearTimeout(this.#apartTimer);
    clearInterval(this.#refusedTimer);
  }

  #onDisk(isFull: boolean): void {
    if (isFull) {
      clearTimeout(this.#roomTimer);
      this.#roomTimer = undefined;
      if (this.#isFull) return;
      this.#isFull = true;
      const { logger, dataFolder } = this.#options;
      logger.error(
        { event: 'disk_full', dataFolder },
        `the disk of ${dataFolder} is full: this server takes no writes, and reads go on; free some space, and it goes on by itself`,
      );
    } else if (this.#isFull) {
      this.#roomTimer ??= setTimeout(() => {
        this.#roomTimer = undefined;
        this.#isFull = false;
        this.#options.logger.info({ event: 'disk_has_room' }, 'the disk has room again: this server takes writes');
      }, ROOM_LASTS_MS).unref();
    }
  }

  #onQuorum(isServing: boolean): void {
    if (isServing) {
      this.#hasServed = true;
      clearTimeout(this.#apartTimer);
      this.#apartTimer = undefined;
      this.#isApart = false;
    } else if (!this.#isApart) {
      this.#isApart = true;
      this.#apartTimer = setTimeout(() => this.#tellApart(), APART_MS).unref();
    }
  }

  #tellApart(): void {
    const { logger, unreachable, refusing, withoutVotes } = this.#options;
    const refused = refusing();
    const missing = unreachable().filter((id) => refused.every((other) => other.id !== id));
    const others = refused.map(({ id, why: words }) => `; server ${id} answers, and makes no connection: ${words}`);
    const why =
      missing.length === 0 && refused.length > 0
        ? 'every other server answers'
        : missing.length === 0
          ? `every other server can be reached (${this.#status?.lookingBecause ?? ''})`
          : `not reached: ${missing.length === 1 ? 'server' : 'servers'} ${missing.join(', ')}`;
    const votes = this.#hasServed ? undefined : withoutVotes();
    logger.warn(
      { event: 'still_not_serving', unreachable: missing },
      `serves nobody for ${APART_MS / 1_000} s now; ${why}${others.join('')}${votes === undefined ? '' : `; ${votes}`}`,
    );
  }

  #tellRefused(reason: ConnectionRefusal): void {
    const bound = reason === 'too-many-connections' ? 'limits.connectionsMax' : 'limits.connectionsPerAddressMax';
    this.#options.logger.warn(
      { event: 'connections_refused', reason, count: this.#refused },
      `refuses connections: there are as many as ${bound} allows`,
    );
    this.#refused = 0;
  }
}
