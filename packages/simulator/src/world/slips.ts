import type { MemoryDisk } from '@zkl/log-store';
import { hasForgotten, ZXID_ZERO, type HardState, type Remembered } from '@zkl/consensus';
import { UNITS_PER_MS } from '../shared/event-queue.js';
import { Random } from '../shared/random.js';
import type { CommittedLog } from '../shared/committed-log.js';
import type { Machine } from './virtual-process.js';
import { makeOtherFolder } from './other-folder.js';
import type { WorldClient } from './client.js';
import type { WorldFaults } from './faults.js';
import type { WorldMembers } from './members/world-members.js';
import type { WorldNetwork } from './network.js';
import type { ServerSlip } from './shared-options.js';
import { FIRST_RELEASE } from './releases.js';
import type { WorldReleases } from './upgrades.js';
import type { WorldServer } from './server.js';
import type { Slip, WorldSettings } from './settings.js';

export interface WorldSlipSurroundings {
  readonly settings: WorldSettings;
  readonly machine: Machine;
  readonly network: WorldNetwork;
  readonly servers: readonly WorldServer[];
  readonly clients: readonly WorldClient[];
  readonly committed: CommittedLog;
  readonly faults: WorldFaults;
  readonly releases: WorldReleases;
  readonly members: WorldMembers | undefined;
  count(what: string): void;
  violate(property: string, message: string): void;
}

interface Copy {
  readonly disk: MemoryDisk;
  readonly hardState: HardState;
  readonly serverId: number | undefined;
  readonly initialId: number | undefined;
}

const LOOK_EVERY_MS = 20;
/** How long a server that came back with an older copy has to count again, before other faults go on. */
const REPAIR_MS_MAX = 10_000;
/** How long a state that parted may stand beside right ones: it takes a write to part, and two comparisons. */
const PARTED_MS_MAX = 20_000;
/** How long a server runs with what is wrong, before somebody corrects it. */
const NOTICED_AFTER_MS = [200, 1_500] as const;

/**
 * What operators do wrong with the folder and the options of one server. A slip strikes while all servers are
 * well, and no other fault strikes before it is over: an older copy of a folder is found by what the others
 * remember, so one that remembers must run and be reached.
 */
export class WorldSlips {
  readonly #around: WorldSlipSurroundings;
  /** Its own: seeds without slips stay what they are. */
  readonly #random: Random;
  readonly #copies = new Map<WorldServer, Copy>();
  /** Whose state has parted once. */
  readonly #mended = new Set<WorldServer>();
  #otherFolder: MemoryDisk | undefined;
  #isAlone = false;
  #isOver = false;

  constructor(around: WorldSlipSurroundings) {
    this.#around = around;
    this.#random = new Random(around.settings.seed, 24);
  }

  /** Before virtual time begins. */
  async prepare(): Promise<void> {
    if (this.#around.settings.slips.includes('otherFolder')) this.#otherFolder = await makeOtherFolder(this.#random);
  }

  start(): void {
    const { slips, slipEvery } = this.#around.settings;
    if (slips.length > 0 && slipEvery > 0) this.#nextLater();
  }

  /** A server serves other data than the cluster: a client that knows neither could not tell which are right. */
  get isAlone(): boolean {
    return this.#isAlone;
  }

  /** Somebody has corrected everything. */
  end(): void {
    this.#isOver = true;
    this.#isAlone = false;
    for (const server of this.#around.servers) this.#correct(server);
  }

  #nextLater(): void {
    const { machine, settings } = this.#around;
    machine.after(1 + this.#random.below(2 * settings.slipEvery), () => {
      if (this.#isOver) return;
      for (const server of this.#around.servers) server.checkHealth();
      const slip = this.#random.pick(settings.slips);
      if (this.#isCalm() && this.#strike(slip, this.#random.pick(this.#present))) this.#around.count(slip);
      else this.#nextLater();
    });
  }

  get #present(): WorldServer[] {
    return this.#around.servers.filter(({ isAbsent }) => !isAbsent);
  }

  /** All servers serve and count, and nothing between them is cut. Release 0.1 notices no slip, but for bugs that make all others like it. */
  #isCalm(): boolean {
    const { network, settings, members } = this.#around;
    const servers = this.#present;
    // A copy from the time when a server was the only voter is a quorum, and cannot be detected.
    if (members !== undefined && (!members.operator.isCalm || members.lists.committed.voters[0]!.length < 3))
      return false;
    if (servers.length < 3 || network.isCut || !servers.every((server) => server.isWell)) return false;
    return (
      !settings.upgrades || servers.every(({ release, installed }) => Math.min(release, installed) > FIRST_RELEASE)
    );
  }

  #strike(slip: Slip, victim: WorldServer): boolean {
    switch (slip) {
      case 'oldCopy':
        return this.#putCopyBack(victim);
      case 'otherFolder':
        victim.losePower();
        victim.harmedInRun = victim.runNumber;
        victim.disk.replace(this.#otherFolder!);
        return this.#runWith(victim, { what: slip, isEmptied: true });
      case 'alone':
        if (!this.#isKnownToClients()) return false;
        victim.losePower();
        victim.harmedInRun = victim.runNumber;
        victim.disk.wipe();
        this.#isAlone = true;
        return this.#runWith(victim, { what: slip, members: 0, isEmptied: true, servesOthers: true });
      case 'otherList':
        return this.#restartWith(victim, { what: slip, members: this.#around.servers.length + 2 });
      case 'noList':
        return this.#restartWith(victim, { what: slip, members: 0 });
      case 'partedState':
        return this.#part(victim);
      case 'otherLimits':
        // From level 1 on these options decide nothing any more.
        if (this.#around.releases.isPrepared) return false;
        return this.#restartWith(victim, { what: slip, valueBytesMax: this.#random.pick([1_024, 2_097_152]) });
    }
  }

  /** The history has an id, all clients have heard it, and none of them knows that one address alone. */
  #isKnownToClients(): boolean {
    const { settings, clients, committed } = this.#around;
    return settings.pinnedShare === 0 && committed.isNamed && clients.every(({ hasWritten }) => hasWritten);
  }

  /** Of five servers or more, two part at a time: more than half still agree. */
  #part(victim: WorldServer): boolean {
    const { faults, members } = this.#around;
    const servers = this.#present;
    const voters = members?.lists.committed.voters[0]!.length ?? servers.length;
    const parting = [victim, ...servers.filter((server) => server !== victim)].slice(0, voters < 5 ? 1 : 2);
    // One that differs again soon after is left to people.
    if (parting.some((server) => this.#mended.has(server))) return false;
    // A copy that no leader has confirmed yet cannot outvote anybody.
    if (!servers.every(({ run }) => run?.witness?.isWitness === true)) return false;
    faults.isHeld = true;
    for (const server of parting) {
      this.#mended.add(server);
      server.part();
    }
    let looksLeft = PARTED_MS_MAX / LOOK_EVERY_MS;
    this.#watch(PARTED_MS_MAX, () => {
      for (const server of parting) server.checkHealth();
      if (!parting.some((server) => server.isParting || server.differs || server.harmedInRun !== undefined))
        return true;
      if (--looksLeft === 1) {
        const words = `server ${victim.id} goes on with a state of its own`;
        this.#around.violate('parted-states-are-mended', words);
      }
      return false;
    });
    return true;
  }

  /** Nothing else strikes meanwhile: all others must be there for the one that is brought up. */
  onResync(server: WorldServer): void {
    const other = this.#present.find((one) => one !== server && one.harmedInRun !== undefined);
    if (other === undefined || !this.#around.faults.isHeld) return;
    this.#around.violate(
      'one-begins-anew-at-a-time',
      `server ${server.id} does while server ${other.id} is brought up`,
    );
  }

  /** A copy is made the first time, and put back the next time. */
  #putCopyBack(victim: WorldServer): boolean {
    const copy = this.#copies.get(victim);
    const ids = { serverId: victim.storedId, initialId: victim.placement?.initialId };
    if (copy === undefined || copy.serverId !== ids.serverId || copy.initialId !== ids.initialId) {
      victim.tell('its folder is copied');
      this.#copies.set(victim, { disk: victim.disk.device.fork(), hardState: victim.durable.hardState, ...ids });
      return false;
    }
    // Of a leader the others know the promise at once, and how far its log is durable a moment later.
    if (victim.isLeading && copy.hardState.acceptedEpoch === victim.durable.hardState.acceptedEpoch) return false;
    const known = this.#remembered(victim);
    if (known === undefined || this.#around.members?.operator.machines.canLose(victim) === false) return false;
    const { repairs } = victim;
    this.#copies.delete(victim);
    this.#around.faults.isHeld = true;
    victim.losePower();
    victim.tell('gets an older copy of its folder');
    victim.harmedInRun = victim.runNumber;
    victim.disk.replace(copy.disk);
    victim.start();
    this.#watch(REPAIR_MS_MAX, () => {
      victim.checkHealth();
      if (victim.harmedInRun !== undefined) return false;
      this.#checkRepaired(victim, known, repairs);
      return true;
    });
    return true;
  }

  /** What the others know of it, at the least: a leader has the acks of the others, and they have its promise. */
  #remembered(victim: WorldServer): Remembered | undefined {
    const leader = this.#around.servers.find(({ isLeading }) => isLeading)?.status;
    if (leader === undefined) return undefined;
    const durable = leader.peers.find(({ id }) => id === victim.storedId)?.durable ?? ZXID_ZERO;
    return { epoch: leader.epoch, durable };
  }

  #checkRepaired(victim: WorldServer, known: Remembered, repairs: number): void {
    const { found } = victim;
    if (found === undefined || victim.repairs > repairs) return;
    const { lastZxid, hardState } = found;
    if (!hasForgotten({ lastZxid, acceptedEpoch: hardState.acceptedEpoch }, known)) return;
    this.#around.violate('who-forgot-is-repaired', `server ${victim.id} counts again with what it has forgotten`);
  }

  #restartWith(victim: WorldServer, slip: ServerSlip): boolean {
    victim.losePower();
    return this.#runWith(victim, slip);
  }

  #runWith(victim: WorldServer, slip: ServerSlip): boolean {
    victim.tell(`starts with a slip: ${slip.what}`);
    victim.slip = slip;
    this.#around.faults.isHeld = true;
    victim.start();
    this.#watch(this.#random.between(...NOTICED_AFTER_MS), () => {
      const { status } = victim;
      if (status?.serving !== true || victim.slip !== slip || slip.servesOthers === true) return false;
      this.#around.violate('slips-are-noticed', `server ${victim.id} serves with a slip: ${slip.what}`);
      return true;
    });
    return true;
  }

  /** Looks now and again until it is over, or for so long; then other faults go on. */
  #watch(forMs: number, isOver: () => boolean): void {
    const { machine, faults, servers } = this.#around;
    const until = machine.queue.now + forMs * UNITS_PER_MS;
    const look = (): void => {
      if (this.#isOver) return;
      if (!isOver() && machine.queue.now < until) return machine.after(LOOK_EVERY_MS * UNITS_PER_MS, look);
      for (const server of servers) this.#correct(server);
      faults.isHeld = this.#isAlone = false;
      this.#nextLater();
    };
    machine.after(LOOK_EVERY_MS * UNITS_PER_MS, look);
  }

  /** Somebody reads what the server says, and corrects it. */
  #correct(server: WorldServer): void {
    const { slip } = server;
    if (slip === undefined) return;
    server.kill();
    server.slip = undefined;
    server.tell('is corrected');
    if (slip.isEmptied === true) server.disk.wipe();
    server.start();
  }
}
