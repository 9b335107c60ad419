import type { DiskHealth } from './disk-health.ts';
import type { Ticks } from './tick-timeouts.ts';

/** A step of an attempt takes up to three syncs. Twice that allows for disks that vary. */
const SYNCS_PER_STEP_MAX = 6;
/** Limits, in synchronization timeouts: of a wait derived from the own disk, and of any wait. */
const EXPECTED_TIMEOUTS_MAX = 4;
const TIMEOUTS_MAX = 32;

/**
 * The timeouts of an attempt to lead or follow. They start short, so that a candidate with a hung
 * disk is replaced quickly, and double until an attempt succeeds, so that disks that can commit a
 * write can also establish an epoch.
 */
export class AttemptTimeouts {
  readonly #ticks: Ticks;
  readonly #disk: Pick<DiskHealth, 'syncTicks'>;
  #backoffTicks: number;

  constructor(ticks: Ticks, disk: Pick<DiskHealth, 'syncTicks'>) {
    this.#ticks = ticks;
    this.#disk = disk;
    this.#backoffTicks = ticks.election;
  }

  /** The wait until an epoch is known. It stays short, because a retry loses no promise yet. */
  get contactTicks(): number {
    return Math.min(this.promiseTicks, this.#contactTicksMax);
  }

  /** A leader's wait for its own promise. If the disk is only slow, that write measures it. */
  get ownPromiseTicks(): number {
    return Math.min(this.promiseTicks, Math.max(this.#ticks.election, SYNCS_PER_STEP_MAX * this.#disk.syncTicks));
  }

  /** A leader's wait for a quorum to store its promises. */
  get promiseTicks(): number {
    const expected = Math.min(SYNCS_PER_STEP_MAX * this.#disk.syncTicks, EXPECTED_TIMEOUTS_MAX * this.#ticks.sync);
    return Math.max(this.#backoffTicks, Math.ceil(expected));
  }

  /** The wait for progress during synchronization. */
  get syncTicks(): number {
    return Math.max(this.promiseTicks, this.#ticks.sync);
  }

  get longestTicks(): number {
    return TIMEOUTS_MAX * this.#contactTicksMax;
  }

  get #contactTicksMax(): number {
    return Math.max(this.#ticks.election, this.#ticks.sync);
  }

  onContactTimeout(): void {
    this.#backoffTicks = Math.max(this.#backoffTicks, Math.min(2 * this.#backoffTicks, this.#contactTicksMax));
  }

  /** Called after a wait that slow disks may have caused to time out. */
  onDiskTimeout(): void {
    this.#backoffTicks = Math.min(2 * this.promiseTicks, this.longestTicks);
  }

  onServing(): void {
    this.#backoffTicks = this.#ticks.election;
  }
}
