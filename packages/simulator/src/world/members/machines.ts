import { UNITS_PER_MS } from '@zkl/testing/virtual-time';
import type { WorldServer } from '../server.ts';
import { addressOf } from '../common-server-options.ts';
import type { Placement } from '../member-options.ts';
import type { MemberContext } from './context.ts';

/** A leader appends a new voter set at most one election timeout after its trial block. */
const TRIAL_ELECTIONS = 2;

/**
 * Starts servers on machines and takes them away, as far as the documented rules allow: a quorum
 * must remain, a client must know a remaining server, and no two servers may get the same id.
 */
export class Machines {
  /** The machines whose servers are meant to be members. */
  readonly wanted = new Set<WorldServer>();
  readonly #context: MemberContext;
  /** For how much virtual time a leader may still append a voter set that is in no log yet. */
  #trialUnits = 0;

  constructor(context: MemberContext) {
    this.#context = context;
    for (const server of context.servers) {
      server.isAbsent = server.id > context.settings.servers;
      server.placement = this.#configured(server);
      if (server.isAbsent) server.damagedInRun = 0;
      else this.wanted.add(server);
    }
  }

  get present(): WorldServer[] {
    return this.#context.servers.filter(({ isAbsent }) => !isAbsent);
  }

  /** The machines without a server whose address would not give a new server the id of another. */
  get free(): WorldServer[] {
    const { servers, lists } = this.#context;
    const listed = lists.possible.flatMap(({ members }) => members);
    return servers.filter((server) => {
      const ids = listed.filter(({ address }) => address === addressOf(server.id)).map(({ id }) => id);
      return server.isAbsent && !servers.some((other) => other !== server && ids.includes(other.claimedId ?? 0));
    });
  }

  onTrial(): void {
    this.#trialUnits = TRIAL_ELECTIONS * this.#context.settings.electionTimeoutMs * UNITS_PER_MS;
  }

  onListStored(): void {
    this.#trialUnits = 0;
    for (const server of this.#context.servers) server.placement = { ...server.placement!, isExisting: true };
  }

  /**
   * Counts down the time in which a leader may still append a voter set, unless a server is paused.
   */
  passTime(units: number): void {
    if (!this.present.some(({ isPaused }) => isPaused)) this.#trialUnits -= units;
  }

  /** Whether the cluster survives the permanent loss of this server's data. */
  canLose(victim: WorldServer): boolean {
    return this.#trialUnits <= 0 && this.#context.lists.hasQuorumWithout(victim);
  }

  /** Whether the server may disappear from its address permanently. */
  canTakeAway(victim: WorldServer): boolean {
    const { clients, lists } = this.#context;
    const staying = this.present.filter((server) => server !== victim && lists.entryOf(server) !== undefined);
    const addresses = staying.map(({ id }) => addressOf(id));
    return this.canLose(victim) && clients.every((client) => client.knowsAnyOf(addresses));
  }

  /** Starts a server with the data that the machine has, if any. */
  add(server: WorldServer, isObserver: boolean): void {
    this.#context.count(server.storedId === undefined ? 'started empty' : 'returned with data');
    this.wanted.add(server);
    server.isAbsent = false;
    server.placement = { ...server.placement!, isObserver };
    server.start();
  }

  takeAway(server: WorldServer): void {
    server.log('is taken away');
    this.wanted.delete(server);
    server.losePower();
    server.isAbsent = true;
    if (this.#context.random.chance(0.5)) this.loseDisk(server);
  }

  /** Moves a server with its data from the machine `from` to the address of the machine `to`. */
  move(from: WorldServer, to: WorldServer): void {
    from.log(`moves to machine ${to.id}`);
    from.losePower();
    to.loseDisk();
    to.disk.replace(from.disk.device);
    to.storedId = from.storedId;
    to.placement = { ...from.placement!, join: from.placement!.join && this.#addressesFor(to) };
    to.isAbsent = false;
    from.isAbsent = true;
    from.loseDisk();
    from.placement = this.#joining(from);
    this.wanted.delete(from);
    this.wanted.add(to);
    to.start();
  }

  /** The next server on this machine starts empty: with its old options, or with only `join`. */
  loseDisk(server: WorldServer): void {
    const { random, mayChange, isScaled } = this.#context;
    const placement = server.placement!;
    server.loseDisk();
    const hasMoved = placement.initialId !== undefined && placement.initialId !== server.id;
    const joins = hasMoved || (!isScaled && mayChange() && random.chance(0.5));
    const next = joins ? this.#joining(server) : placement;
    server.placement = { ...next, isObserver: placement.isObserver, isExisting: true };
  }

  /** Deletes a stopped machine. The next server at its address starts empty, with only `join`. */
  delete(server: WorldServer): void {
    this.wanted.delete(server);
    server.loseDisk();
    server.placement = this.#joining(server);
  }

  /** Gives the option `join` to an initial member whose `members` lead to no server. */
  redirect(server: WorldServer): void {
    server.placement = { ...server.placement!, join: this.#addressesFor(server) };
  }

  #configured(server: WorldServer): Placement {
    const { settings, members, isScaled } = this.#context;
    const initialId = server.id <= settings.servers ? server.id : undefined;
    if (initialId === undefined && !isScaled) return this.#joining(server);
    return { initialId, isObserver: false, isExisting: members.isRestored, join: undefined };
  }

  #joining(server: WorldServer): Placement {
    return { initialId: undefined, isObserver: false, isExisting: true, join: this.#addressesFor(server) };
  }

  /** Addresses for the option `join`. Most of them have no server, or a removed one. */
  #addressesFor(server: WorldServer): string[] {
    const { servers, random } = this.#context;
    return random.shuffled(servers.filter((other) => other !== server)).map(({ id }) => addressOf(id));
  }
}
