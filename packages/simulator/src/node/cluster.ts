import { formatZxid, Quorums, sameZxid, type Block, type RecoveredLog, type ServerId, type Zxid } from '@zkl/consensus';
import type { Result } from '@zkl/state-machine';
import { Random } from '@zkl/testing/virtual-time';
import { describeMessage } from '../shared/describe-message.ts';
import { UNITS_PER_TICK } from '../shared/ticks.ts';
import type { Call } from '../history/record.ts';
import { SimulatedCluster } from '../shared/cluster.ts';
import { CommittedLog } from '../shared/committed-log.ts';
import type { Print } from '../shared/simulation-level.ts';
import type { Events } from '../shared/drive-event-loop.ts';
import { VirtualNetwork } from '../shared/virtual-network.ts';
import type { NodeChecker, NodeCheckerFactory, NodeView } from './checker.ts';
import { NodeFaults } from './faults.ts';
import type { NodeSettings } from './settings.ts';
import { createPlan, readPlan, registerWritePlan, type Plan } from './draw-client-call.ts';
import { NodeClient } from './client.ts';
import { Operator } from './membership-operator.ts';
import { describeVoters, NodeServer, type ServerContext } from './server.ts';
import { SnapshotStream } from './snapshot-stream.ts';

const LAST_CALLS_MAX = 5;

/**
 * One simulation of production consensus nodes with their log stores and state machines, and
 * clients, faults and checkers.
 */
export class NodeCluster extends SimulatedCluster<NodeSettings, NodeChecker> implements NodeView {
  readonly committed = new CommittedLog();
  readonly history: Call[] = [];
  readonly initialVoters: readonly ServerId[];
  readonly servers: readonly NodeServer[];
  readonly clients: readonly NodeClient[];
  readonly network: VirtualNetwork;
  readonly faults: NodeFaults;
  readonly #operator: Operator;

  constructor(settings: NodeSettings, checkers: readonly NodeCheckerFactory[], print?: Print) {
    super(settings, print);
    const { queue } = this;
    const random = new Random(settings.seed, 12);
    const size = settings.servers + (settings.changeEvery > 0 ? settings.joiners : 0);
    const ids = Array.from({ length: size }, (_, index) => index + 1);
    this.initialVoters = ids.slice(0, settings.servers);
    this.network = this.#makeNetwork(ids, random);
    const context = { queue, random, settings, trace: this.trace };
    const count = (what: string): void => this.count(what);
    const serverContext = this.#serverContext({ ...context, count });
    this.servers = ids.map((id) => new NodeServer(id, this.initialVoters, serverContext));
    const { servers, history, network } = this;
    const violate = (property: string, message: string): void => this.violate(property, message);
    this.checkers = checkers.map((create) => create(this));
    const operator = new Operator({ queue, settings, servers, count, violate, forget: (id) => network.forget(id) });
    this.#operator = operator;
    this.faults = new NodeFaults({ ...context, network, operator, servers, count, after: queue.after.bind(queue) });
    const clientContext = {
      ...context,
      servers,
      history,
      count,
      onReply: (server: NodeServer, client: string, requestId: number, result: Result): void =>
        this.each((checker) => checker.onReply?.(server, client, requestId, result)),
      onRead: (server: NodeServer, operation: Call, served: Zxid): void =>
        this.each((checker) => checker.onRead?.(server, operation, served)),
      onDone: (client: string): void => this.trace.add(7, 0, client.length + history.length),
      violate,
    };
    this.clients = Array.from({ length: settings.clients }, (_, n) => new NodeClient(`c${n + 1}`, clientContext));
  }

  *events(): Events {
    this.faults.start();
    this.#operator.start();
    for (const client of this.clients) client.start();
    yield* this.runFor(this.settings.safetyTicks * UNITS_PER_TICK);
    this.trace.line(0, 'all faults end');
    for (const client of this.clients) client.stop();
    this.#operator.stop();
    this.faults.healAll();
    yield* this.#settle('after the faults have ended');
    yield* this.#callAll();
    yield* this.#settle('after the last calls');
    this.each((checker) => checker.onHealed?.());
    this.rethrow();
  }

  /**
   * Makes every client write and then read every key, so that the history shows the final state.
   */
  *#callAll(): Events {
    const { settings, clients } = this;
    const keys = ['register', ...Array.from({ length: settings.keys }, (_, n) => `/k${n + 1}`)];
    const plans = [
      createPlan('/last', 'last'),
      registerWritePlan('last'),
      ...keys.map((key) => readPlan(key, 'linearizable')),
      ...keys.map((key) => readPlan(key, 'local')),
    ];
    for (const plan of plans) {
      for (const client of clients) yield* this.#callUntilServed(client, plan);
    }
  }

  /**
   * Retries a call a few times. A connection that broke before the faults ended may be noticed only
   * now, and cause another election.
   */
  *#callUntilServed(client: NodeClient, plan: Plan): Events {
    for (let round = 0; round < LAST_CALLS_MAX; round++) {
      const before = this.history.length;
      client.callNow(plan);
      yield* this.until(() => client.isIdle, 'a last call is not answered');
      if (this.history.length > before) return;
    }
    this.violate('liveness', `the last call on ${plan.key} was refused ${LAST_CALLS_MAX} times`);
    this.rethrow();
  }

  *#settle(when: string): Events {
    yield* this.until(() => this.#isSettled(), `no agreement ${when}`);
  }

  #isSettled(): boolean {
    const leader = this.servers
      .map(({ run }) => run?.node.status)
      .find((status) => status?.role === 'leading' && status.serving);
    if (leader === undefined) return false;
    const quorums =
      leader.members === undefined ? Quorums.ofVoters(this.initialVoters) : Quorums.of(leader.members.list);
    if (quorums.isJoint || !quorums.isVoter(leader.leader!)) return false;
    return (
      this.clients.every(({ isIdle }) => isIdle) &&
      this.servers.every(({ id, isAbsent, run, durable, damagedInRun }) => {
        if (isAbsent && !quorums.isMember(id)) return true;
        const status = run?.node.status;
        if (status?.serving !== true || status.leader !== leader.leader || status.epoch !== leader.epoch) return false;
        if (status.standing !== 'voter' || (damagedInRun !== undefined && run!.number > damagedInRun)) return false;
        const ends = [status.lastLogged, status.durable, status.applied, durable.last];
        return (
          ends.every((end) => sameZxid(end, leader.lastLogged)) && sameZxid(this.committed.lastZxid, leader.lastLogged)
        );
      })
    );
  }

  protected describe(): string {
    const each = this.servers.map(({ id, run, damagedInRun }) => {
      if (run === undefined) return `${id} is down`;
      const { role, serving, epoch, standing, lastLogged, applied, lookingBecause } = run.node.status;
      const at = `${formatZxid(lastLogged)}, applied ${formatZxid(applied)}`;
      const damage = damagedInRun === undefined ? '' : ', harmed';
      return `${id} ${role}${serving ? ' serving' : ''} ${standing}${damage} epoch ${epoch} at ${at}${describeVoters(run.node.status)} (${lookingBecause})`;
    });
    const busy = this.clients.filter(({ isIdle }) => !isIdle).map(({ id }) => `${id} waits`);
    return [...each, ...busy].join('; ');
  }

  #makeNetwork(ids: readonly ServerId[], random: Random): VirtualNetwork {
    return new VirtualNetwork(ids, this.queue, random, this.settings.network, {
      onMessage: (to, from, message) => {
        this.trace.add(6, to, from * 32 + message.kind.length);
        if (this.trace.isPrinted) this.trace.line(to, `<- ${from} ${describeMessage(message)}`);
        this.count(message.kind);
        const run = this.servers[to - 1]?.run;
        run?.whenAwake(() => run.peerEvents?.onMessage(from, message));
      },
      onReceiving: (to, from) => {
        const run = this.servers[to - 1]?.run;
        run?.whenAwake(() => run.peerEvents?.onReceiving?.(from));
      },
      onPeerUp: (at, peer) => {
        const run = this.servers[at - 1]?.run;
        run?.whenAwake(() => run.peerEvents?.onPeerUp(peer));
      },
      onPeerLost: (at, peer) => {
        this.trace.line(at, `its connection with ${peer} ended`);
        const run = this.servers[at - 1]?.run;
        run?.whenAwake(() => run.peerEvents?.onPeerLost(peer));
      },
    });
  }

  #serverContext(context: Pick<ServerContext, 'queue' | 'random' | 'settings' | 'trace' | 'count'>): ServerContext {
    const network = this.network;
    return {
      ...context,
      attach: (id) => network.attach(id),
      detach: (id) => network.detach(id),
      send: (from, to, message) => network.sendOne(from, to, message),
      sendSnapshot: async (sender, from, to, attempt, snapshot, signal) => {
        const receiver = this.servers[to - 1]?.run;
        if (receiver === undefined || !network.isOpen(from, to)) throw new Error(`server ${to} cannot be reached`);
        const isOpen = (): boolean => network.isOpen(from, to) && network.isOpen(to, from);
        const latency = (): number => network.latency();
        const { queue } = context;
        await new SnapshotStream({ queue, from, attempt, snapshot, signal, sender, receiver, isOpen, latency }).send();
      },
      onOpened: (server, recovered) => this.#onOpened(server, recovered),
      onWrite: (server, write) => this.each((checker) => checker.onWrite?.(server, write)),
      onApplied: (server, block, results, digest) => this.#onApplied(server, block, results, digest),
      onRestored: (server, zxid, digest) => this.each((checker) => checker.onRestored?.(server, zxid, digest)),
      onStatus: (server) => this.each((checker) => checker.onStatus?.(server)),
      onExit: (server) => this.faults.onExit(server),
      fail: (error) => this.fail(error),
    };
  }

  #onOpened(server: NodeServer, recovered: RecoveredLog): void {
    this.each((checker) => checker.onOpened?.(server, recovered));
  }

  #onApplied(server: NodeServer, block: Block, results: readonly Result[], digest: string): void {
    const isNew = this.committed.apply(block) !== undefined;
    this.each((checker) => checker.onApplied?.(server, block, results, digest, isNew));
    if (isNew) this.#operator.onCommitted(block);
  }
}
