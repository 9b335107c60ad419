import { compareZxid, sameZxid, type NodeStatus } from '@zkl/consensus';
import { UNITS_PER_MS } from '@zkl/testing/virtual-time';
import { PermanentFaults, type DiskFault, type PermanentFaultContext } from '../../shared/liveness/permanent-faults.js';
import { expectSteadyService, mayQueue, Progress, type Problem } from '../../shared/liveness/steady-service.js';
import type { Events } from '../../shared/run-events.js';
import { Violation } from '../../shared/violation.js';
import type { WorldClient } from '../client.js';
import type { WorldServer } from '../server.js';
import type { WorldSettings } from '../settings.js';
import { startContender, startWatcher, startWriter, type Contender, type Watcher, type Writer } from './probes.js';

type OwnParts = 'electionTimeout' | 'isQuorum' | 'crash' | 'restart' | 'slowDownDisk' | 'breakDisk';

interface WorldLivenessContext extends Omit<PermanentFaultContext<WorldServer>, OwnParts> {
  readonly settings: WorldSettings;
  makeClient(pinnedTo?: number): WorldClient;
  runUntil(isDone: () => boolean, otherwise: string): Events;
  describe(): string;
}

/** The SDK's default. Slow disks prolong elections, and then sessions get more. */
const SESSION_TIMEOUT_MS = 10_000;

/** The liveness mode of the world level. Times are multiples of the election timeout. */
export class WorldLiveness {
  readonly #context: WorldLivenessContext;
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
  readonly #logs = new Map<WorldServer, Pick<NodeStatus, 'durable' | 'lastLogged'>>();

  constructor(context: WorldLivenessContext) {
    const { settings, liveness, servers, random } = context;
    const { electionTimeoutMs } = settings;
    this.#context = context;
    this.#electionTimeout = electionTimeoutMs * UNITS_PER_MS;
    this.#gapMax = 5 + 5 * liveness.healthySync;
    this.#faults = new PermanentFaults({
      ...context,
      electionTimeout: this.#electionTimeout,
      isQuorum: ({ length }) => length > servers.length / 2,
      crash: (server) => (random.chance(0.5) ? server.kill() : server.losePower()),
      restart: (server) => server.stop(),
      slowDownDisk: ({ disk }, writeUnits) => (disk.times = { ...disk.times, writeUnits }),
      breakDisk: (server, fault) => breakDisk(server, fault, liveness.readsHang),
    });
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
    yield* this.#faults.start();
    yield* expectSteadyService({
      recovery: 60 + 60 * context.liveness.healthySync,
      steady: 3 * this.#gapMax,
      runFor: (timeouts) => context.runFor(timeouts * this.#electionTimeout),
      problems: (now) => this.#problems(now),
      describe: () => this.#describe(),
    });
    this.#faults.stop();
    for (const client of this.#clients) client.kill();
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
      const { isCurrent, zxid } = watcher.mirror!;
      if (!isCurrent) this.#notCurrentAt.set(watcher, now);
      const behindSince = this.#writes.passedAt(Number(zxid));
      if (now - Math.max(behindSince, this.#notCurrentAt.get(watcher) ?? 0) > 2 * this.#gapMax)
        yield ['watch-is-current', `${watcher.name} calls an outdated mirror current`];
      if (watcher === this.#freeWatcher && now - behindSince > 2 * this.#gapMax)
        yield ['majority-serves', `the mirror of ${watcher.name} does not move to a healthy server`];
    }
  }

  *#lockProblems(now: number): Iterable<Problem> {
    for (const [{ client, session, turns }, progress] of this.#contenders) {
      const { name } = client;
      if (client.isSessionOver(session!))
        throw new Violation('live-session-survives', `${name} has lost its session: ${this.#describe()}`);
      progress.record(now, turns);
      if (now - progress.changedAt > 2 * this.#gapMax) yield ['lock-is-handed-over', `${name} does not get the lock`];
    }
  }

  *#diskProblems(): Iterable<Problem> {
    for (const server of this.#context.servers) {
      const isHung = this.#faults.has(server, 'hungDisk');
      const status = isHung || server.disk.isFull ? server.status : undefined;
      if (status === undefined || !(isHung || status.writesRefused !== undefined)) continue;
      const before = this.#logs.get(server) ?? status;
      this.#logs.set(server, status);
      const hasGrown =
        sameZxid(status.durable, before.durable) && compareZxid(status.lastLogged, before.lastLogged) > 0;
      if (hasGrown && !mayQueue(status.role, this.#context.settings.bounds.server.node?.inflightBytes))
        yield ['no-queue-grows', `more and more blocks wait for the disk of server ${server.id}`];
      if (server.isReady) yield ['ready-can-write', `server ${server.id} is ready, but cannot write its log`];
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
