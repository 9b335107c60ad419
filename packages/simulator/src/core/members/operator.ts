import { nextVoters, type ServerId } from '@zkl/consensus';
import { UNITS_PER_TICK } from '../../shared/ticks.ts';
import type { CoreServer } from '../server.ts';
import { isServingLeader } from '../workload.ts';
import { Requests } from './membership-request-tracker.ts';
import type { MemberContext } from './context.ts';

/**
 * Models the operator, and the parts of a real server that manage members. It asks leaders for
 * changes, starts the servers that were added, stops those that were removed, and later starts them
 * again with or without their data.
 */
export class Operator {
  readonly requests: Requests;
  readonly #context: MemberContext;
  /** The size of the StatefulSet. Its pods are the servers 1 to `replicas`. */
  #replicas: number;
  #isStopped = false;

  constructor(context: MemberContext) {
    this.#context = context;
    this.requests = new Requests(context);
    this.#replicas = context.settings.servers;
  }

  start(): void {
    const { changeEvery, isScaled } = this.#context.members;
    this.#repeat(isScaled ? 4 * changeEvery : changeEvery, () => {
      if (this.#isStopped) return;
      if (isScaled) this.#scale();
      else this.#changeAtRandom();
    });
    this.#repeat(2 * UNITS_PER_TICK, () => {
      this.#startAndStopServers();
      if (isScaled) this.#reconcile();
    });
  }

  /** Stops deciding on new membership changes. A StatefulSet still converges to its last size. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Whether no membership change or leadership transfer is in progress or due. */
  isSettled(leader: CoreServer): boolean {
    const { quorums } = leader.core!;
    if (quorums.isJoint || !quorums.isVoter(leader.id) || !this.requests.isIdle) return false;
    if (!this.#context.members.isScaled) return true;
    const { ids, voters } = quorums;
    const hasAllPods = ids.length === this.#replicas && ids.at(-1) === this.#replicas;
    return hasAllPods && ids.length - voters.length <= voters.length % 2;
  }

  /**
   * Whether the other servers with intact data are a quorum in every list that may be in effect.
   */
  canLose(victim: CoreServer): boolean {
    const { servers } = this.#context;
    const remains = (id: ServerId): boolean => id !== victim.id && servers[id - 1]!.counts;
    return this.requests.possibleQuorums().every((quorums) => quorums.isQuorum(remains));
  }

  /** Called before a server loses data. It is restarted so that it cannot bootstrap a cluster. */
  onDamaged(server: CoreServer): void {
    const { servers, settings } = this.#context;
    for (const { core } of servers) core?.forget(server.id);
    server.config.joinsExisting = !settings.plantedBugs.has('empty-server-bootstraps');
  }

  /** A server with an empty disk may be restarted without any configured members. */
  onWiped(server: CoreServer): void {
    const { history, settings, random } = this.#context;
    // As in a real cluster, a server can join only once the log has a member list.
    const mayJoin = history.committed.zxid.epoch > 0 || settings.plantedBugs.has('join-without-member-list');
    if (mayJoin && random.chance(0.5)) server.config.voters = [];
  }

  #repeat(mean: number, action: () => void): void {
    const { queue, random } = this.#context;
    queue.after(1 + random.below(2 * mean), () => {
      action();
      this.#repeat(mean, action);
    });
  }

  /** Any server that considers itself a serving leader, even if it has been deposed. */
  #pickLeader(): CoreServer | undefined {
    const { servers, random } = this.#context;
    const leaders = servers.filter(({ core }) => core !== undefined && isServingLeader(core.status));
    return leaders.length === 0 ? undefined : random.pick(leaders);
  }

  #startAndStopServers(): void {
    const { servers, history, members, random } = this.#context;
    for (const server of servers) {
      const isMember = history.committed.quorums.isMember(server.id);
      if (isMember !== server.config.isAbsent) continue;
      if (isMember) this.#startMember(server);
      else if (!this.#isStopped && (members.isScaled || random.chance(0.1))) this.#stopIfRemoved(server);
    }
  }

  #startMember(server: CoreServer): void {
    this.#context.count(server.run === 0 ? 'joined' : 'rejoined');
    server.config.isAbsent = false;
    server.start();
  }

  /** Stops a server that was removed, whether or not the server knows that. */
  #stopIfRemoved(server: CoreServer): void {
    if (this.requests.possibleQuorums().some((quorums) => quorums.isMember(server.id))) return;
    this.#context.trace.line(server.id, 'was removed, and is stopped');
    server.crash();
    server.config.isAbsent = true;
    if (this.#context.random.chance(0.5)) server.loseDisk();
  }

  #scale(): void {
    const { random, servers, trace } = this.#context;
    this.#replicas = random.between(1, servers.length);
    this.#context.count('scaled');
    trace.line(0, `scaled to ${this.#replicas}`);
  }

  /** Adds the missing pods or removes the surplus ones, and lets `nextVoters` choose the voters. */
  #reconcile(): void {
    const { servers, settings } = this.#context;
    const leader = this.#pickLeader();
    if (leader === undefined || leader.core!.quorums.isJoint) return;
    const core = leader.core!;
    const { quorums } = core;
    const missing = servers.slice(0, this.#replicas).flatMap(({ id }) => (quorums.isMember(id) ? [] : id));
    const ids = missing.length === 0 ? quorums.ids.filter((id) => id <= this.#replicas) : [...quorums.ids, ...missing];
    const kept = quorums.voters.filter((id) => ids.includes(id));
    const voters = nextVoters({
      voters: kept,
      silent: kept.filter((id) => id !== leader.id && core.silentTicks(id)! > 2 * settings.ticks.election),
      ready: core.peers.flatMap(({ id, counts }) => (counts && id <= this.#replicas && quorums.isMember(id) ? id : [])),
    });
    const isUnchanged = ids.length === quorums.ids.length && voters.join() === quorums.voters.join();
    if (isUnchanged || voters.length === 0) return;
    const observers = ids.filter((id) => !voters.includes(id));
    this.requests.change(leader, voters, observers);
  }

  #changeAtRandom(): void {
    const { servers, random } = this.#context;
    const leader = this.#pickLeader();
    if (leader === undefined) return;
    const { quorums, peers } = leader.core!;
    const { ids, voters } = quorums;
    const outsiders = servers.map(({ id }) => id).filter((id) => !ids.includes(id));
    if (outsiders.length > 0 && random.chance(ids.length < 3 ? 0.8 : 0.2)) {
      const added = random.shuffled(outsiders).slice(0, random.between(1, 3));
      return this.requests.change(leader, voters, [...ids.filter((id) => !voters.includes(id)), ...added]);
    }
    if (random.chance(0.15)) return this.requests.transfer(leader, random.pick([...voters, undefined]));
    // Mostly draw the voters from servers that have caught up, because others are often refused.
    const counting = [leader.id, ...peers.flatMap(({ id, counts }) => (counts ? id : []))];
    const pool = random.shuffled(random.chance(0.7) ? ids.filter((id) => counting.includes(id)) : ids);
    if (pool.length === 0) return;
    const next = random.chance(0.5) ? pool.slice(0, random.between(1, 5)) : this.#nearby(voters, pool);
    const observers = ids.filter((id) => !next.includes(id) && random.chance(0.85));
    this.requests.change(leader, next, observers);
  }

  /**
   * Returns a voter set that differs from `voters` by one removal, addition or replacement at most.
   */
  #nearby(voters: readonly ServerId[], pool: readonly ServerId[]): ServerId[] {
    const { random } = this.#context;
    const added = pool.find((id) => !voters.includes(id));
    const kept = random.shuffled(voters).slice(voters.length > 1 && random.chance(0.5) ? 1 : 0);
    return added !== undefined && (kept.length === voters.length || random.chance(0.5)) ? [...kept, added] : kept;
  }
}
