import type { NodeStatus, Zxid } from '@zkl/consensus';
import { ChangeView } from '@zkl/state-machine';
import type { Replica } from '../../replica/replica.ts';

type RoleChange = Pick<NodeStatus, 'role' | 'serving' | 'epoch'> & { atMs: number; leaderId: number; reason: string };

/** A server was added or removed, or got or lost its vote. `votes` is undefined after a removal. */
interface MemberChange {
  readonly atMs: number;
  readonly epoch: number;
  readonly serverId: number;
  readonly votes: boolean | undefined;
  readonly added: boolean;
}

const KEPT_MAX = 32;
const SECONDS = 60;
/** A burst of large writes makes any follower lag for a moment, but not for this long. */
const LAG_SECONDS = 10;
/**
 * A server may learn only from the next leader that a member change is committed, as always when a
 * leader removes itself. After a longer pause than this, the time of the change is unknown.
 */
const PAUSE_MS_MAX = 10_000;

/** This server's recent role changes and write rate, for Overview. Recording it needs no timer. */
export class RecentActivity {
  /** Each time that the server started or stopped serving, oldest first. */
  readonly roleChanges: RoleChange[] = [];
  /** The former members that this server has known since it started. */
  removedIds: number[] = [];
  /** Oldest first, without those that the server caught up with after its start or a long pause. */
  memberChanges: MemberChange[] = [];
  /** The time since the process was last frozen. Set by the composer, which measures it. */
  awakeMs = (): number => Infinity;
  #votes: ReadonlyMap<number, boolean> = new Map();
  readonly #replica: Replica;
  readonly #seconds: { readonly second: number; writes: number; epoch: number; readonly peers: NodeStatus['peers'] }[] =
    [];
  #applied: Zxid | undefined;
  #restoredAtMs = Date.now();

  constructor(replica: Replica) {
    this.#replica = replica;
    const { membership } = replica;
    let before = membership.initialIds;
    membership.onChange(() => {
      const ids = membership.committedList.members.map(({ id }) => id);
      this.removedIds = [...new Set([...this.removedIds, ...before])]
        .filter((id) => !ids.includes(id))
        .slice(-KEPT_MAX);
      before = ids;
      this.#recordMembers(this.roleChanges.at(-1));
    });
  }

  #recordMembers(current: RoleChange | undefined): void {
    const { members, voters } = this.#replica.membership.committedList;
    const [before, after] = [this.#votes, new Map(members.map(({ id }) => [id, voters.flat().includes(id)]))];
    this.#votes = after;
    if (current === undefined) return;
    const hasJustServed = this.roleChanges.length > 1 && Date.now() - current.atMs < PAUSE_MS_MAX;
    if (!current.serving && !hasJustServed) return;
    const atMs = current.serving ? Date.now() : current.atMs;
    // Until a frozen server has rejoined, a change that it learns of may be as old as the freeze.
    const wokeAtMs = Date.now() - this.awakeMs();
    const hasRejoined = this.roleChanges.some((change) => change.serving && change.atMs > wokeAtMs);
    if (!hasRejoined && atMs - wokeAtMs < PAUSE_MS_MAX) return;
    const changes = [...new Set([...before.keys(), ...after.keys()])]
      .filter((id) => before.get(id) !== after.get(id))
      .map((id) => ({
        atMs,
        epoch: current.epoch,
        serverId: id,
        votes: after.get(id),
        added: !before.has(id),
      }));
    this.memberChanges = [...this.memberChanges, ...changes].slice(-KEPT_MAX);
  }

  onStatus({ role, caughtUp: serving, epoch, leader: leaderId = 0, lookingBecause }: NodeStatus): void {
    if (this.roleChanges.at(-1)?.serving === serving) return;
    const change = { atMs: Date.now(), role, serving, epoch, leaderId, reason: serving ? '' : lookingBecause };
    if (this.roleChanges.push(change) > KEPT_MAX) this.roleChanges.shift();
    this.#recordMembers(undefined);
  }

  onApplied(): void {
    const { epoch, counter } = this.#replica.state.appliedZxid;
    const writes = counter - (this.#applied?.epoch === epoch ? this.#applied.counter : 0);
    this.#applied = { epoch, counter };
    // The writes that a server catches up with did not happen in this second.
    if (!this.#replica.view.ready) return;
    const second = Math.floor(performance.now() / 1_000);
    if (this.#seconds.at(-1)?.second !== second) {
      const { peers } = this.#replica.node.status;
      if (this.#seconds.push({ second, writes: 0, epoch, peers }) > SECONDS + 1) this.#seconds.shift();
    }
    const newest = this.#seconds.at(-1)!;
    newest.writes += writes;
    newest.epoch = epoch;
  }

  afterRestore(): void {
    this.#applied = this.#replica.state.appliedZxid;
    this.#restoredAtMs = Date.now();
  }

  /** The writes of the last minute, without the current second. */
  get seconds(): { secondsAgo: number; writes: number; epoch: number }[] {
    const now = Math.floor(performance.now() / 1_000);
    const all = this.#seconds.map(({ second, writes, epoch }) => ({ secondsAgo: now - second, writes, epoch }));
    return all.filter(({ secondsAgo }) => secondsAgo >= 1 && secondsAgo <= SECONDS);
  }

  /** Each follower's smallest lag of the last seconds. A lag grows only in a second with writes. */
  get lastingLags(): { serverId: number; lagBytes: number }[] {
    const since = performance.now() / 1_000 - LAG_SECONDS;
    const samples = this.#seconds.filter(({ second }) => second >= since);
    return this.#replica.node.status.peers.map(({ id, lagBytes }) => ({
      serverId: id,
      lagBytes: Math.min(lagBytes, ...samples.map(({ peers }) => peers.find((peer) => peer.id === id)?.lagBytes ?? 0)),
    }));
  }

  /** The change history contains every change since this time; 0 if it has never dropped one. */
  get changesSinceMs(): number {
    const { history } = this.#replica;
    if (history.floor.epoch === 0) return 0;
    const view = new ChangeView();
    return history.read(history.first, view) ? Math.min(view.timeMs, Date.now()) : this.#restoredAtMs;
  }

  /** Like `changesSinceMs`, for the changes that the archive keeps. */
  get archivedSinceMs(): number {
    const { archive } = this.#replica.history;
    if (archive.floor.epoch === 0) return 0;
    const view = new ChangeView();
    return Math.min(archive.floorTimeMs ?? (archive.read(0, view) ? view.timeMs : this.changesSinceMs), Date.now());
  }
}
