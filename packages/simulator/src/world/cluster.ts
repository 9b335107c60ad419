import { endOf, formatZxid, sameZxid, type Block, type LogWrite } from '@zkl/consensus';
import type { WatchStep } from '@zkl/client-sdk';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { Machine, Random, UNITS_PER_MS, VirtualProcess, installGlobals } from '@zkl/testing/virtual-time';
import { SimulatedCluster } from '../shared/cluster.ts';
import type { Print } from '../shared/simulation-level.ts';
import type { LivenessSettings } from '../shared/liveness/settings.ts';
import type { Events } from '../shared/drive-event-loop.ts';
import { CommittedLog } from '../shared/committed-log.ts';
import { lastCalls, startActors } from './actors/start-actors.ts';
import { chooseFinalScenario } from './final-scenarios/choose-final-scenario.ts';
import type { ClientProgram } from './client-process-interface.ts';
import type { ScenarioContext } from './final-scenarios/final-scenario.ts';
import { plantInLeader } from './planted-leader.ts';
import { plantInBlock } from './planted-state.ts';
import type { WorldChecker, WorldCheckerFactory, WorldView } from './checker.ts';
import type { CallRecord, HoldRecord, SessionRecord, WatchRecord } from './checker-records.ts';
import { WorldClient, type WorldClientContext } from './client.ts';
import { WorldFaults } from './faults.ts';
import { WorldHistory } from './client-history.ts';
import { WorldLiveness } from './liveness/world-liveness.ts';
import type { MemberLists } from './member-list-tracker.ts';
import type { WorldMemberSettings } from './member-settings.ts';
import { WorldMembers } from './members/world-members.ts';
import { WorldNetwork } from './network.ts';
import { repeatSessionCalls } from './duplicate-session-calls.ts';
import { WorldReleases } from './upgrades.ts';
import type { WorldServerEvents } from './server-context.ts';
import { WorldServer } from './server.ts';
import { endSessions } from './session-ending-operator.ts';
import type { WorldSettings } from './settings.ts';
import { addressOf } from './common-server-options.ts';
import { OperatorErrors } from './operator-errors.ts';
import { ZooKeeperClient } from './zookeeper/client.ts';

/** The polling interval while a simulation waits, for example until a client may start. */
const STEP_MS = 100;
const SAMPLE_MS = 20;
/** How long a client may take to fetch a member list after it is notified of it. */
const DISCOVERY_MS = 600;
/** How long a client that only watches may take to notice a connection that died silently. */
const NOTICE_SILENCE_MS = 17_000;
/** How long a client may take to retry a server that was silent: a penalty and a backoff. */
const RETRY_MS = 2_500;
/** The index of the simulated client that makes the operator's calls. */
const OPERATOR_SLOT = 50;
const SESSION_OPERATOR_SLOT = 51;

/** One simulation of complete servers and SDK clients, with faults and checkers. */
export class WorldCluster extends SimulatedCluster<WorldSettings, WorldChecker> implements WorldView {
  readonly committed: CommittedLog;
  readonly calls: CallRecord[] = [];
  /** The calls and responses that the clients saw, which are checked for linearizability. */
  readonly history = new WorldHistory();
  readonly servers: readonly WorldServer[];
  /** The simulated SDK clients, by index. A client that has died is replaced at its index. */
  readonly clients: WorldClient[] = [];
  /** The current client of every slot: first the native clients, then the ZooKeeper clients. */
  readonly #programs: ClientProgram[] = [];
  readonly sessions = new Map<number, SessionRecord>();
  readonly forced = new Set<number>();
  readonly ending = new Set<number>();
  readonly #machine: Machine;
  readonly network: WorldNetwork;
  readonly faults: WorldFaults;
  readonly #members: WorldMembers | undefined;
  readonly #operatorErrors: OperatorErrors;
  readonly #releases: WorldReleases;
  readonly #watches: WatchRecord[] = [];
  readonly #clientContext: WorldClientContext;
  readonly #incarnations: number[] = [];

  constructor(settings: WorldSettings, checkers: readonly WorldCheckerFactory[], print?: Print) {
    super(settings, print);
    this.#machine = new Machine(this.queue, new Random(settings.seed, 22));
    const machine = this.#machine;
    this.network = new WorldNetwork(machine, settings.network);
    this.committed = new CommittedLog((block) => plantInBlock(settings.plantedBugs, block));
    const { trace, committed, network } = this;
    const reporting = {
      count: (what: string): void => this.count(what),
      violate: (property: string, message: string): void => this.violate(property, message),
    };
    const { count } = reporting;
    const length = settings.servers + (settings.members?.spareMachines ?? 0);
    const context = { ...this.#serverEvents(), settings, machine, trace, network, count };
    this.servers = Array.from({ length }, (_, index) => new WorldServer(index + 1, context));
    this.#members = settings.members && this.#makeMembers(settings.members);
    this.checkers = checkers.map((create) => create(this));
    this.#clientContext = {
      ...reporting,
      program: { startActors, lastCalls },
      settings,
      machine,
      trace,
      network,
      committed,
      forced: this.forced,
      history: this.history,
      makeHooks: settings.focus && (() => repeatSessionCalls(machine, this.servers, settings.sessionTimeoutMs)),
      seeds: () => this.#present.map(({ id }) => id),
      serverAt: (party) => this.servers[party - 1]?.run,
      onCall: (call) => this.#onCall(call),
      onWatch: (watch) => this.#watches.push(watch),
      onStep: (watch: WatchRecord, step: WatchStep) => this.each((checker) => checker.onStep?.(watch, step)),
      onSession: (session) => this.sessions.set(session.id, session),
      onHeld: (hold: HoldRecord) => this.each((checker) => checker.onHeld?.(hold)),
      onWorker: (worker) => this.each((checker) => checker.onWorker?.(worker)),
      onMirror: (client, path, zxid, znodes) => this.each((checker) => checker.onMirror?.(client, path, zxid, znodes)),
    };
    this.faults = new WorldFaults({
      settings,
      random: machine.random,
      after: machine.after.bind(machine),
      network,
      trace,
      servers: this.servers,
      clients: this.#programs,
      sessions: this.sessions,
      forced: this.forced,
      machines: this.#members?.operator.machines,
      startClient: (slot) => this.#startClient(slot),
      count,
    });
    const operated = { settings, machine, servers: this.servers, faults: this.faults };
    this.#releases = new WorldReleases(operated);
    this.#operatorErrors = new OperatorErrors({
      ...operated,
      network,
      clients: this.clients,
      committed,
      releases: this.#releases,
      members: this.#members,
      ...reporting,
    });
  }

  get lists(): MemberLists | undefined {
    return this.#members?.lists;
  }

  get #present(): WorldServer[] {
    return this.servers.filter(({ isAbsent }) => !isAbsent);
  }

  #makeMembers(members: WorldMemberSettings): WorldMembers {
    const { settings, trace, servers, clients, committed } = this;
    return new WorldMembers({
      settings,
      members,
      trace,
      servers,
      clients,
      committed,
      isHeld: () => this.faults.isHeld && !this.faults.isOver,
      interrupt: (server) => this.faults.interrupt(server),
      makeClient: () => new WorldClient(OPERATOR_SLOT, 0, this.#clientContext),
      after: (units, action) => this.#machine.after(units, action),
      count: (what) => this.count(what),
      violate: (property, message) => this.violate(property, message),
    });
  }

  #serverEvents(): WorldServerEvents<WorldServer> {
    return {
      onOpened: (server: WorldServer) => this.each((checker) => checker.onOpened?.(server)),
      onLogged: (server: WorldServer, write: LogWrite) => {
        this.faults.onLogged(server);
        this.#members?.onWritten(server, write);
        this.each((checker) => checker.onWritten?.(server, write));
      },
      onApplied: (server: WorldServer, block: Block, state: ZnodeStateMachine) => this.#onApplied(server, block, state),
      onRestored: (server: WorldServer, state: ZnodeStateMachine) => {
        if (!server.isForeign) this.each((checker) => checker.onRestored?.(server, state));
      },
      onStop: ({ storedId = 0 }: WorldServer) => this.lists?.stoppedIds.add(storedId),
      onExit: (server: WorldServer) => this.faults.onExit(server),
      onPrepared: (format: number) => this.#releases.onPrepared(format),
      onResync: (server: WorldServer) => this.#operatorErrors.onResync(server),
      fail: (error: Error) => this.fail(error),
    };
  }

  soon(callback: () => void): void {
    const { running } = this.#machine;
    this.queue.after(0, () => {
      this.#machine.running = running;
      callback();
    });
  }

  *events(): Events {
    yield this.#operatorErrors.prepare();
    // A run fits between two iterations of the real event loop, so no other code sees the globals.
    const machine = this.#machine;
    const running = (): VirtualProcess => {
      if (machine.running === undefined) throw new Error('a clock was read outside any simulated process');
      return machine.running;
    };
    const restore = installGlobals({ process: running, wallClock: running, random: () => machine.random });
    const onUnhandled = (reason: unknown): void => {
      const description = reason instanceof Error ? (reason.stack ?? reason.message) : String(reason);
      this.violate('no-unhandled-rejection', description);
    };
    process.on('unhandledRejection', onUnhandled);
    // A client that fails rejects its calls, which the workloads would take for an outage.
    const hook = Symbol.for('zkl.onFailedAssertion');
    const outerHook: unknown = Reflect.get(globalThis, hook);
    Reflect.set(globalThis, hook, (error: Error) => this.violate('no-failed-assertion', error.stack ?? error.message));
    try {
      yield* this.#phases();
    } finally {
      Reflect.set(globalThis, hook, outerHook);
      restore();
      process.off('unhandledRejection', onUnhandled);
    }
  }

  *#phases(): Events {
    const { settings } = this;
    const operator = this.#members?.operator;
    if (this.#members !== undefined) yield* this.#prepareMembers(this.#members);
    this.faults.start();
    operator?.start();
    this.#operatorErrors.start();
    this.#releases.start();
    plantInLeader(settings.plantedBugs, this.#machine, this.servers, this.committed);
    if (settings.focus !== undefined) this.#sample();
    const slots = settings.clients + (settings.zookeeper?.clients ?? 0);
    for (let slot = 0; slot < slots; slot++) this.#startClient(slot);
    const sessionOperator =
      settings.sessionEndEveryMs > 0 && new WorldClient(SESSION_OPERATOR_SLOT, 0, this.#clientContext);
    if (sessionOperator) endSessions(sessionOperator, this.servers, this.ending);
    yield* this.runFor(Math.ceil(settings.safetyMs * UNITS_PER_MS));
    if (sessionOperator) sessionOperator.kill();
    this.trace.line(0, 'all faults end');
    this.#operatorErrors.end();
    this.#releases.end();
    operator?.end();
    this.faults.healAll();
    for (const client of this.#programs) client.stop();
    yield* this.#settle('after the faults have ended');
    yield* this.until(() => this.#pending().length === 0, 'a recipe has not recovered');
    for (const client of this.#programs) client.lastCalls();
    yield* this.#settle('after the last calls');
    if (operator?.isStable === false) {
      yield* this.#waitForStrandedClients(operator.machines.wanted);
      // Clients have been served since the last change, so they must know the members by now.
      yield* this.runFor(DISCOVERY_MS * UNITS_PER_MS);
      operator.stopRemoved();
      for (const client of this.#programs) client.lastCalls();
      yield* this.runFor(STEP_MS * UNITS_PER_MS);
      yield* this.#settle('after the removed servers were stopped');
    }
    yield* this.until(() => this.#hasCaughtUp(), 'a watch has not caught up');
    yield* this.until(() => this.#sessionsAreOver(), 'a session lives on without its client');
    // A client may give up one more session during this wait (seed 84200429).
    yield* this.until(
      () => this.#sessionsAreOver() && this.#hasCaughtUp(),
      'a watch has not caught up with the end of sessions',
    );
    this.each((checker) => checker.onHealed?.(this.#watches));
    this.rethrow();
    if (settings.liveness !== undefined) return yield* this.#runLiveness(settings.liveness);
    const scenario = chooseFinalScenario(settings);
    if (scenario !== undefined) yield* this.#runFinalScenario(scenario);
  }

  #sample(): void {
    this.each((checker) => checker.onSample?.());
    this.#machine.after(SAMPLE_MS * UNITS_PER_MS, () => this.#sample());
  }

  /** Creates a virtual process for the restore of a backup, which reads the clock. */
  *#prepareMembers(members: WorldMembers): Events {
    this.#machine.running = new VirtualProcess('restore', this.#machine, 1, 1);
    yield members.prepare();
  }

  *#runLiveness(liveness: LivenessSettings): Events {
    for (const client of this.#programs.splice(0)) client.kill();
    const { settings, servers, network, trace } = this;
    const context = { ...this.#clientContext, settings: { ...settings, pinnedShare: 0 } };
    let slot = settings.clients;
    yield* new WorldLiveness({
      ...{ settings, liveness, servers, network, trace },
      random: new Random(settings.seed, 5_004),
      makeClient: (pinnedTo) => new WorldClient(slot++, 1, { ...context, pinnedTo }),
      after: (units, action) => this.#machine.after(units, action),
      count: (what) => this.count(what),
      runFor: (units) => this.runFor(units),
      runUntil: (isDone, otherwise) => this.until(isDone, otherwise),
      describe: () => this.describe(),
    }).run();
    trace.line(0, 'the permanent faults end');
    this.faults.healAll();
    yield* this.#settle('after the permanent faults have ended');
    yield* this.until(() => servers.every(({ isReady }) => isReady), 'a repaired server is not ready');
  }

  *#runFinalScenario(run: (scenario: ScenarioContext) => Events): Events {
    for (const client of this.#programs) client.kill();
    // Let pending restarts happen first, so that none revives a server that the scenario stops.
    if (this.settings.faultEvery > 0) yield* this.runFor(2 * this.settings.faultLasts);
    // No client is pinned to one server, because a final scenario keeps one server down.
    const context = { ...this.#clientContext, settings: { ...this.settings, pinnedShare: 0 } };
    yield* run({
      servers: this.servers,
      network: this.network,
      settings: this.settings,
      random: new Random(this.settings.seed, 29),
      committed: this.committed,
      makeClient: (slot = 0, { firstServer, ...own } = {}) => {
        const settings = { ...context.settings, ...own };
        const seeds = (): readonly number[] => (firstServer === undefined ? context.seeds() : [firstServer]);
        return new WorldClient(slot, 0, { ...context, settings, makeHooks: undefined, seeds });
      },
      runFor: (ms) => this.runFor(Math.ceil(ms * UNITS_PER_MS)),
      runUntil: (isDone, otherwise) => this.until(isDone, otherwise),
      count: (what) => this.count(what),
      violate: (property, message) => this.violate(property, message),
    });
    this.rethrow();
  }

  #startClient(slot: number): void {
    // The end of all faults may have restarted a client whose start was put off.
    if (this.#programs[slot]?.process.isAlive === true) return;
    if (this.#operatorErrors.isAlone) return this.#machine.after(STEP_MS * UNITS_PER_MS, () => this.#startClient(slot));
    const incarnation = (this.#incarnations[slot] ?? 0) + 1;
    this.#incarnations[slot] = incarnation;
    const context = this.#clientContext;
    const client =
      slot < this.settings.clients
        ? (this.clients[slot] = new WorldClient(slot, incarnation, context))
        : new ZooKeeperClient(slot, incarnation, {
            ...context,
            machines: this.servers.length,
            check: this.each.bind(this),
          });
    this.#programs[slot] = client;
    client.start();
  }

  *#settle(when: string): Events {
    yield* this.until(() => this.#isSettled(), `no agreement ${when}`);
  }

  #isSettled(): boolean {
    const operator = this.#members?.operator;
    if (operator?.hasConverged === false) return false;
    const servers = operator === undefined ? this.servers : [...operator.machines.wanted];
    const statuses = servers.map(({ status }) => status);
    const leader = statuses.find((status) => status?.role === 'leading' && status.serving);
    if (leader === undefined || !this.#programs.every(({ isIdle }) => isIdle)) return false;
    if (this.committed.level < this.#releases.levelToReach) return false;
    return statuses.every((status, index) => {
      if (status?.serving !== true || status.leader !== leader.leader || status.epoch !== leader.epoch) return false;
      if (status.standing !== 'voter' || servers[index]!.damagedInRun !== undefined) return false;
      if (servers[index]!.differs) return false;
      const ends = [status.lastLogged, status.durable, status.applied, this.committed.lastZxid];
      return ends.every((end) => sameZxid(end, leader.lastLogged));
    });
  }

  /**
   * Waits for the clients that know none of these servers and hold a silently dead connection,
   * through which they cannot follow the member list.
   */
  *#waitForStrandedClients(staying: ReadonlySet<WorldServer>): Events {
    const addresses = [...staying].map(({ id }) => addressOf(id));
    const stranded = this.clients.filter(({ party }) => this.network.wires.some((wire) => wire.isSilentAt(party)));
    for (let ms = 0; ms < NOTICE_SILENCE_MS + RETRY_MS; ms += STEP_MS) {
      if (stranded.every((client) => client.knowsAnyOf(addresses))) return;
      yield* this.runFor(STEP_MS * UNITS_PER_MS);
    }
  }

  #pending(): string[] {
    return this.checkers.flatMap((checker) => checker.pending?.() ?? []);
  }

  #hasCaughtUp(): boolean {
    const { committed } = this;
    return this.#watches.every((watch) => {
      if (watch.isOver) return true;
      return (
        watch.deliveredZxid !== undefined && committed.between(watch, watch.deliveredZxid, committed.last).length === 0
      );
    });
  }

  /** Whether every session that no client keeps alive has ended. */
  #sessionsAreOver(): boolean {
    return [...this.committed.sessions.values()].every(
      ({ id, endedAt }) => endedAt !== undefined || this.sessions.get(id)?.isOver() === false,
    );
  }

  protected describe(): string {
    const servers = this.#present.map(({ id, status, damagedInRun }) => {
      if (status === undefined) return `${id} is down`;
      const { role, serving, epoch, standing, lastLogged, applied, lookingBecause } = status;
      const at = `${formatZxid(lastLogged)}, applied ${formatZxid(applied)}`;
      const damage = damagedInRun === undefined ? '' : ', harmed';
      return `${id} ${role}${serving ? ' serving' : ''} ${standing}${damage} epoch ${epoch} at ${at} (${status.notServing || lookingBecause})`;
    });
    const busy = this.#programs
      .filter(({ isIdle }) => !isIdle)
      .map(({ name, busyWith }) => `${name} is busy with ${busyWith.join(', ')}`);
    const watches = this.#watches
      .filter(({ isOver }) => !isOver)
      .map(
        ({ name, client, deliveredZxid }) =>
          `${client.name} ${name} was told up to ${deliveredZxid?.toString(16) ?? 'nothing'}`,
      );
    const operator = this.#members ? [this.#members.operator.describe()] : [];
    return [...servers, ...operator, ...busy, ...watches, ...this.#pending()].join('; ');
  }

  #onApplied(server: WorldServer, block: Block, state: ZnodeStateMachine): void {
    if (server.isForeign) return;
    const isKnown = this.committed.blockAt(endOf(block)) !== undefined;
    const applied = isKnown ? undefined : this.committed.apply(block);
    if (applied !== undefined) this.#members?.onCommitted(block);
    this.each((checker) => checker.onApplied?.(server, block, state, applied !== undefined));
    for (const session of applied?.ended ?? []) this.each((checker) => checker.onSessionEnded?.(session));
  }

  #onCall(call: CallRecord): void {
    this.calls.push(call);
    if (call.consistency === 'write' && call.outcome === 'done') call.client.hasWritten = true;
    this.count(`${call.consistency} ${call.outcome}`);
    this.each((checker) => checker.onCall?.(call));
  }
}
