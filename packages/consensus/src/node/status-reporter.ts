import type { ConsensusCore } from '../core/consensus-core.ts';
import { compareZxid, ZXID_ZERO, type Zxid } from '../core/zxid.ts';
import type { Applier } from './applier.ts';
import { isSameAnnouncement, isSameList, membersStatusOf, type Announcement, type NodeStatus } from './node-status.ts';
import type { LogStore, RecoveredLog } from './ports.ts';
import type { Snapshots } from './snapshot/snapshots.ts';

/** The parts of a node that its status is computed from. */
export interface StatusSource {
  readonly core: () => ConsensusCore | undefined;
  readonly isAlive: () => boolean;
  readonly isDiskFull: () => boolean;
  readonly logStore: Pick<LogStore, 'sizeBytes'>;
  readonly applier: Pick<Applier<unknown>, 'applied' | 'memberList'>;
  readonly snapshots: Pick<Snapshots, 'newest' | 'isOutOfSpace'>;
}

/** Computes a node's status, and notifies listeners of its changes. */
export class StatusReporter {
  /** The log as it was found at startup. */
  recovered: RecoveredLog | undefined;
  /** The commit point when this server started serving. Once that is applied, it is caught up. */
  servesFrom: Zxid = ZXID_ZERO;
  readonly #source: StatusSource;
  readonly #listeners = new Set<(status: NodeStatus) => void>();
  #announced: Announcement | undefined;

  constructor(source: StatusSource) {
    this.#source = source;
  }

  /** Adds a listener for status changes, and returns a function that removes it. */
  subscribe(listener: (status: NodeStatus) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Whether the blocks that were applied since the last announcement may need another one. */
  get isOutdatedByApply(): boolean {
    const announced = this.#announced;
    if (announced === undefined) return false;
    const isCatchingUp = announced.serving && !announced.caughtUp;
    return isCatchingUp || !isSameList(announced.appliedMembers, this.#source.applier.memberList);
  }

  get current(): NodeStatus {
    const core = this.#source.core();
    // V8 takes several microseconds to add this many properties to a spread object.
    return Object.assign(this.#announcement(), {
      lastLogged: core?.last ?? ZXID_ZERO,
      durable: core?.durable ?? ZXID_ZERO,
      committed: core?.committed ?? ZXID_ZERO,
      applied: this.#source.applier.applied,
      damage: core?.standing === 'damaged' ? this.recovered?.damage : undefined,
      peers: core?.peers ?? [],
      snapshotZxid: this.#source.snapshots.newest,
      logBytes: this.#source.logStore.sizeBytes,
      lookingBecause: core === undefined ? 'starting' : this.#source.isAlive() ? core.lookingBecause : 'stopping',
    });
  }

  #announcement(): Announcement {
    const core = this.#source.core();
    const status = core?.status ?? { role: 'looking' as const, serving: false, epoch: 0, leader: undefined };
    const serving = this.#source.isAlive() && status.serving;
    return {
      role: status.role,
      serving,
      caughtUp: serving && compareZxid(this.#source.applier.applied, this.servesFrom) >= 0,
      epoch: status.epoch,
      leader: this.#source.isAlive() ? status.leader : undefined,
      standing: core?.standing ?? 'fresh',
      writesRefused: this.#source.isDiskFull() ? 'the disk is full, or the data directory is lost' : undefined,
      snapshotsRefused: this.#source.snapshots.isOutOfSpace ? 'the disk is full' : undefined,
      withdrawn: core?.withdrawn,
      leadsWithoutDisk: core?.leadsWithoutDisk,
      waitsForDisk: core?.waitsForDisk,
      members: membersStatusOf(
        core === undefined ? this.recovered?.memberLists?.at(-1) : core.memberList,
        core?.committed ?? this.recovered?.committedZxid ?? ZXID_ZERO,
      ),
      appliedMembers: this.#source.applier.memberList,
    };
  }

  /** Calls the listeners if anything that they are notified of has changed. */
  announce(): void {
    if (this.#listeners.size === 0) return;
    const announcement = this.#announcement();
    if (this.#announced !== undefined && isSameAnnouncement(announcement, this.#announced)) return;
    this.#announced = announcement;
    const status = this.current;
    for (const listener of this.#listeners) listener(status);
  }
}
