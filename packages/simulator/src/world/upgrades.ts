import { Random, type Machine } from '@zkl/testing/virtual-time';
import { LEVEL_MAX } from '@zkl/wire';
import { firstReleaseFor, PRESENT_RELEASE, PREVIOUS_RELEASE } from './simulated-releases.ts';
import type { WorldFaults } from './faults.ts';
import type { WorldServer } from './server.ts';
import type { WorldSettings } from './settings.ts';

export interface WorldReleasesContext {
  readonly settings: WorldSettings;
  readonly machine: Machine;
  readonly servers: readonly WorldServer[];
  readonly faults: WorldFaults;
}

/** How often a downgrade is tried although a data directory is prepared for a later level. */
const TRIES_ANYWAY = 0.1;
const DELAY_WORTH_WAITING_MS = 5_000;

/**
 * Simulates upgrades and downgrades. An operator installs another release on one server after the
 * other, in any order. It runs from the next restart, whether the operator or a fault causes that.
 * Once a data directory is prepared for a feature level,
 * releases without that level can no longer open it.
 */
export class WorldReleases {
  readonly #context: WorldReleasesContext;
  /** A separate random stream, so that seeds without upgrades are not affected. */
  readonly #random: Random;
  /** The earliest release that can open all data directories. */
  #earliest = 0;
  #isFinishing = false;
  #isOver = false;

  constructor(context: WorldReleasesContext) {
    this.#context = context;
    this.#random = new Random(context.settings.seed, 26);
  }

  /** Whether any server has prepared its data directory for a higher feature level. */
  get isPrepared(): boolean {
    return this.#earliest > 0;
  }

  start(): void {
    if (this.#context.settings.upgrades) this.#nextLater();
  }

  /**
   * Stops changing releases, and upgrades the servers that the others would refuse. In some runs it
   * finishes the upgrade instead, and the cluster must then raise its feature level by itself.
   */
  end(): void {
    this.#isOver = true;
    this.#isFinishing = this.#context.settings.upgrades && this.#random.chance(0.3);
    this.#upgradeStragglers();
  }

  /** The feature level that the cluster must reach after the faults have ended. */
  get levelToReach(): number {
    const { levels, upgrades, upgradeDelayMs, zookeeper } = this.#context.settings;
    if (!levels || upgradeDelayMs >= DELAY_WORTH_WAITING_MS) return 0;
    return this.#isFinishing || (zookeeper !== undefined && !upgrades) ? LEVEL_MAX : 0;
  }

  onPrepared(format: number): void {
    this.#earliest = Math.max(this.#earliest, firstReleaseFor(format));
    if (this.#isOver) this.#upgradeStragglers();
  }

  #nextLater(): void {
    const { machine, settings, servers, faults } = this.#context;
    machine.after(1 + this.#random.below(2 * settings.releaseEvery), () => {
      if (this.#isOver) return;
      // Install nothing during an operator error, so that its effects are checked in isolation.
      if (!faults.isHeld) this.#install(this.#random.pick(servers));
      this.#nextLater();
    });
  }

  #install(server: WorldServer): void {
    const { machine, settings } = this.#context;
    const release = server.installed + (this.#random.chance(0.6) ? 1 : -1);
    if (release < PREVIOUS_RELEASE || release > PRESENT_RELEASE) return;
    if (release < this.#earliest && !this.#random.chance(TRIES_ANYWAY)) return;
    server.installed = release;
    if (this.#random.chance(0.3)) return;
    if (this.#random.chance(0.7)) server.stop();
    else server.kill();
    machine.after(1 + this.#random.below(settings.faultLasts), () => server.start());
  }

  /** Upgrades servers whose release is refused by peers that are prepared for a feature level. */
  #upgradeStragglers(): void {
    const earliest = this.#isFinishing ? PRESENT_RELEASE : this.#earliest;
    for (const server of this.#context.servers) {
      server.installed = Math.max(server.installed, earliest);
      if (server.release >= earliest || !server.isRunning) continue;
      server.kill();
      server.start();
    }
  }
}
