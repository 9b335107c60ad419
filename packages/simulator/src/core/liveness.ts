import { PermanentFaults, type PermanentFaultContext } from '../shared/liveness/permanent-faults.ts';
import { Scenes } from '../shared/liveness/scripted-fault-scenes.ts';
import type { Scene } from '../shared/liveness/settings.ts';
import { expectSteadyService, mayQueue, Progress, type Problem } from '../shared/liveness/expect-steady-service.ts';
import type { Events } from '../shared/drive-event-loop.ts';
import { UNITS_PER_TICK } from '../shared/ticks.ts';
import { Violation } from '../shared/violation.ts';
import type { VirtualNetwork } from '../shared/virtual-network.ts';
import type { CommittedLog } from './committed-log.ts';
import type { CoreServer } from './server.ts';
import { MILD_DISK, type Settings } from './settings.ts';
import { isServingLeader, type Workload } from './workload.ts';

/** A disk counts as failed only if it is more than this many times slower than the others. */
const TOLERATED_DISK_RATIO = 6;
const FLOOD_WRITES = 20;
const WRITES_PER_LIMIT = 4;

type OwnParts = 'electionTimeout' | 'crash' | 'restart' | 'slowDownDisk' | 'breakDisk';

interface CoreLivenessContext extends Omit<PermanentFaultContext<CoreServer>, OwnParts> {
  readonly settings: Settings;
  readonly network: VirtualNetwork;
  readonly committed: CommittedLog;
  readonly workload: Workload;
  describe(): string;
}

/**
 * The liveness mode of the core level. Times are multiples of the election timeout.
 *
 * These properties hold for a healthy majority with fast disks:
 *
 * - `majority-commits`: commits are at most 3 apart, and at most 20 during the recovery. Among slow
 *   disks they may be one write of the leader apart, if its disk is at most six times slower.
 * - `leader-is-stable`: no new epoch begins.
 * - `majority-serves`: linearizable reads are served. Every healthy server keeps up, unless a
 *   faulty server leads.
 * - `serving-is-current`: a server that may have clients is at most 6 behind.
 * - `no-queue-grows`: the queue of a stopped disk does not grow, except as `mayQueue` allows.
 */
export class CoreLiveness {
  readonly #context: CoreLivenessContext;
  readonly #injection: PermanentFaultContext<CoreServer>;
  readonly #faults: PermanentFaults<CoreServer>;
  readonly #electionTimeout: number;
  /** The longest time without a commit or a read that still counts as steady service. */
  readonly #gapMax: number;
  readonly #commits = new Progress();
  readonly #epochs = new Progress();
  readonly #reads = new Progress();
  /** When each server was last seen not to serve. */
  readonly #unavailableAt = new Map<CoreServer, number>();
  readonly #longestQueues = new Map<CoreServer, number>();

  constructor(context: CoreLivenessContext) {
    this.#context = context;
    this.#electionTimeout = context.settings.ticks.election * UNITS_PER_TICK;
    this.#gapMax = 3 + 3 * context.liveness.healthySync;
    this.#injection = {
      ...context,
      electionTimeout: this.#electionTimeout,
      crash: (server) => server.crash(),
      restart: (server) => server.retire(),
      slowDownDisk: (server, flushMin) => (server.diskSettings = { ...MILD_DISK, flushMin }),
      breakDisk: (server, fault) => (server.diskFault = fault),
    };
    this.#faults = new PermanentFaults(this.#injection);
  }

  *run(): Events {
    const context = this.#context;
    // The transport closes a connection that is silent, by default for six election timeouts.
    context.network.silenceMax = context.random.between(2, 7) * this.#electionTimeout;
    if (context.liveness.scene !== undefined) return yield* this.#runScene(context.liveness.scene);
    yield* this.#faults.start();
    yield* expectSteadyService({
      recovery: 60 + 60 * context.liveness.healthySync,
      steady: 4 * this.#gapMax,
      runFor: (timeouts) => context.runFor(timeouts * this.#electionTimeout),
      problems: (now) => this.#problems(now),
      describe: () => this.#describe(),
    });
    this.#faults.stop();
  }

  *#runScene(scene: Scene): Events {
    const { servers, network, settings, committed, workload } = this.#context;
    yield* new Scenes({
      ...this.#injection,
      bandwidths: network.bandwidths,
      syncTimeouts: settings.ticks.sync / settings.ticks.election,
      write: (count, bytes) => {
        const leader = servers.find(({ isLeading }) => isLeading) ?? servers[0]!;
        const before = committed.length;
        for (let made = 0; made < count; made++) workload.proposeAt(leader, bytes);
        return () => committed.blocks.slice(before).filter(({ payload }) => payload.length === bytes).length >= count;
      },
      flood: (bytes) => {
        for (const server of servers) for (let made = 0; made < FLOOD_WRITES; made++) workload.proposeAt(server, bytes);
      },
      epoch: () => Math.max(...servers.map(({ disk }) => disk.current)),
      reads: () => workload.readsServed,
      committed: () => committed.length,
      shownBy: ({ core }) =>
        core?.status.serving === true && !core.withdrawn ? committed.positionOf(core.committed) : undefined,
      describe: () => this.#context.describe(),
    }).run(scene);
    if (scene === 'stallAmongSlowDisks') yield* this.#exceedUnwrittenLimit();
  }

  /**
   * The usual writes are too small to reach the limit of a leader that stays without its disk.
   *
   * These reach twice that limit, and the leader may commit at most one write beyond it.
   */
  *#exceedUnwrittenLimit(): Events {
    const context = this.#context;
    const { servers, settings, committed, workload } = context;
    const leader = servers.find(({ diskFault }) => diskFault !== undefined)!;
    const bytes = settings.inflightBytes / WRITES_PER_LIMIT;
    for (let made = 0; made < 2 * WRITES_PER_LIMIT; made++) {
      workload.proposeAt(leader, bytes);
      yield* context.runFor(2 * leader.diskSettings.flushMin);
    }
    const unwritten = committed.blocks.filter(({ payload }) => payload.length === bytes).length;
    if (unwritten > WRITES_PER_LIMIT + 1)
      throw new Violation(
        'no-queue-grows',
        `${unwritten * bytes} bytes wait for the leader's disk: ${context.describe()}`,
      );
  }

  /**
   * Among slow disks, a leader whose disk is only a few times slower must stay, because an election
   * would end the sessions. If its quorum needs that disk, commits are one of its writes apart.
   */
  get #commitGapMax(): number {
    const { servers, liveness } = this.#context;
    const leader = servers.find(({ core }) => core !== undefined && isServingLeader(core.status));
    const writeUnits = leader?.diskSettings.flushMin ?? 0;
    // In whole units, as the disks have them. In floating point, 6 * 2.4 is less than 14.4.
    const toleratedUnits = TOLERATED_DISK_RATIO * Math.ceil(liveness.healthySync * this.#electionTimeout);
    return writeUnits > toleratedUnits ? this.#gapMax : Math.max(this.#gapMax, writeUnits / this.#electionTimeout + 1);
  }

  #describe(): string {
    return `${this.#faults.describe()}; ${this.#context.describe()}`;
  }

  *#problems(now: number): Iterable<Problem> {
    const { servers, committed, workload, settings, liveness } = this.#context;
    this.#commits.record(now, committed.length);
    this.#reads.record(now, workload.readsServed);
    const outage = now - this.#commits.changedAt;
    // With the default timing and fast disks, this is the timeout of a session.
    if (outage > 20 + 40 * liveness.healthySync)
      throw new Violation('majority-commits', `no write commits for ${outage} election timeouts: ${this.#describe()}`);
    if (outage > this.#commitGapMax) yield ['majority-commits', 'no write commits'];
    if (now - this.#reads.changedAt > this.#gapMax) yield ['majority-serves', 'no linearizable read is served'];
    const healthy = servers.filter((server) => this.#faults.isHealthy(server));
    this.#epochs.record(now, Math.max(...healthy.map(({ disk }) => disk.current)));
    if (this.#epochs.changedAt === now) yield ['leader-is-stable', 'leaders are still being elected'];
    // A faulty leader that has a quorum may stay, even if some healthy server cannot reach it.
    const hasFaultyLeader = servers.some(
      (server) => !this.#faults.isHealthy(server) && server.core !== undefined && isServingLeader(server.core.status),
    );
    for (const server of servers) {
      const { id, core, machine, paused } = server;
      if (core?.status.serving !== true || core.withdrawn || paused) this.#unavailableAt.set(server, now);
      const behindSince = this.#commits.passedAt(machine.position);
      if (now - Math.max(behindSince, this.#unavailableAt.get(server) ?? 0) > 2 * this.#gapMax)
        yield ['serving-is-current', `server ${id} serves an outdated state`];
      if (this.#faults.isHealthy(server) && !hasFaultyLeader && now - behindSince > this.#gapMax)
        yield ['majority-serves', `the healthy server ${id} does not keep up`];
      if (server.diskFault !== undefined && server.disk.queued > (this.#longestQueues.get(server) ?? 0)) {
        this.#longestQueues.set(server, server.disk.queued);
        if (mayQueue(core?.status.role, liveness.healthySync, settings.inflightBytes)) continue;
        yield ['no-queue-grows', `${server.disk.queued} batches wait for the disk of server ${id}`];
      }
    }
  }
}
