import { nextVoters, type Member, type MemberList } from '@zkl/consensus';
import { UNITS_PER_MS } from '@zkl/testing/virtual-time';
import type { WorldServer } from '../server.ts';
import { addressOf } from '../common-server-options.ts';
import { Machines } from './machines.ts';
import { describeList } from '../member-list-tracker.ts';
import { Requests } from './operator-calls.ts';
import { RollingReplacement } from './rolling-replacement.ts';
import type { MemberAction } from '../member-settings.ts';
import type { MemberContext } from './context.ts';

const POLL_UNITS = 50 * UNITS_PER_MS;

/**
 * Models an operator who decides which machines should run members, and then does only what the
 * manual asks for: start a server, remove a member, stop a removed server. Ids, addresses and votes
 * are left to the cluster.
 */
export class Operator {
  readonly machines: Machines;
  readonly #context: MemberContext;
  readonly #requests: Requests;
  readonly #rolling: RollingReplacement | undefined;
  #isEnding = false;

  constructor(context: MemberContext) {
    this.#context = context;
    this.machines = new Machines(context);
    this.#requests = new Requests(context);
    this.#rolling = context.members.rolling && new RollingReplacement(context, context.members.rolling, this.machines);
  }

  start(): void {
    this.#actLater();
    this.#pollLater();
  }

  /** Stops deciding on new membership changes, but completes those that were decided. */
  end(): void {
    this.#isEnding = true;
  }

  /** Whether exactly the wanted servers are members, with as many votes as they can have. */
  get hasConverged(): boolean {
    const { lists } = this.#context;
    const { voters, members } = lists.committed;
    const { wanted } = this.machines;
    const isListed = (server: WorldServer): boolean =>
      lists.entryOf(server)?.wantsVote === !server.placement!.isObserver;
    if (!this.#requests.isIdle || members.length !== wanted.size || ![...wanted].every(isListed)) return false;
    return this.#rolling?.isIdle !== false && voters.length === 1 && !this.#isPromotionDue;
  }

  /** Whether the members have converged, and no other server runs. */
  get isStable(): boolean {
    return this.hasConverged && this.machines.present.length === this.machines.wanted.size;
  }

  describe(): string {
    const wanted = [...this.machines.wanted].map(({ id, storedId }) => `${storedId ?? 'new'}=${addressOf(id)}`);
    return `${describeList(this.#context.lists.committed)}; wanted: ${wanted.join(', ')}`;
  }

  /** Stops the removed servers, even if some client knows no other server. */
  stopRemoved(): void {
    for (const server of this.#unwanted) this.machines.takeAway(server);
  }

  onCommitted(list: MemberList): void {
    for (const { run, storedId } of this.#context.servers) {
      if (run !== undefined && !list.members.some(({ id }) => id === storedId) && run.wasListed) run.hasLeft = true;
    }
    this.#markListed();
  }

  #markListed(): void {
    const { servers, lists } = this.#context;
    for (const { run, storedId } of servers) {
      if (run !== undefined && lists.committed.members.some(({ id }) => id === storedId)) run.wasListed = true;
    }
  }

  get #unwanted(): WorldServer[] {
    return this.machines.present.filter((server) => !this.machines.wanted.has(server));
  }

  /** Whether the leader must still give a vote to a wanted server, without being asked. */
  get #isPromotionDue(): boolean {
    const { lists } = this.#context;
    const voters = lists.committed.voters.at(-1)!;
    const running = this.machines.present.flatMap((server) => lists.entryOf(server) ?? []);
    const ready = running.filter(({ wantsVote }) => wantsVote).map(({ id }) => id);
    const silent = voters.filter((id) => !ready.includes(id));
    return nextVoters({ voters, silent, ready }).some((id) => !voters.includes(id));
  }

  #actLater(): void {
    const { random, members } = this.#context;
    this.#context.after(1 + random.below(2 * members.changeEvery), () => {
      if (this.#isEnding) return;
      const action = random.pick(members.actions);
      if (!this.#context.isHeld() && this.#act(action)) this.#context.count(`operator: ${action}`);
      this.#actLater();
    });
  }

  /** Returns false if the action is not possible at the moment. */
  #act(action: MemberAction): boolean {
    const { random, members, lists, mayChange } = this.#context;
    const { machines } = this;
    const wanted = [...machines.wanted];
    const leader = wanted.find(({ isLeading }) => isLeading);
    const victim = leader !== undefined && random.chance(0.3) ? leader : random.pick(wanted);
    const free = random.shuffled(machines.free);
    if (action === 'join') {
      for (const server of free.slice(0, random.between(1, 2)))
        machines.add(server, random.chance(members.observerRate));
      return free.length > 0;
    }
    if (action === 'loseDisk') {
      if (!machines.canLose(victim)) return false;
      machines.loseDisk(victim);
      victim.start();
      return true;
    }
    if (!mayChange()) return false;
    switch (action) {
      case 'replace':
        // Mostly replace the oldest server, so that all of them are replaced in the end.
        return this.#rolling!.begin(random.chance(0.7) ? wanted[0]! : victim);
      case 'scale':
        return this.#scale(random.between(1, this.#context.servers.length));
      case 'transfer':
        this.#requests.transfer(random.pick([undefined, ...lists.committed.voters[0]!]));
        return true;
      case 'remove':
        return this.#dismiss([victim, ...wanted.filter(() => random.chance(0.25))]);
      case 'leave':
        if (!this.#dismiss([victim])) return false;
        this.#requests.leave(victim);
        return true;
      case 'loseMachine':
        if (!machines.canTakeAway(victim) || !this.#dismiss([victim])) return false;
        machines.takeAway(victim);
        if (free[0] !== undefined) machines.add(free[0], false);
        return true;
      case 'move': {
        const addresses = lists.possible.flatMap((list) => list.members.map(({ address }) => address));
        const to = free.find(({ id }) => !addresses.includes(addressOf(id)));
        if (to === undefined || !victim.counts || !victim.hasClusterUuid || !machines.canTakeAway(victim)) return false;
        machines.move(victim, to);
        return true;
      }
    }
  }

  /**
   * Decides to remove these servers, unless only servers with the option `observer` would be left.
   */
  #dismiss(servers: readonly WorldServer[]): boolean {
    const { wanted } = this.machines;
    if ([...wanted].every((server) => servers.includes(server) || server.placement!.isObserver)) return false;
    for (const server of servers) {
      server.log('is to be removed');
      wanted.delete(server);
    }
    return true;
  }

  #scale(replicas: number): boolean {
    const { servers, trace } = this.#context;
    const { machines } = this;
    trace.line(0, `scaled to ${replicas}`);
    for (const server of servers) {
      if (server.id > replicas) machines.wanted.delete(server);
      else if (server.isAbsent) machines.add(server, false);
      else machines.wanted.add(server);
    }
    return true;
  }

  #pollLater(): void {
    this.#context.after(POLL_UNITS, () => {
      this.machines.passTime(POLL_UNITS);
      for (const server of this.machines.present) server.checkHealth();
      this.#markListed();
      if (!this.#context.isHeld()) this.#reconcile();
      this.#pollLater();
    });
  }

  #reconcile(): void {
    const { random, members, lists, mayChange } = this.#context;
    const { machines } = this;
    const isDue = (): boolean => this.#isEnding || random.chance(POLL_UNITS / members.cleanUpAfter);
    this.#rolling?.advance();
    const surplus = lists.committed.members.filter((member) => !this.#isWanted(member));
    const isRunning = ({ id }: Member): boolean => machines.present.some(({ storedId }) => storedId === id);
    // At the end of a simulation, the cluster must replace lost voters before the operator removes
    // them.
    const waits = (this.#isEnding && this.#isPromotionDue) || this.#rolling?.allowsCleanUp(this.#isEnding) === false;
    if (surplus.length > 0 && mayChange() && !waits && (surplus.some(isRunning) || isDue()))
      this.#requests.remove(surplus.map(({ id }) => id));

    for (const server of machines.present) {
      const isIn = (list: MemberList): boolean => list.members.some(({ id }) => id === server.storedId);
      if (isIn(lists.committed) || lists.possible.some(isIn)) continue;
      if (machines.wanted.has(server)) this.#bringBack(server);
      else if (isDue() && machines.canTakeAway(server)) machines.takeAway(server);
    }
  }

  #isWanted({ id, address }: Member): boolean {
    return [...this.machines.wanted].some((server) =>
      server.claimedId === undefined ? addressOf(server.id) === address : server.claimedId === id,
    );
  }

  /** Restarts a server that should be a member, but cannot become one without a restart. */
  #bringBack(server: WorldServer): void {
    const { settings, lists, isScaled } = this.#context;
    // An initial member connects only to the ids that its options expect at the initial addresses.
    const isContact = (other: WorldServer): boolean =>
      other !== server && other.id <= settings.servers && lists.entryOf(other)?.id === other.id;
    const needsJoin = !isScaled && server.placement!.join === undefined && !this.machines.present.some(isContact);
    const isLost = needsJoin && server.storedId !== undefined && lists.isLogged;
    if (!isLost && server.run?.hasLeft !== true) return;
    if (isLost) this.machines.redirect(server);
    server.kill();
    server.start();
  }
}
