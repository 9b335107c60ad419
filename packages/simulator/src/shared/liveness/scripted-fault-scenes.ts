import type { Bandwidths } from '../bandwidths.ts';
import type { FaultyServer, Link } from '../faults.ts';
import type { Events } from '../drive-event-loop.ts';
import { UNITS_PER_TICK } from '../ticks.ts';
import { Violation } from '../violation.ts';
import type { PermanentFaultContext } from './permanent-faults.ts';
import type { Scene } from './settings.ts';
import { Progress, STEP } from './expect-steady-service.ts';

/** What a level adds for the scenes. Its clients keep reading and writing throughout. */
export interface SceneContext<V extends FaultyServer> extends PermanentFaultContext<V> {
  readonly bandwidths: Bandwidths;
  /** The synchronization timeout, as a multiple of the election timeout. */
  readonly syncTimeouts: number;
  /** Starts writes. The result tells whether all of them have been committed. */
  write(count: number, bytes: number): () => boolean;
  /** The only server that `write` may use, if its client is pinned. */
  readonly pinnedTo?: V | undefined;
  /** Starts writes of this size through all servers, more than a slow link carries in a scene. */
  flood(bytes: number): void;
  epoch(): number;
  /** The number of linearizable reads that have been served. */
  reads(): number;
  /** The position of the last committed write. */
  committed(): number;
  /** The position that the server's clients take for current, if they take any for current. */
  shownBy(server: V): number | undefined;
  /** Throws if a client has lost its session. */
  checkSessions?(): void;
  describe(): string;
}

const LARGE_BYTES = 70_000;
const LARGEST_BYTES = 1_000_000;
/** How long a healthy majority may be without a leader, in election timeouts. */
const OUTAGE_MAX = 6;
const WINS_MAX = 3;

/**
 * Scenes whose properties hold at every moment, and not only after a recovery. Each starts in a
 * healthy cluster. Times are multiples of the election timeout.
 */
export class Scenes<V extends FaultyServer> {
  readonly #context: SceneContext<V>;

  constructor(context: SceneContext<V>) {
    this.#context = context;
  }

  *run(scene: Scene): Events {
    // Connections that broke earlier may be noticed only now.
    yield* this.#runFor(10);
    this.#context.count(`scene ${scene}`);
    this.#context.trace.line(0, `the scene ${scene} begins`);
    yield* this[scene]();
  }

  /**
   * The leader's last writes reach only some servers, and it may crash. Links of a minority that
   * includes it are closed, silent or one-way.
   *
   * Commits must be at most 6 apart, which is 3 s with the default timing.
   */
  *partialPartition(): Events {
    const context = this.#context;
    const { random, servers, network } = context;
    const leader = this.#leader();
    const followers = random.shuffled(this.#followers());
    const minority = [leader, ...followers].slice(0, Math.floor((servers.length - 1) / 2));
    const commits = new Progress();
    const cut = (a: V, b: V): void => {
      const bothWays = random.shuffled<Link>([
        [a.id, b.id],
        [b.id, a.id],
      ]);
      const links = bothWays.slice(0, random.between(1, 2));
      context.trace.line(0, `nothing gets from ${links.map((link) => link.join(' to ')).join(', ')}`);
      network.cut(links, random.chance(0.25));
    };
    const cutRate = random.between(3, 7) / 10;
    for (const server of minority.slice(1)) {
      for (const other of followers.slice(followers.indexOf(server) + 1))
        if (random.chance(cutRate)) cut(server, other);
    }
    for (const follower of followers) {
      if (random.chance(cutRate)) cut(leader, follower);
      context.write(1, 10);
      yield* this.#runFor(random.fraction() / servers.length);
    }
    if (random.chance(0.5)) context.crash(leader);
    for (let now = 0; now < 3 * OUTAGE_MAX; now += STEP) {
      commits.record(now, context.committed());
      const isInTime = now - commits.changedAt <= OUTAGE_MAX;
      this.#require(isInTime, 'election-is-short', `no write commits for ${OUTAGE_MAX} election timeouts`);
      yield* this.#runFor(STEP);
    }
  }

  /**
   * A server crashes whenever it has served as the leader. It has the only fast disk, and is back
   * before the others have elected one of themselves.
   *
   * It may win by a race of the votes, but not `WINS_MAX` times in a row.
   */
  *leaderInCrashLoop(): Events {
    const context = this.#context;
    const { random, electionTimeout } = context;
    const victim = this.#leader();
    const sync = random.pick([0.3, 0.5, 0.6]);
    for (const server of this.#followers()) context.slowDownDisk(server, Math.ceil(sync * electionTimeout));
    yield* this.#runFor(4);
    for (let wins = 0; victim.isLeading; wins++) {
      this.#require(wins < WINS_MAX, 'crash-loop-loses', `server ${victim.id} keeps winning after its crashes`);
      context.crash(victim);
      yield* this.#runFor(sync * random.fraction());
      victim.start();
      yield* this.#expectReads('election-is-short', 3 * OUTAGE_MAX, 2 * OUTAGE_MAX);
    }
  }

  /**
   * On every link, a large value takes longer than the election timeout.
   *
   * It must be committed, and no new epoch may begin.
   */
  *largeWrites(): Events {
    const context = this.#context;
    const { random, syncTimeouts } = context;
    const epoch = context.epoch();
    const slowest = 1.2 + (Math.min(syncTimeouts, 4) - 1.2) * random.fraction();
    context.bandwidths.limit(() => this.#rateOf(LARGE_BYTES, 1.1 + (slowest - 1.1) * random.fraction()));
    const count = random.between(1, 8);
    const isWritten = context.write(count, LARGE_BYTES);
    const servedMax = 4 * (count + 2) * slowest;
    for (let now = 0, served = 0; !isWritten(); now += STEP) {
      yield* this.#runFor(STEP);
      this.#require(context.epoch() === epoch, 'slow-link-keeps-leader', 'a large write has caused an election');
      const isInTime = served < servedMax && now < 2 * servedMax;
      this.#require(isInTime, 'slow-link-keeps-leader', 'large writes are not committed');
      // A follower that falls behind withdraws, and a client that is pinned to it has to wait.
      if (context.pinnedTo === undefined || context.shownBy(context.pinnedTo) !== undefined) served += STEP;
    }
  }

  /**
   * The links to one follower deliver each message in time, but cannot carry all the writes.
   *
   * It may be 6 `syncTimeouts` + 2 behind, unless its clients know that it is not current.
   */
  *slowFollower(): Events {
    const context = this.#context;
    const { random, servers, syncTimeouts } = context;
    const follower = random.pick(this.#followers());
    const bytes = random.pick([2_000, 8_000]);
    const rate = this.#rateOf(bytes, 0.5);
    context.bandwidths.limit(([from, to]) => (to === follower.id && from <= servers.length ? rate : Infinity));
    const lagMax = 6 * syncTimeouts + 2;
    const commits = new Progress();
    for (let now = 0; now < 2 * lagMax; now += STEP / 2) {
      if (now < lagMax) context.write(1, bytes);
      yield* this.#runFor(STEP / 2);
      commits.record(now, context.committed());
      const lag = now - commits.passedAt(context.shownBy(follower) ?? Infinity);
      this.#require(lag <= lagMax, 'lag-is-noticed', `server ${follower.id} serves an outdated state`);
    }
  }

  /**
   * The leader's bytes keep arriving, but a large value would take longer than a session lasts.
   *
   * Reads must be at most 2 `syncTimeouts` + 6 apart, and an election must follow.
   */
  *slowLeader(): Events {
    const context = this.#context;
    const { random, servers, syncTimeouts } = context;
    const { id } = this.#leader();
    const epoch = context.epoch();
    const rate = this.#rateOf(LARGE_BYTES, random.between(50, 200));
    context.bandwidths.limit(([from, to]) => (from === id && to <= servers.length ? rate : Infinity));
    context.write(1, LARGE_BYTES);
    const gapMax = 2 * syncTimeouts + 6;
    yield* this.#expectReads('slow-leader-is-replaced', 2 * gapMax, gapMax);
    // Out-of-band pings let the leader serve its own clients' reads, although it commits nothing.
    this.#require(context.epoch() > epoch, 'slow-leader-is-replaced', 'the slow leader has not been replaced');
  }

  /**
   * The leader's links deliver each message in time, but writes pile up behind them.
   *
   * Another server must lead after 7 `syncTimeouts` + 4.
   */
  *congestedLeader(): Events {
    const context = this.#context;
    const { random, servers, syncTimeouts } = context;
    const leader = this.#leader();
    const rate = this.#rateOf(LARGE_BYTES, syncTimeouts * (0.5 + random.fraction() / 2));
    context.bandwidths.limit(([from, to]) => (from === leader.id && to <= servers.length ? rate : Infinity));
    for (let now = 0; now < 7 * syncTimeouts + 4; now += syncTimeouts / 4) {
      context.write(1, LARGE_BYTES);
      yield* this.#runFor(syncTimeouts / 4);
    }
    this.#require(this.#leader() !== leader, 'slow-leader-is-replaced', 'writes keep piling up on the leader');
  }

  /**
   * The largest values saturate all links, of 5 to 10 Mbit/s by default. An election follows.
   *
   * Reads must be at most 3 `syncTimeouts` + 6 apart. In a world, only a nightly test runs this.
   */
  *electionInFlood(): Events {
    const context = this.#context;
    const { random, servers, network, syncTimeouts } = context;
    const rate = this.#rateOf(LARGEST_BYTES, syncTimeouts * random.pick([0.4, 0.6, 0.8, 0.8]));
    context.bandwidths.limit((link) => (Math.max(...link) <= servers.length ? rate : Infinity));
    context.flood(LARGEST_BYTES);
    yield* this.#runFor(syncTimeouts * (2 + 3 * random.fraction()));
    if (random.chance(0.3)) context.restart(this.#leader());
    else {
      const links = servers.flatMap((from) =>
        servers.filter((to) => to !== from).map((to) => [from.id, to.id] as const),
      );
      context.trace.line(0, 'all connections between servers break');
      network.cut(links, true);
      yield* this.#runFor(0.2 + random.fraction());
      network.heal(links);
    }
    yield* this.#expectReads('election-is-short', 8 * syncTimeouts + 6, 3 * syncTimeouts + 6);
  }

  /**
   * One disk fails. Later so many followers stop that the leader's quorum needs that server.
   *
   * Reads must be at most 5 apart.
   */
  *badDiskAndOutage(): Events {
    const context = this.#context;
    const { random, servers, network, syncTimeouts } = context;
    const victim = random.pick(servers);
    context.breakDisk(victim, random.pick(['hungDisk', 'fullDisk'] as const));
    yield* this.#runFor(random.between(1, 8) * syncTimeouts);
    if (random.chance(0.3)) {
      const links = servers.filter((other) => other !== victim).map(({ id }) => [victim.id, id] as const);
      network.cut(links, true);
      network.heal(links);
    }
    yield* this.#runFor(12);
    const others = random.shuffled(this.#followers().filter((server) => server !== victim));
    for (const server of others.slice(0, Math.floor((servers.length - 1) / 2))) context.crash(server);
    yield* this.#expectReads('withdrawal-keeps-reads', 6 * syncTimeouts, 5);
  }

  /**
   * All disks are so slow that an election would take long, and then the leader's hangs.
   *
   * Reads must be at most 5 apart.
   */
  *stallAmongSlowDisks(): Events {
    const context = this.#context;
    const { random, servers, electionTimeout, syncTimeouts } = context;
    const sync = syncTimeouts * random.pick([0.35, 0.5]);
    for (const server of servers) context.slowDownDisk(server, Math.ceil(sync * electionTimeout));
    yield* this.#runFor(random.between(4, 8) * sync);
    context.breakDisk(this.#leader(), 'hungDisk');
    yield* this.#expectReads('withdrawal-keeps-reads', 30 * sync, 5);
  }

  *#expectReads(property: string, timeouts: number, gapMax: number): Events {
    const reads = new Progress();
    for (let now = 0; now < timeouts; now += STEP) {
      reads.record(now, this.#context.reads());
      this.#require(now - reads.changedAt <= gapMax, property, `no read is served for ${gapMax} election timeouts`);
      yield* this.#runFor(STEP);
    }
  }

  *#runFor(timeouts: number): Events {
    yield* this.#context.runFor(Math.ceil(timeouts * this.#context.electionTimeout));
    this.#context.checkSessions?.();
  }

  #leader(): V {
    const leader = this.#context.servers.find(({ isLeading }) => isLeading);
    this.#require(leader !== undefined, 'leader-is-stable', 'a connected cluster has lost its leader');
    return leader!;
  }

  #followers(): V[] {
    return this.#context.servers.filter(({ isLeading }) => !isLeading);
  }

  /** The bytes per tick at which a message takes this long. */
  #rateOf(bytes: number, timeouts: number): number {
    return (bytes * UNITS_PER_TICK) / (timeouts * this.#context.electionTimeout);
  }

  #require(holds: boolean, property: string, message: string): void {
    if (!holds) throw new Violation(property, `${message}: ${this.#context.describe()}`);
  }
}
