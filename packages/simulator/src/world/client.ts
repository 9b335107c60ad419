import type { Client, Session } from '@zkl/client-sdk';
import { createClientOver } from '@zkl/client-sdk/channels';
import type { Random } from '../shared/random.js';
import type { Trace } from '../shared/trace.js';
import type { CommittedLog } from '../shared/committed-log.js';
import type { ChannelHooks } from './channel-hooks.js';
import { SimulatedChannel } from './simulated-channel.js';
import type { CallServer } from './server-connection.js';
import { VirtualProcess, type Machine } from './virtual-process.js';
import type { CallRecord, HoldRecord, SessionRecord, WatchRecord, WorkerRecord } from './records.js';
import type { WatchStep } from '@zkl/client-sdk';
import { CLIENTS_FROM, type Party, type WorldNetwork } from './network.js';
import type { WorldHistory } from './client-history.js';
import { KnownAddresses } from './members/known-addresses.js';
import { addressOf } from './shared-options.js';
import type { WorldSettings } from './settings.js';
import { plantInChannel } from './planted-channel.js';
import { WithoutClusterUuid } from './planted-identity.js';

/** What a client's program does. */
interface Program {
  startActors(client: WorldClient): void;
  /** When everything has settled. */
  lastCalls(client: WorldClient): void;
}

/** What a client needs of the world, and tells it. */
export interface WorldClientContext {
  readonly program: Program;
  readonly settings: WorldSettings;
  readonly machine: Machine;
  readonly trace: Trace;
  readonly network: WorldNetwork;
  readonly committed: CommittedLog;
  readonly history: WorldHistory;
  /** Sessions that an operator ended. */
  readonly forced: ReadonlySet<number>;
  /** Replaces the hooks of the client's channels, to imitate the SDK of an earlier release. */
  readonly makeHooks?: (() => ChannelHooks) | undefined;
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

/** One run of a client's process: the production SDK, whole, and a program that uses it. */
export class WorldClient {
  readonly name: string;
  readonly party: Party;
  readonly process: VirtualProcess;
  readonly context: WorldClientContext;
  readonly client: Client;
  /** Another client of the program, by which it only watches: nothing that it waits for tells of a dead connection. */
  readonly listener: Client;
  /** Whether its calls are requests of their own. */
  readonly isUnary: boolean;
  /** Aborted when the program is to come to an end. */
  readonly stopping = new AbortController();
  readonly watches: WatchRecord[] = [];
  /** A server has answered a write of it: from then on it knows whose data it works with. */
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
    this.process = new VirtualProcess(`client ${this.name}`, machine, rate, settings.lateMax);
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
      server: machine.random.chance(settings.pinnedShare) ? machine.random.between(1, settings.servers) : undefined,
      writesInFlightMax: bounds.writesInFlightMax,
      readsInFlightMax: bounds.readsInFlightMax,
    };
    const before = machine.running;
    machine.running = process;
    const open = ({ url }: { readonly url: string }): SimulatedChannel => {
      const to = Number(/10\.0\.0\.(\d+)/.exec(url)?.[1]);
      const bufferedBytesMax = bounds.channelBytesMax;
      const { serverAt } = context;
      const [usual, withoutUuid] = [context.makeHooks?.() ?? planted(to), new WithoutClusterUuid()];
      const hooks = (): ChannelHooks => (serverAt(to)?.knowsClusterUuid === false ? withoutUuid : usual);
      return new SimulatedChannel(
        {
          process,
          network,
          party,
          bufferedBytesMax,
          serverAt,
          onSend: (server, message) => hooks().onSend(server, message),
          onMessage: (server, message) => hooks().onMessage(server, message),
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

  /** Its program has come to an end, or its process has. */
  get isIdle(): boolean {
    return !this.process.isAlive || this.#actors.size === 0;
  }

  /** Whether it could still reach the cluster if only these addresses were left. */
  knowsAnyOf(addresses: readonly string[]): boolean {
    return !this.process.isAlive || this.#known.every((known) => known.hasAnyOf(addresses));
  }

  /** What it still does. */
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

  /** The program is to end in good order. */
  stop(): void {
    this.process.soon(() => this.stopping.abort(new Error('the program ends')));
  }

  /** When everything has settled: each client is served once more. */
  lastCalls(): void {
    this.process.soon(() => this.context.program.lastCalls(this));
  }

  kill(): void {
    this.log('dies');
    this.process.kill();
    this.context.network.abandonAll(this.party);
    for (const watch of this.watches) watch.isOver = true;
  }

  /** Something that the program does beside other things, until it ends. Whatever it throws is a violation. */
  act(name: string, work: () => Promise<void>): void {
    this.#actors.add(name);
    this.background(name, async () => {
      await work();
      this.#actors.delete(name);
    });
  }

  /** The same, that does not come to an end. */
  background(name: string, work: () => Promise<void>): void {
    work().catch((error: unknown) => {
      const description = error instanceof Error ? (error.stack ?? error.message) : String(error);
      if (this.process.isAlive) this.context.violate('no-unexpected-error', `${this.name}, ${name}: ${description}`);
    });
  }

  /** What nobody else ever writes. */
  newValue(): string {
    return `${this.name}:${++this.#values}`;
  }

  /** The number of the next call of a lane. */
  nextNumber(stream: string): number {
    const number = (this.#numbers.get(stream) ?? 0) + 1;
    this.#numbers.set(stream, number);
    return number;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => setTimeout(resolve, ms));
  }

  /** A session whose client is not told that it is over, but would see it when it looks. */
  recordSession(session: Session): void {
    this.context.onSession({ client: this, id: Number(session.id), isOver: () => this.isSessionOver(session) });
  }

  /** Whether it is over, or would be found to be by whoever looks. */
  isSessionOver(session: Session): boolean {
    const { process } = this;
    const { machine } = this.context;
    if (!process.isAlive) return true;
    const before = machine.running;
    machine.running = process;
    const { remainingMs } = session;
    machine.running = before;
    return remainingMs === 0;
  }

  log(text: string): void {
    this.context.trace.line(0, `${this.name} ${text}`);
  }
}
