import { CommittedLost, ConsensusFault, ZXID_ZERO, type ServerId } from '@zkl/consensus';
import {
  ALL_CHECKERS,
  CoreCluster,
  serverCount,
  switchPlantedBugs,
  Violation,
  type Checker,
  type CheckerFactory,
  type Events,
  type Link,
  isServingLeader,
} from '@zkl/simulator/core';
import {
  BadLink,
  rewind,
  serversOf,
  TIME_MAX,
  type Action,
  type Command,
  type ServerVerb,
  type Setup,
} from './moment-link.ts';
import { Recorder, CLIENT_UNITS } from './recorder.ts';
import { CALM_DISK, settingsOf, SLOW_DISK, switchesOf } from './simulator-settings.ts';

/** The violation or error that has stopped a run early. */
export interface Breach {
  /**
   * The invariant's name, `assertion` for an assertion of the core, or `error` for anything else.
   */
  readonly rule: string;
  readonly message: string;
}

/** One run in the lab: a simulated cluster, the user's actions on it, and its recording. */
export class Run {
  readonly cluster: CoreCluster;
  readonly record: Recorder;
  readonly #events: Events;
  readonly #switches = new Set<string>();
  #setup: Setup;
  #bugs = '';
  #actionsDone = 0;
  #changes = 0;
  #end = 0;
  #isOver = false;
  #isHandledLate = false;
  #failure: Error | undefined;

  /** @throws {BadLink} If the setup names a server or an action that this cluster does not have. */
  constructor(setup: Setup) {
    this.#setup = setup;
    const settings = settingsOf(setup, this.#switches);
    const unknownId = setup.actions
      .flatMap(({ command }) => serversOf(command))
      .find((id) => id > serverCount(settings));
    if (unknownId !== undefined) throw new BadLink(`this cluster has no server ${unknownId}`);
    if (setup.mode === 'storm' && setup.actions.some(({ command }) => command.startsWith('voters.')))
      throw new BadLink('a storm makes its own membership changes');
    this.record = new Recorder(() => this.cluster.queue.now);
    this.cluster = new CoreCluster(settings, [() => this.record, ...this.#checkers()]);
    this.cluster.network.observer = this.record;
    this.#switchBugs(setup.bugs);
    if (setup.mode === 'calm') startClients(this.cluster, this.record);
    this.#events = this.cluster.events();
    switchPlantedBugs(this.#switches);
    this.#step();
  }

  get setup(): Setup {
    return this.#setup;
  }

  /** The time up to which the run has been simulated. */
  get end(): number {
    return this.#end;
  }

  get isOver(): boolean {
    return this.#isOver || this.#end >= TIME_MAX;
  }

  /** What was thrown, if that has stopped the run early. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  get breach(): Breach | undefined {
    const failure = this.#failure;
    // A follower refuses to drop committed writes before this invariant's checker can see it.
    if (failure instanceof CommittedLost && this.isCheckedAt(this.#end))
      return { rule: 'committed-never-truncated', message: failure.message };
    return failure && breachOf(failure);
  }

  /** Whether the violation of an invariant at this time stops the run. */
  isCheckedAt(at: number): boolean {
    return at < this.#setup.rulesUntil;
  }

  /** Simulates up to a time, or to the run's end. The result does not depend on the step size. */
  advance(time: number): this {
    const to = Math.min(Math.floor(time), TIME_MAX);
    const { queue } = this.cluster;
    switchPlantedBugs(this.#switches);
    for (const { at, command } of this.#setup.actions.slice(this.#actionsDone)) {
      if (at > to) break;
      this.#actionsDone++;
      this.#runUntil(at);
      // Run the action as its own event, or its messages would have the previous event's time.
      queue.after(Math.max(0, at - queue.now), () => this.#do(command));
    }
    this.#runUntil(to);
    return this;
  }

  /**
   * Returns the run with these commands at `at`, and without what the user did after it. For a time
   * in the past, it replays the run from the start, so that no state has to be copied.
   */
  branch(at: number, commands: readonly Command[]): Run {
    const past = rewind(this.#setup, at);
    const setup = { ...past, actions: [...past.actions, ...commands.map((command): Action => ({ at, command }))] };
    if (at < this.#end) return new Run(setup).advance(at);
    this.#setup = setup;
    return this.advance(at);
  }

  /** The checkers of all invariants. Their hooks are called only while the run is checked. */
  #checkers(): CheckerFactory[] {
    if (!this.isCheckedAt(0)) return [];
    const get = (checker: Checker, name: keyof Checker): unknown => {
      const hook = checker[name];
      if (typeof hook !== 'function') return hook;
      return (...args: unknown[]): unknown =>
        this.isCheckedAt(this.cluster.queue.now) && Reflect.apply(hook, checker, args);
    };
    return ALL_CHECKERS.map((create) => (world) => new Proxy(create(world), { get }));
  }

  #runUntil(to: number): void {
    const { queue } = this.cluster;
    while (!this.#isOver && queue.nextAt <= to) this.#step();
    this.#end = this.#isOver ? queue.now : Math.max(this.#end, to);
  }

  #step(): void {
    const { servers } = this.cluster;
    if (this.#setup.mode === 'calm') this.#paceDisks();
    try {
      this.#isOver = this.#events.next().done === true;
    } catch (error) {
      this.#isOver = true;
      // A random run repairs its faults and then checks liveness. A fault that the user adds after
      // that can prevent progress, which is not a protocol bug.
      if (breachOf(error).rule !== 'liveness' || !this.#isHandledLate) this.#failure = error as Error;
      if (error instanceof CommittedLost && !this.isCheckedAt(this.cluster.queue.now))
        this.record.onCommittedLost(error);
      // The exception interrupted the event before the recorder was notified, so refresh all
      // servers.
      servers.forEach(this.record.touch);
    }
    this.record.afterEvent(servers, this.#bugs);
  }

  #do(command: Command): void {
    const [verb, rest] = command.split('.') as [ServerVerb | 'cut' | 'mend' | 'bugs' | 'voters', string];
    if (verb === 'bugs') return this.#switchBugs(rest);
    if (verb === 'voters') return this.#changeVoters([...new Set(serversOf(command))]);
    const { servers, network, faults } = this.cluster;
    this.#isHandledLate ||= faults.isOver;
    const [id, peer] = serversOf(command) as [number, number?];
    const server = servers[id - 1]!;
    const peers = peer === undefined ? servers.filter((other) => other !== server).map((other) => other.id) : [peer];
    const links = [...peers.map((to): Link => [id, to]), ...peers.map((from): Link => [from, id])];
    switch (verb) {
      case 'kill':
        return server.crash();
      case 'start':
        return server.start();
      case 'freeze':
        return server.pause();
      case 'wake':
        return server.resume();
      case 'part':
      case 'cut':
        return network.cut(links, false);
      case 'join':
      case 'mend':
        return network.heal(links);
    }
  }

  /** Asks the leader for these voters, and makes the others observers. Needs a leader. */
  #changeVoters(voters: readonly ServerId[]): void {
    const { servers } = this.cluster;
    const members = servers.map(({ id }) => ({ id, address: `server-${id}`, wantsVote: true }));
    for (const server of servers.filter(({ isLeading }) => isLeading)) {
      const basedOn = server.core?.memberList?.zxid ?? ZXID_ZERO;
      server.input({ kind: 'changeMembers', ticket: ++this.#changes, change: { basedOn, voters, members } });
    }
  }

  #switchBugs(bugs: string): void {
    this.#bugs = bugs;
    this.#switches.clear();
    // What a bug leaves behind must show its loss, also after the bug has been switched off.
    this.#switches.add('no-assertions');
    for (const name of switchesOf(bugs)) this.#switches.add(name);
  }

  /**
   * Slows the disks of serving followers for `ack-before-durable`. Others must stay fast to elect.
   */
  #paceDisks(): void {
    const acksEarly = this.#switches.has('ack-before-durable');
    for (const server of this.cluster.servers) {
      const isSlow = acksEarly && server.core?.status.serving === true && !server.isLeading;
      server.diskSettings = isSlow ? SLOW_DISK : CALM_DISK;
    }
  }
}

export function breachOf(error: unknown): Breach {
  if (error instanceof Violation)
    return { rule: error.property, message: error.message.slice(error.property.length + 2) };
  return error instanceof ConsensusFault
    ? { rule: 'assertion', message: error.message }
    : { rule: 'error', message: String(error) };
}

const WRITE_EVERY_UNITS = 240;

/** In a run without random faults, clients write steadily to every server that claims to lead. */
function startClients({ queue, servers }: CoreCluster, recorder: Recorder): void {
  let ticket = 0;
  const write = (): void => {
    for (const server of servers) {
      if (server.core === undefined || server.paused || !isServingLeader(server.core.status)) continue;
      const payload = new Uint8Array(1);
      recorder.onRequest(server.id, payload);
      queue.after(CLIENT_UNITS, () =>
        server.input({ kind: 'propose', ticket: ++ticket, count: 1, payload, timeMs: 0 }),
      );
    }
    queue.after(WRITE_EVERY_UNITS, write);
  };
  queue.after(WRITE_EVERY_UNITS / 2, write);
}
