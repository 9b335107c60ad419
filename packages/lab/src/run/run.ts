import { CommittedLost, ConsensusFault, ZXID_ZERO, type ServerId } from '@zkl/consensus';
import {
  ALL_CHECKERS,
  CoreCluster,
  serverCount,
  switchPlantedBugs,
  Violation,
  type Events,
  type Link,
} from '@zkl/simulator/core';
import { startClients } from './clients.js';
import { BadLink, serversOf, TIME_MAX, type Action, type Deed, type ServerVerb, type Setup } from './moment.js';
import { Recorder } from './recorder.js';
import { CALM_DISK, settingsOf, SLOW_DISK, switchesOf } from './weather.js';

/** Why a run has stopped before its time. */
export interface Breach {
  /** The name of an invariant; `assertion` for one of the core itself, `error` for all else. */
  readonly rule: string;
  readonly message: string;
}

/** One course of events: a simulated cluster, what is done to it, and the record of it. */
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
  #breach: Breach | undefined;

  /** @throws {BadLink} When the setup names what this cluster does not have. */
  constructor(setup: Setup) {
    this.#setup = setup;
    const settings = settingsOf(setup, this.#switches);
    const stranger = setup.actions.flatMap(({ deed }) => serversOf(deed)).find((id) => id > serverCount(settings));
    if (stranger !== undefined) throw new BadLink(`this cluster has no server ${stranger}`);
    if (setup.weather === 'storm' && setup.actions.some(({ deed }) => deed.startsWith('voters.')))
      throw new BadLink('a storm makes its own membership changes');
    this.record = new Recorder(() => this.cluster.queue.now);
    this.cluster = new CoreCluster(settings, [() => this.record, ...(setup.hasRules ? ALL_CHECKERS : [])]);
    this.cluster.network.observer = this.record;
    this.#switchBugs(setup.bugs);
    if (setup.weather === 'calm') startClients(this.cluster, this.record);
    this.#events = this.cluster.events();
    switchPlantedBugs(this.#switches);
    this.#step();
  }

  get setup(): Setup {
    return this.#setup;
  }

  /** Up to here it has been played. */
  get end(): number {
    return this.#end;
  }

  get isOver(): boolean {
    return this.#isOver || this.#end >= TIME_MAX;
  }

  get breach(): Breach | undefined {
    return this.#breach;
  }

  /** Plays on up to a time, or to its end. In which steps that is done makes no difference. */
  advance(time: number): this {
    const to = Math.min(Math.floor(time), TIME_MAX);
    const { queue } = this.cluster;
    switchPlantedBugs(this.#switches);
    for (const { at, deed } of this.#setup.actions.slice(this.#actionsDone)) {
      if (at > to) break;
      this.#actionsDone++;
      this.#runUntil(at);
      // It is an event of its own. Else its messages would set out at the time of the last event.
      queue.after(Math.max(0, at - queue.now), () => this.#do(deed));
    }
    this.#runUntil(to);
    return this;
  }

  /**
   * The run in which these deeds are done at `at`, and nothing of what was planned for later. For a
   * time in the past that is a new run, played from the start: no state has to be copied.
   */
  branch(at: number, deeds: readonly Deed[]): Run {
    const past = this.#setup.actions.filter((action) => action.at <= at);
    const setup = { ...this.#setup, actions: [...past, ...deeds.map((deed): Action => ({ at, deed }))] };
    if (at < this.#end) return new Run(setup).advance(at);
    this.#setup = setup;
    return this.advance(at);
  }

  #runUntil(to: number): void {
    const { queue } = this.cluster;
    while (!this.#isOver && queue.nextAt <= to) this.#step();
    this.#end = this.#isOver ? queue.now : Math.max(this.#end, to);
  }

  #step(): void {
    const { servers } = this.cluster;
    if (this.#setup.weather === 'calm') this.#paceDisks();
    try {
      this.#isOver = this.#events.next().done === true;
    } catch (error) {
      this.#isOver = true;
      const breach = breachOf(error);
      // A random run repairs its faults and then checks liveness. A fault that the user adds after
      // that can prevent progress, which is not a protocol bug.
      if (breach.rule !== 'liveness' || !this.#isHandledLate) this.#breach = breach;
      if (error instanceof CommittedLost) this.record.onCommittedLost(error);
      // The exception interrupted the event before the recorder was notified, so refresh all
      // servers.
      servers.forEach(this.record.touch);
    }
    this.record.afterEvent(servers, this.#bugs);
  }

  #do(deed: Deed): void {
    const [verb, rest] = deed.split('.') as [ServerVerb | 'cut' | 'mend' | 'bugs' | 'voters', string];
    if (verb === 'bugs') return this.#switchBugs(rest);
    if (verb === 'voters') return this.#changeVoters([...new Set(serversOf(deed))]);
    const { servers, network, faults } = this.cluster;
    this.#isHandledLate ||= faults.isOver;
    const [id, peer] = serversOf(deed) as [number, number?];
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

  /** The other servers become observers. Without a leader, nothing happens. */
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
    for (const name of switchesOf(bugs)) this.#switches.add(name);
  }

  /** Disks are slow only under followers that serve: else no election would end in time. */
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
