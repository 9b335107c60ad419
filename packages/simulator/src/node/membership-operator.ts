import {
  compareZxid,
  endOf,
  formatZxid,
  MembershipError,
  nextVoters,
  Quorums,
  ZXID_ZERO,
  type Block,
  type Member,
  type MemberChange,
  type ServerId,
  type Zxid,
} from '@zkl/consensus';
import { Random, type EventQueue } from '@zkl/testing/virtual-time';
import { UNITS_PER_TICK } from '../shared/ticks.ts';
import type { NodeServer } from './server.ts';
import type { NodeSettings } from './settings.ts';

export interface OperatorContext {
  readonly settings: NodeSettings;
  readonly queue: EventQueue;
  /** The initial members, followed by the servers that may join. */
  readonly servers: readonly NodeServer[];
  /** Called when a server has lost its disk, so that no earlier message reaches it. */
  forget(id: ServerId): void;
  count(what: string): void;
  violate(property: string, message: string): void;
}

/** A leader's current member list, expressed as a change that changes nothing. */
interface Current extends MemberChange {
  readonly leader: NodeServer;
}

/**
 * Changes the members of a simulated cluster. It starts new servers and adds them, asks leaders for
 * arbitrary voter sets and for leadership transfers, stops removed servers, and adds them again
 * later, with or without their data. It also checks that every request ends as it was reported.
 */
export class Operator {
  readonly #context: OperatorContext;
  readonly #random: Random;
  /** The last committed member list, or the initial members. */
  #committed: Quorums;
  #committedAt: Zxid = ZXID_ZERO;
  /** The requested membership changes that may still take effect. */
  readonly #open = new Set<MemberChange>();
  /** Each request gives one member an address of its own, which identifies its member lists. */
  readonly #refusedAddresses = new Set<string>();
  readonly #committedAddresses = new Set<string>();
  #requests = 0;
  #isStopped = false;

  constructor(context: OperatorContext) {
    const { settings, servers } = context;
    this.#context = context;
    this.#random = new Random(settings.seed, 15);
    this.#committed = Quorums.ofVoters(servers.slice(0, settings.servers).map(({ id }) => id));
    for (const server of servers.slice(settings.servers)) {
      server.isAbsent = true;
      server.voters = [];
    }
  }

  start(): void {
    const { changeEvery } = this.#context.settings;
    if (changeEvery === 0) return;
    this.#every(changeEvery, () => this.#act());
    this.#every(4 * UNITS_PER_TICK, () => this.#stopRemoved());
  }

  /** Makes no more requests. Servers that earlier requests add are still started. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Called for each block when the first server applies it. */
  onCommitted(block: Block): void {
    if (block.members === undefined) return;
    this.#committed = Quorums.of(block.members);
    this.#committedAt = endOf(block);
    this.#context.count(this.#committed.isJoint ? 'joint member list' : 'member list');
    for (const change of this.#open) if (compareZxid(change.basedOn, this.#committedAt) < 0) this.#open.delete(change);
    for (const { id, address } of block.members.members) {
      this.#committedAddresses.add(address);
      this.#checkRefusal(address);
      if (this.#server(id).isAbsent) this.#context.queue.after(1, () => this.#bringIn(this.#server(id)));
    }
  }

  /**
   * Whether the other servers with intact data are a quorum by every member list that is in effect
   * or may take effect. No protocol survives the loss of more disks.
   */
  canLose(victim: NodeServer): boolean {
    const isIntact = (id: ServerId): boolean => id !== victim.id && this.#server(id).counts;
    const future = [...this.#open].map(({ voters }) => Quorums.ofVoters(voters));
    return [this.#committed, ...future].every((quorums) => quorums.isQuorum(isIntact));
  }

  #every(meanUnits: number, action: () => void): void {
    this.#context.queue.after(1 + this.#random.below(2 * meanUnits), () => {
      if (this.#isStopped) return;
      action();
      this.#every(meanUnits, action);
    });
  }

  #act(): void {
    const current = this.#current();
    if (current === undefined) return;
    const kind = this.#random.pick(['join', 'join', 'promote', 'promote', 'shuffle', 'remove', 'transfer'] as const);
    if (kind === 'transfer') return this.#transfer(current);
    const drawn = this.#draw(kind, current);
    const isSame = drawn.voters.join() === current.voters.join() && drawn.members === current.members && !drawn.removed;
    this.#change(current.leader, isSame && this.#random.chance(0.8) ? this.#draw('shuffle', current) : drawn);
  }

  /** Picks any server that believes it is the leader, including a deposed one. */
  #current(): Current | undefined {
    const leaders = this.#context.servers.filter(({ isLeading, isPaused }) => isLeading && !isPaused);
    if (leaders.length === 0) return undefined;
    const leader = this.#random.pick(leaders);
    const logged = leader.run!.node.status.members;
    if (logged !== undefined) {
      return { leader, basedOn: logged.zxid, voters: logged.list.voters.at(-1)!, members: logged.list.members };
    }
    return { leader, basedOn: ZXID_ZERO, voters: leader.voters, members: leader.voters.map(memberOf) };
  }

  #draw(kind: 'join' | 'promote' | 'shuffle' | 'remove', { leader, ...same }: Current): MemberChange {
    const random = this.#random;
    const ids = random.shuffled(same.members.map(({ id }) => id));
    switch (kind) {
      case 'join': {
        const [joiner] = random.shuffled(this.#context.servers.filter(({ id }) => !ids.includes(id)));
        if (joiner === undefined) return same;
        // Half of the joining servers start now, and the others once they are members.
        if (random.chance(0.5)) this.#bringIn(joiner);
        return { ...same, members: [...same.members, memberOf(joiner.id)] };
      }
      case 'promote': {
        const { node } = leader.run!;
        const ready = node.status.peers.flatMap(({ id, counts }) => (counts && ids.includes(id) ? [id] : []));
        const isSilent = (id: ServerId): boolean =>
          id !== leader.id && (node.silentMs(id) ?? 0) > this.#context.settings.electionTimeoutMs;
        return { ...same, voters: nextVoters({ voters: same.voters, silent: same.voters.filter(isSilent), ready }) };
      }
      case 'shuffle': {
        const count = random.between(1, 5);
        return { ...same, voters: ids.slice(0, count), removed: ids.slice(count).filter(() => random.chance(0.2)) };
      }
      case 'remove': {
        const removed = ids.slice(0, random.pick([1, 1, 2]));
        return { ...same, voters: same.voters.filter((id) => !removed.includes(id)), removed };
      }
    }
  }

  #change(leader: NodeServer, drawn: MemberChange): void {
    // The leader cannot see damage that a running server has not noticed yet.
    const isDamaged = drawn.voters.some((id) => this.#server(id).damagedInRun !== undefined);
    if (isDamaged && !Quorums.ofVoters(drawn.voters).isQuorum((id) => this.#server(id).counts)) return;
    const address = `request-${++this.#requests}.example:7001`;
    const members = drawn.members.map((member) => (member.id === drawn.voters[0] ? { ...member, address } : member));
    const change = { ...drawn, members };
    const ids = members.map(({ id }) => id);
    leader.log(
      `is asked for voters [${change.voters.join(' ')}] of [${ids.join(' ')}], without [${change.removed?.join(' ') ?? ''}]`,
    );
    if (compareZxid(change.basedOn, this.#committedAt) >= 0) this.#open.add(change);
    const run = leader.run!;
    run.node.changeMembers(change).then(
      (zxid) => {
        if (!run.isAlive) return;
        this.#context.count('change committed');
        const applied = run.node.status.appliedMembers;
        const voters = JSON.stringify([change.voters.toSorted((a, b) => a - b)]);
        const order = compareZxid(applied?.zxid ?? ZXID_ZERO, zxid);
        if (!run.node.status.serving && order < 0) return;
        // A leader with a slow disk can apply the next change in the same turn.
        const isApplied = order > 0 || JSON.stringify(applied?.list.voters) === voters;
        if (isApplied && this.#committedAddresses.has(address)) return;
        this.#context.violate(
          'changes-end-as-reported',
          `${address} is reported at ${formatZxid(zxid)}, but not applied`,
        );
      },
      (error: unknown) => {
        if (!this.#isRefusal('change', error) || !run.isAlive) return;
        this.#open.delete(change);
        this.#refusedAddresses.add(address);
        this.#checkRefusal(address);
      },
    );
  }

  #transfer({ leader, members }: Current): void {
    const to = this.#random.chance(0.3) ? undefined : this.#random.pick(members).id;
    leader.log(`is asked to transfer leadership to ${to ?? 'any voter'}`);
    leader.run!.node.transferLeadership(to).then(
      (successor) => this.#context.count(successor === leader.id ? 'transfer to itself' : 'transfer done'),
      (error: unknown) => this.#isRefusal('transfer', error),
    );
  }

  #isRefusal(request: string, error: unknown): boolean {
    if (error instanceof MembershipError) this.#context.count(`${request} ${error.code}`);
    else this.#context.violate('changes-end-as-reported', `a ${request} failed with ${String(error)}`);
    return error instanceof MembershipError && error.outcome === 'refused';
  }

  #checkRefusal(address: string): void {
    if (!this.#refusedAddresses.has(address) || !this.#committedAddresses.has(address)) return;
    this.#context.violate('changes-end-as-reported', `${address} was rejected, but is committed`);
  }

  #bringIn(server: NodeServer): void {
    if (!server.isAbsent) return;
    this.#context.count(server.runNumber === 0 ? 'server joined' : 'removed server returned');
    server.isAbsent = false;
    server.start();
  }

  /** Stops servers that no member list needs any more, whether or not they know that. */
  #stopRemoved(): void {
    const needed = [...this.#open].flatMap(({ members }) => members.map(({ id }) => id));
    for (const server of this.#context.servers) {
      const isNeeded = this.#committed.isMember(server.id) || needed.includes(server.id);
      if (server.isAbsent || isNeeded || !this.#random.chance(0.3)) continue;
      server.log('is not a member, and is shut down');
      server.isAbsent = true;
      server.losePower();
      if (this.#random.chance(0.5)) continue;
      server.damage(() => server.disk.wipe(), 'its disk is discarded');
      this.#context.forget(server.id);
      // An initial member may return as a joining server, without its configured voters.
      if (this.#random.chance(0.5)) server.voters = [];
    }
  }

  #server(id: ServerId): NodeServer {
    return this.#context.servers[id - 1]!;
  }
}

function memberOf(id: ServerId): Member {
  return { id, address: `server-${id}.example:7001`, wantsVote: id % 2 === 1 };
}
