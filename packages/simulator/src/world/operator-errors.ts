import { hasForgotten, ZXID_ZERO, type HardState, type Remembered, joinOperations, type Block } from '@zkl/consensus';
import { MemoryDisk, FileLogStore } from '@zkl/log-store';
import { Random, UNITS_PER_MS, type Machine } from '@zkl/testing/virtual-time';
import { encodeCommand, HISTORY_ID_BYTES, type Command } from '@zkl/wire';
import type { CommittedLog } from '../shared/committed-log.ts';
import type { WorldClient } from './client.ts';
import type { WorldFaults } from './faults.ts';
import type { WorldMembers } from './members/world-members.ts';
import type { WorldNetwork } from './network.ts';
import type { WorldServer } from './server.ts';
import type { OperatorError, WorldSettings } from './settings.ts';
import { idsUpTo, type Misconfiguration } from './common-server-options.ts';
import type { WorldReleases } from './upgrades.ts';

export interface OperatorErrorContext {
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

const POLL_MS = 20;
/** How long a server with an older copy of its data gets to recover before other faults resume. */
const REPAIR_MS_MAX = 10_000;
/** How long a diverged state may go unrepaired. Detection takes one write and two comparisons. */
const DIVERGED_MS_MAX = 20_000;
/** The range of times for which a server runs misconfigured, before the operator corrects it. */
const NOTICED_AFTER_MS = [200, 1_500] as const;

/**
 * Injects operator errors into the data directory or the options of one server. That happens only
 * while all servers are healthy, and no other fault is injected meanwhile: an old copy of a data
 * directory can be detected only if a peer that knows the later state is reachable.
 *
 * - A server with another cluster's data directory, a different member list or different limits
 *   must not serve. A member list in the log replaces the configured one, and a cluster that has
 *   stored nothing yet accepts any directory.
 * - A server on an older copy of its data directory counts towards a quorum only after a leader has
 *   repaired it.
 * - A server whose state has diverged must move its data aside and resync.
 */
export class OperatorErrors {
  readonly #context: OperatorErrorContext;
  /** A separate random stream, so that seeds without operator errors are not affected. */
  readonly #random: Random;
  readonly #copies = new Map<WorldServer, Copy>();
  /** The servers whose state has already diverged once in this simulation. */
  readonly #diverged = new Set<WorldServer>();
  #otherDirectory: MemoryDisk | undefined;
  #isAlone = false;
  #isOver = false;

  constructor(context: OperatorErrorContext) {
    this.#context = context;
    this.#random = new Random(context.settings.seed, 24);
  }

  /** Creates the foreign data directory. This must happen before virtual time starts. */
  async prepare(): Promise<void> {
    if (this.#context.settings.operatorErrors.includes('otherDirectory'))
      this.#otherDirectory = await makeOtherDirectory(this.#random);
  }

  start(): void {
    const { operatorErrors, operatorErrorEvery } = this.#context.settings;
    if (operatorErrors.length > 0 && operatorErrorEvery > 0) this.#nextLater();
  }

  /**
   * Whether a server runs standalone with its own data. A new client could not tell it from the
   * real cluster, so none starts meanwhile.
   */
  get isAlone(): boolean {
    return this.#isAlone;
  }

  /** Corrects all operator errors, and injects no more. */
  end(): void {
    this.#isOver = true;
    this.#isAlone = false;
    for (const server of this.#context.servers) this.#correct(server);
  }

  #nextLater(): void {
    const { machine, settings } = this.#context;
    machine.after(1 + this.#random.below(2 * settings.operatorErrorEvery), () => {
      if (this.#isOver) return;
      for (const server of this.#context.servers) server.checkHealth();
      const operatorError = this.#random.pick(settings.operatorErrors);
      if (this.#isStable() && this.#inject(operatorError, this.#random.pick(this.#present)))
        this.#context.count(operatorError);
      else this.#nextLater();
    });
  }

  get #present(): WorldServer[] {
    return this.#context.servers.filter(({ isAbsent }) => !isAbsent);
  }

  /** Whether all servers are healthy and connected. */
  #isStable(): boolean {
    const { network, members } = this.#context;
    const servers = this.#present;
    // A copy from the time when a server was the only voter is a quorum, and cannot be detected.
    if (members !== undefined && (!members.operator.isStable || members.lists.committed.voters[0]!.length < 3))
      return false;
    return servers.length >= 3 && !network.isCut && servers.every((server) => server.isHealthy);
  }

  #inject(operatorError: OperatorError, victim: WorldServer): boolean {
    switch (operatorError) {
      case 'oldCopy':
        return this.#putCopyBack(victim);
      case 'otherDirectory':
        // Servers that have stored nothing have no data to compare, and none to lose.
        if (this.#present.some(({ status }) => status?.applied.epoch === 0)) return false;
        victim.losePower();
        victim.damagedInRun = victim.runNumber;
        victim.disk.replace(this.#otherDirectory!);
        return this.#runWith(victim, { what: operatorError, isEmptied: true });
      case 'alone':
        if (!this.#isKnownToClients()) return false;
        victim.losePower();
        victim.damagedInRun = victim.runNumber;
        victim.disk.wipe();
        this.#isAlone = true;
        if (this.#context.settings.othersPauseIfAlone) for (const server of this.#present) server.pause();
        return this.#runWith(victim, {
          what: operatorError,
          members: [victim.id],
          isEmptied: true,
          servesOthers: true,
        });
      case 'otherList':
        return this.#restartWith(victim, { what: operatorError, members: idsUpTo(this.#context.servers.length + 2) });
      case 'listOfOne':
        return this.#restartWith(victim, { what: operatorError, members: [victim.id] });
      case 'divergedState':
        return this.#diverge(victim);
      case 'otherLimits':
        // From feature level 1 on, the limits are replicated, so these options have no effect.
        if (this.#context.releases.isPrepared) return false;
        return this.#restartWith(victim, { what: operatorError, valueBytesMax: this.#random.pick([1_024, 2_097_152]) });
    }
  }

  /** Whether all clients know the cluster UUID, and none is pinned to one server. */
  #isKnownToClients(): boolean {
    const { settings, clients, committed } = this.#context;
    return settings.pinnedShare === 0 && committed.hasClusterUuid && clients.every(({ hasWritten }) => hasWritten);
  }

  /** Makes one server's state diverge, or two of five or more, so that a majority still agrees. */
  #diverge(victim: WorldServer): boolean {
    const { faults, members } = this.#context;
    const servers = this.#present;
    const voters = members?.lists.committed.voters[0]!.length ?? servers.length;
    const diverging = [victim, ...servers.filter((server) => server !== victim)].slice(0, voters < 5 ? 1 : 2);
    // A server that diverges again soon after a resync is not repaired automatically.
    if (diverging.some((server) => this.#diverged.has(server))) return false;
    // A state copied from a snapshot cannot outvote another until a leader has confirmed it.
    if (!servers.every(({ run }) => run?.witness?.isWitness === true)) return false;
    faults.isHeld = true;
    for (const server of diverging) {
      this.#diverged.add(server);
      server.diverge();
    }
    let pollsLeft = DIVERGED_MS_MAX / POLL_MS;
    this.#watch(DIVERGED_MS_MAX, () => {
      for (const server of diverging) server.checkHealth();
      if (!diverging.some((server) => server.isDiverging || server.differs || server.damagedInRun !== undefined))
        return true;
      if (--pollsLeft === 1) {
        const description = `server ${victim.id} goes on with a state of its own`;
        this.#context.violate('diverged-states-are-repaired', description);
      }
      return false;
    });
    return true;
  }

  /** Checks that only one server resyncs at a time, because it needs all others to recover. */
  onResync(server: WorldServer): void {
    const other = this.#present.find((one) => one !== server && one.damagedInRun !== undefined);
    if (other === undefined || !this.#context.faults.isHeld) return;
    this.#context.violate('one-resync-at-a-time', `server ${server.id} does while server ${other.id} is brought up`);
  }

  /** The first call copies the server's data directory, and the next one restores that copy. */
  #putCopyBack(victim: WorldServer): boolean {
    const copy = this.#copies.get(victim);
    const ids = { serverId: victim.storedId, initialId: victim.placement?.initialId };
    if (copy === undefined || copy.serverId !== ids.serverId || copy.initialId !== ids.initialId) {
      victim.log('its folder is copied');
      this.#copies.set(victim, { disk: victim.disk.device.fork(), hardState: victim.durable.hardState, ...ids });
      return false;
    }
    // Followers know only their leader's epoch reliably, so they may miss a copy from that epoch.
    if (victim.isLeading && copy.hardState.acceptedEpoch === victim.durable.hardState.acceptedEpoch) return false;
    const known = this.#remembered(victim);
    if (known === undefined || this.#context.members?.operator.machines.canLose(victim) === false) return false;
    const { repairs } = victim;
    this.#copies.delete(victim);
    this.#context.faults.isHeld = true;
    victim.losePower();
    victim.log('gets an older copy of its folder');
    victim.damagedInRun = victim.runNumber;
    victim.disk.replace(copy.disk);
    victim.start();
    this.#watch(REPAIR_MS_MAX, () => {
      victim.checkHealth();
      if (victim.damagedInRun !== undefined) return false;
      this.#checkRepaired(victim, known, repairs);
      return true;
    });
    return true;
  }

  /** The least that peers know about this server: the leader's epoch, and its last ack. */
  #remembered(victim: WorldServer): Remembered | undefined {
    const leader = this.#context.servers.find(({ isLeading }) => isLeading)?.status;
    if (leader === undefined) return undefined;
    const durable = leader.peers.find(({ id }) => id === victim.storedId)?.durable ?? ZXID_ZERO;
    return { epoch: leader.epoch, durable };
  }

  #checkRepaired(victim: WorldServer, known: Remembered, repairs: number): void {
    const { found } = victim;
    if (found === undefined || victim.repairs > repairs) return;
    const { lastZxid, hardState } = found;
    if (!hasForgotten({ lastZxid, acceptedEpoch: hardState.acceptedEpoch }, known)) return;
    this.#context.violate('who-forgot-is-repaired', `server ${victim.id} counts again with what it has forgotten`);
  }

  #restartWith(victim: WorldServer, operatorError: Misconfiguration): boolean {
    victim.losePower();
    return this.#runWith(victim, operatorError);
  }

  #runWith(victim: WorldServer, operatorError: Misconfiguration): boolean {
    victim.log(`starts with an operator error: ${operatorError.what}`);
    victim.operatorError = operatorError;
    this.#context.faults.isHeld = true;
    victim.start();
    const forMs = this.#context.settings.othersPauseIfAlone ? Infinity : this.#random.between(...NOTICED_AFTER_MS);
    this.#watch(forMs, () => {
      const { status } = victim;
      if (status?.serving !== true || victim.operatorError !== operatorError || operatorError.servesOthers === true)
        return false;
      // A member list in the log replaces the option, so a wrong one has no effect.
      if (operatorError.members !== undefined && status.appliedMembers !== undefined) return false;
      // A server without data adopts the limits of a cluster that has been prepared meanwhile.
      const { valueBytesMax } = operatorError;
      if (valueBytesMax !== undefined && victim.run?.state?.rules.limits.valueBytesMax !== valueBytesMax) return false;
      this.#context.violate(
        'operator-errors-are-detected',
        `server ${victim.id} serves with an operator error: ${operatorError.what}`,
      );
      return true;
    });
    return true;
  }

  /** Polls until `isOver` returns true or the time is up, and then lets other faults resume. */
  #watch(forMs: number, isOver: () => boolean): void {
    const { machine, faults, servers } = this.#context;
    const until = machine.queue.now + forMs * UNITS_PER_MS;
    const look = (): void => {
      if (this.#isOver) return;
      if (!isOver() && machine.queue.now < until) return machine.after(POLL_MS * UNITS_PER_MS, look);
      for (const server of servers) this.#correct(server);
      faults.isHeld = this.#isAlone = false;
      this.#nextLater();
    };
    machine.after(POLL_MS * UNITS_PER_MS, look);
  }

  /** Restarts a misconfigured server with the right options, as its operator would. */
  #correct(server: WorldServer): void {
    const { operatorError } = server;
    if (operatorError === undefined) return;
    server.kill();
    server.operatorError = undefined;
    server.log('is corrected');
    if (operatorError.isEmptied === true) server.disk.wipe();
    server.start();
  }
}

const WALL_MS = 1_650_000_000_000;

/**
 * Creates a data directory of another cluster: without a cluster UUID as in release 0.1, or with
 * one.
 */
async function makeOtherDirectory(random: Random): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const store = new FileLogStore({ folder: 'data', disk: disk.attach(), random: () => random.below(0x1_0000_0000) });
  await store.open();
  const hasClusterUuid = random.chance(0.5);
  const epoch = random.pick([1, 2, 9]);
  const commands: Command[] = Array.from({ length: random.between(2, 60) }, (_, index) => ({
    kind: 'create',
    path: `/other${index}`,
    data: new Uint8Array(8),
    mode: 'persistent',
  }));
  if (hasClusterUuid) commands.unshift({ kind: 'nameHistory', id: new Uint8Array(HISTORY_ID_BYTES).fill(7) });
  await store.write({ blocks: blocksOf(epoch, commands), hardState: { acceptedEpoch: epoch, currentEpoch: epoch } });
  await store.close();
  return disk;
}

function blocksOf(epoch: number, commands: readonly Command[]): Block[] {
  return commands.map((command, index) => {
    const bytes = encodeCommand(command);
    const prev = index === 0 ? ZXID_ZERO : { epoch, counter: index };
    return {
      epoch,
      leader: 1,
      firstCounter: index + 1,
      count: 1,
      prevEpoch: prev.epoch,
      prevCounter: prev.counter,
      committedEpoch: prev.epoch,
      committedCounter: prev.counter,
      timeMs: WALL_MS + index,
      payload: joinOperations([bytes], bytes.byteLength),
      record: undefined,
    };
  });
}
