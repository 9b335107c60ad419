import type { Client, Session } from '@zkl/client-sdk';
import { createClientOver } from '@zkl/client-sdk/internal/channels';
import type { Machine, Random } from '@zkl/testing/virtual-time';
import type { Trace } from '../shared/trace.ts';
import type { CommittedLog } from '../shared/committed-log.ts';
import type { ChannelHooks } from './channel-hooks.ts';
import { SimulatedChannel } from './simulated-channel.ts';
import type { CallServer } from './server-connection.ts';
import type { CallRecord, HoldRecord, SessionRecord, WatchRecord, WorkerRecord } from './checker-records.ts';
import type { WatchStep } from '@zkl/client-sdk';
import { CLIENTS_FROM, type Party, type WorldNetwork } from './network.ts';
import type { WorldHistory } from './client-history.ts';
import { KnownAddresses } from './known-addresses.ts';
import { addressOf } from './common-server-options.ts';
import type { WorldSettings } from './settings.ts';
import { plantInChannel } from './planted-channel.ts';
import { SuspendableProcess } from './suspendable-process.ts';

/** The workload of a simulated client. */
interface Program {
  startActors(client: WorldClient): void;
  /** Makes the calls that must succeed after all faults have ended. */
  lastCalls(client: WorldClient): void;
}

/** The parts of the simulation that a client uses, and the events that it reports. */
export interface WorldClientContext {
  readonly program: Program;
  readonly settings: WorldSettings;
  readonly machine: Machine;
  readonly trace: Trace;
  readonly network: WorldNetwork;
  readonly committed: CommittedLog;
  readonly history: WorldHistory;
  /** The ids of the sessions that the simulated operator has ended by force. */
  readonly forced: ReadonlySet<number>;
  /** Replaces the hooks of the client's channels, to imitate a proxy. */
  readonly makeHooks?: (() => ChannelHooks) | undefined;
  /** The only server that the client may use. By default the seed decides if there is one. */
  readonly pinnedTo?: number | undefined;
  /** The machines whose addresses a client is given when it starts. */
  seeds(): readonly Party[];
  readonly serverAt: (party: Party) => CallServer | undefined;
  onCall(call: CallRecord): void;
  onWatch(watch: WatchRecord): void;
  onStep(watch: WatchRecord, step: WatchStep): void;
  onSession(session: SessionRecord): void;
  onHeld(hold: HoldRecord): void;
  onWorker(worker: WorkerRecord): void;
  onMirror(client: WorldClient, path: string, zxid: number, znodes: ReadonlyMap<string, string | null>): void;
  count(what: string): void;
  violate(property: string, message: string): void;
}

/** One simulated client process: the production SDK, and a workload that uses it. */
export class WorldClient {
  readonly name: string;
  readonly party: Party;
  readonly process: SuspendableProcess;
  readonly context: WorldClientContext;
  readonly client: Client;
  /** A second SDK client that only watches, so no failing call reveals a dead connection to it. */
  readonly listener: Client;
  /** Whether the client sends unary requests instead of using a stream. */
  readonly isUnary: boolean;
  /** Aborted when the client is asked to finish its workload. */
  readonly stopping = new AbortController();
  readonly watches: WatchRecord[] = [];
  /** True once a write has succeeded, so that the client knows the cluster UUID. */
  hasWritten = false;
  readonly #actors = new Set<string>();
  readonly #numbers = new Map<string, number>();
  readonly #known: readonly KnownAddresses[];
  #values = 0;

  constructor(slot: number, incarnation: number, context: WorldClientContext) {
    const { settings, machine, network } = context;
    this.name = `c${slot}.${incarnation}`;
    this.party = CLIENTS_FROM + slot;
    this.context = context;
    const rate = 1 + settings.skew * (2 * machine.random.fraction() - 1);
    this.process = new SuspendableProcess(`client ${this.name}`, machine, rate, settings.lateMax);
    this.process.countsSleep = !settings.plantedBugs.has('sleep-is-not-counted');
    this.isUnary = machine.random.chance(settings.unaryShare);
    const planted = plantInChannel(settings.plantedBugs, machine.random);
    const { process, party } = this;
    const { bounds } = settings;
    const options = {
      endpoints: context.seeds().map(addressOf),
      timeoutMs: settings.callTimeoutMs,
      attemptTimeoutMs: settings.attemptTimeoutMs,
      leaderAfterCalls: settings.leaderAfterCalls,
      stream: !this.isUnary,
      server: machine.random.chance(settings.pinnedShare)
        ? machine.random.between(1, settings.servers)
        : context.pinnedTo,
      writesInFlightMax: bounds.writesInFlightMax,
      readsInFlightMax: bounds.readsInFlightMax,
    };
    const before = machine.running;
    machine.running = process;
    const open = ({ url }: { readonly url: string }): SimulatedChannel => {
      const to = Number(/10\.0\.0\.(\d+)/.exec(url)?.[1]);
      const bufferedBytesMax = bounds.channelBytesMax;
      const { serverAt } = context;
      const hooks = context.makeHooks?.() ?? planted(to);
      return new SimulatedChannel(
        {
          process,
          network,
          party,
          bufferedBytesMax,
          serverAt,
          onSend: (server, message) => hooks.onSend(server, message),
          onMessage: (server, message) => hooks.onMessage(server, message),
        },
        to,
      );
    };
    const [own, listeners] = [new KnownAddresses(options.endpoints), new KnownAddresses(options.endpoints)];
    this.#known = settings.watches > 0 ? [own, listeners] : [own];
    this.client = createClientOver((target) => own.watch(open(target)), options, bounds.client);
    this.listener = createClientOver((target) => listeners.watch(open(target)), options, bounds.client);
    machine.running = before;
  }

  get random(): Random {
    return this.context.machine.random;
  }

  get now(): number {
    return this.context.machine.queue.now;
  }

  /** True once the client's workload has finished, or its process has died. */
  get isIdle(): boolean {
    return !this.process.isAlive || this.#actors.size === 0;
  }

  /** Whether the client could still reach the cluster if only these addresses were left. */
  knowsAnyOf(addresses: readonly string[]): boolean {
    return !this.process.isAlive || this.#known.every((known) => known.hasAnyOf(addresses));
  }

  /** The names of the client's concurrent tasks (actors) that are still running. */
  get busyWith(): readonly string[] {
    return [...this.#actors];
  }

  start(): void {
    this.log('starts');
    for (const client of [this.client, this.listener]) {
      client.onHistory(({ before, now }) => {
        if (before === now) this.context.violate('no-false-rollback', `${this.name} received a report of a rollback`);
      });
    }
    this.process.soon(() => this.context.program.startActors(this));
  }

  /** Asks the client to finish its workload. */
  stop(): void {
    this.process.soon(() => this.stopping.abort(new Error('the program ends')));
  }

  /** Makes the calls that must succeed after all faults have ended. */
  lastCalls(): void {
    this.process.soon(() => this.context.program.lastCalls(this));
  }

  kill(): void {
    this.log('dies');
    this.process.kill();
    this.context.network.abandonAll(this.party);
    for (const watch of this.watches) watch.isOver = true;
  }

  /** Starts an actor, which the simulation waits for. Any error that it throws is a violation. */
  act(name: string, work: () => Promise<void>): void {
    this.#actors.add(name);
    this.background(name, async () => {
      await work();
      this.#actors.delete(name);
    });
  }

  /**
   * Starts a task that the simulation does not wait for. Any error that it throws is a violation.
   */
  background(name: string, work: () => Promise<void>): void {
    work().catch((error: unknown) => {
      const description = error instanceof Error ? (error.stack ?? error.message) : String(error);
      if (this.process.isAlive) this.context.violate('no-unexpected-error', `${this.name}, ${name}: ${description}`);
    });
  }

  /** Returns a value that nothing else in the simulation writes. */
  newValue(): string {
    return `${this.name}:${++this.#values}`;
  }

  /** Returns the sequence number of the next call on a stream. */
  nextNumber(stream: string): number {
    const number = (this.#numbers.get(stream) ?? 0) + 1;
    this.#numbers.set(stream, number);
    return number;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => setTimeout(resolve, ms));
  }

  /** Registers a session with the checkers, which can then ask whether it has expired. */
  recordSession(session: Session): void {
    this.context.onSession({
      client: this,
      id: Number(session.id),
      kind: this.isUnary ? 'unary' : 'stream',
      remainingMs: () => this.#remainingMsOf(session),
      isOver: () => this.isSessionOver(session),
    });
  }

  /** Whether the client would find the session expired if it checked its clock now. */
  isSessionOver(session: Session): boolean {
    return this.#remainingMsOf(session) === 0;
  }

  #remainingMsOf(session: Session): number {
    const { process } = this;
    return process.isAlive ? this.onOwnClock(() => session.remainingMs) / process.clockRate : 0;
  }

  /** Lets a checker read a property of the SDK that depends on this client's clock. */
  onOwnClock<T>(read: () => T): T {
    const { machine } = this.context;
    const before = machine.running;
    machine.running = this.process;
    const value = read();
    machine.running = before;
    return value;
  }

  log(text: string): void {
    this.context.trace.line(0, `${this.name} ${text}`);
  }
}
