import { compareZxid, DEFAULT_TIMING, sameZxid, type NodeStatus } from '@zkl/consensus';
import { UNITS_PER_MS } from '@zkl/testing/virtual-time';
import { PermanentFaults, type DiskFault, type PermanentFaultContext } from '../../shared/liveness/permanent-faults.ts';
import { Scenes } from '../../shared/liveness/scripted-fault-scenes.ts';
import type { Scene } from '../../shared/liveness/settings.ts';
import { expectSteadyService, mayQueue, Progress, type Problem } from '../../shared/liveness/expect-steady-service.ts';
import type { Events } from '../../shared/drive-event-loop.ts';
import { Violation } from '../../shared/violation.ts';
import type { WorldClient } from '../client.ts';
import type { WorldNetwork } from '../network.ts';
import type { WorldServer } from '../server.ts';
import type { WorldSettings } from '../settings.ts';
import {
  startContender,
  startFlood,
  startReader,
  startWatcher,
  startWriter,
  transferValues,
  type Contender,
  type Watcher,
  type Writer,
} from './probe-clients.ts';

type OwnParts = 'electionTimeout' | 'isQuorum' | 'crash' | 'restart' | 'slowDownDisk' | 'breakDisk';

interface WorldLivenessContext extends Omit<PermanentFaultContext<WorldServer>, OwnParts> {
  readonly settings: WorldSettings;
  readonly network: WorldNetwork;
  makeClient(pinnedTo?: number): WorldClient;
  runUntil(isDone: () => boolean, otherwise: string): Events;
  describe(): string;
}

/** The SDK's default. Slow disks prolong elections, and then sessions get more. */
const SESSION_TIMEOUT_MS = 10_000;

/**
 * The liveness mode of the world level. Times are multiples of the election timeout.
 *
 * These properties hold for a healthy majority with fast disks:
 *
 * - `majority-commits`: acknowledged writes are at most 5 apart.
 * - `leader-is-stable`: no new epoch begins.
 * - `majority-serves`: a mirror that may use any server is at most 10 behind.
 * - `watch-is-current`: a mirror is at most 10 behind, or reports that it is not current.
 * - `lock-is-handed-over`: each contender gets the lock within 10.
 * - `live-session-survives`: no session with the default timeout ends, even during the recovery.
 * - `ready-can-write`: a server with a hung or full disk is not ready, unless it leads while all
 *   disks are slow.
 * - `no-queue-grows`: the queue of a stopped disk does not grow, except as `mayQueue` allows.
 */
export class WorldLiveness {
  readonly #context: WorldLivenessContext;
  readonly #injection: PermanentFaultContext<WorldServer>;
  readonly #faults: PermanentFaults<WorldServer>;
  readonly #electionTimeout: number;
  /** The longest time without an acknowledged write that still counts as steady service. */
  readonly #gapMax: number;
  readonly #clients: WorldClient[] = [];
  readonly #writer: Writer;
  readonly #writes = new Progress();
  readonly #epochs = new Progress();
  /** One watcher may use any server, and each server has one that cannot leave it. */
  readonly #freeWatcher: Watcher;
  readonly #watchers: readonly Watcher[];
  readonly #notCurrentAt = new Map<Watcher, number>();
  readonly #contenders = new Map<Contender, Progress>();
  /** By process, because a queue ends with its process, and the next one synchronizes further. */
  readonly #logs = new Map<WorldServer['run'], Pick<NodeStatus, 'durable' | 'lastLogged'>>();

  constructor(context: WorldLivenessContext) {
    const { settings, liveness, servers, random } = context;
    const { electionTimeoutMs } = settings;
    this.#context = context;
    this.#electionTimeout = electionTimeoutMs * UNITS_PER_MS;
    this.#gapMax = 5 + 5 * liveness.healthySync;
    this.#injection = {
      ...context,
      electionTimeout: this.#electionTimeout,
      isQuorum: ({ length }) => length > servers.length / 2,
      crash: (server) => (random.chance(0.5) ? server.kill() : server.losePower()),
      restart: (server) => server.stop(),
      slowDownDisk: ({ disk }, writeUnits) => (disk.times = { ...disk.times, writeUnits }),
      breakDisk: (server, fault) => breakDisk(server, fault, liveness.readsHang),
    };
    this.#faults = new PermanentFaults(this.#injection);
    const pauseMs = electionTimeoutMs * random.pick([0.3, 1]);
    this.#writer = startWriter(this.#makeClient(), pauseMs);
    this.#freeWatcher = startWatcher(this.#makeClient(), pauseMs);
    this.#watchers = [this.#freeWatcher, ...servers.map(({ id }) => startWatcher(this.#makeClient(id), pauseMs))];
    const timeoutMs = SESSION_TIMEOUT_MS + 25 * liveness.healthySync * electionTimeoutMs;
    for (let made = 0; made < 2; made++)
      this.#contenders.set(startContender(this.#makeClient(), electionTimeoutMs, timeoutMs), new Progress());
  }

  *run(): Events {
    const context = this.#context;
    const haveStarted = (): boolean =>
      this.#watchers.every(({ mirror }) => mirror) && [...this.#contenders.keys()].every(({ session }) => session);
    yield* context.runUntil(haveStarted, 'a client is not served before the permanent faults');
    const { scene } = context.liveness;
    yield* scene === undefined ? this.#runFaults() : this.#runScene(scene);
    for (const client of this.#clients) client.kill();
  }

  #runScene(scene: Scene): Events {
    const { network, settings, servers, random } = this.#context;
    // Large values share a connection with a session's heartbeats, or a follower forwards them.
    const [contender] = this.#contenders.keys();
    const pinnedTo = scene === 'largeWrites' && random.chance(0.5) ? random.pick(servers) : undefined;
    const client = pinnedTo ? this.#makeClient(pinnedTo.id) : contender!.client;
    return new Scenes({
      ...this.#injection,
      bandwidths: network.bandwidths,
      syncTimeouts: DEFAULT_TIMING.syncTimeoutMs / settings.electionTimeoutMs,
      write: (count, bytes) => transferValues(client, count, bytes),
      pinnedTo,
      flood: (bytes) => {
        for (const { id } of [...servers, ...servers]) startFlood(this.#makeClient(id), bytes);
      },
      epoch: () => Math.max(...servers.map(({ status }) => status?.epoch ?? 0)),
      reads: startReader(this.#makeClient(), settings.electionTimeoutMs / 2),
      committed: () => this.#writer.zxid,
      shownBy: ({ id }) => {
        const watcher = this.#watchers[id]!;
        return watcher.isCurrent() ? Number(watcher.mirror!.zxid) : undefined;
      },
      checkSessions: () => this.#checkSessions(),
      describe: () => this.#context.describe(),
    }).run(scene);
  }

  *#runFaults(): Events {
    const context = this.#context;
    yield* this.#faults.start();
    yield* expectSteadyService({
      recovery: 60 + 60 * context.liveness.healthySync,
      steady: 3 * this.#gapMax,
      runFor: (timeouts) => context.runFor(timeouts * this.#electionTimeout),
      problems: (now) => this.#problems(now),
      describe: () => this.#describe(),
    });
    this.#faults.stop();
  }

  *#problems(now: number): Iterable<Problem> {
    this.#writes.record(now, this.#writer.zxid);
    if (now - this.#writes.changedAt > this.#gapMax) yield ['majority-commits', 'no write is acknowledged'];
    this.#epochs.record(now, Math.floor(this.#writer.zxid / 2 ** 32));
    if (this.#epochs.changedAt === now) yield ['leader-is-stable', 'leaders are still being elected'];
    yield* this.#watchProblems(now);
    yield* this.#lockProblems(now);
    yield* this.#diskProblems();
  }

  *#watchProblems(now: number): Iterable<Problem> {
    for (const watcher of this.#watchers) {
      const { zxid } = watcher.mirror!;
      if (!watcher.isCurrent()) this.#notCurrentAt.set(watcher, now);
      const behindSince = this.#writes.passedAt(Number(zxid));
      if (now - Math.max(behindSince, this.#notCurrentAt.get(watcher) ?? 0) > 2 * this.#gapMax)
        yield ['watch-is-current', `${watcher.name} calls an outdated mirror current`];
      if (watcher === this.#freeWatcher && now - behindSince > 2 * this.#gapMax)
        yield ['majority-serves', `the mirror of ${watcher.name} does not move to a healthy server`];
    }
  }

  #checkSessions(): void {
    for (const { client, session } of this.#contenders.keys()) {
      if (client.isSessionOver(session!))
        throw new Violation('live-session-survives', `${client.name} has lost its session: ${this.#describe()}`);
    }
  }

  *#lockProblems(now: number): Iterable<Problem> {
    this.#checkSessions();
    for (const [{ client, turns }, progress] of this.#contenders) {
      const { name } = client;
      progress.record(now, turns);
      if (now - progress.changedAt > 2 * this.#gapMax) yield ['lock-is-handed-over', `${name} does not get the lock`];
    }
  }

  *#diskProblems(): Iterable<Problem> {
    const { healthySync } = this.#context.liveness;
    for (const server of this.#context.servers) {
      const isHung = this.#faults.has(server, 'hungDisk');
      const status = isHung || server.disk.isFull ? server.status : undefined;
      if (status === undefined || !(isHung || status.writesRefused !== undefined)) continue;
      const before = this.#logs.get(server.run) ?? status;
      this.#logs.set(server.run, status);
      const hasGrown =
        sameZxid(status.durable, before.durable) && compareZxid(status.lastLogged, before.lastLogged) > 0;
      if (hasGrown && !mayQueue(status.role, healthySync, this.#context.settings.bounds.server.node?.inflightBytes))
        yield ['no-queue-grows', `more and more blocks wait for the disk of server ${server.id}`];
      // Among slow disks a leader stays, and commits its clients' writes on the others.
      if (server.isReady && !(server.isLeading && healthySync > 0))
        yield ['ready-can-write', `server ${server.id} is ready, but cannot write its log`];
    }
  }

  #makeClient(pinnedTo?: number): WorldClient {
    const client = this.#context.makeClient(pinnedTo);
    this.#clients.push(client);
    return client;
  }

  #describe(): string {
    return `${this.#faults.describe()}; ${this.#context.describe()}`;
  }
}

function breakDisk({ disk }: WorldServer, fault: DiskFault, readsHang: boolean): void {
  if (fault === 'hungDisk') disk.hang(readsHang);
  else if (fault === 'fullDisk') disk.full = true;
  else disk.writeErrors = Infinity;
}
