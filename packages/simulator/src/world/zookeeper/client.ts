import { Random } from '@zkl/testing/virtual-time';
import { LEVEL_OF_ZOOKEEPER } from '@zkl/wire';
import { CONNECTION_LOSS, ERROR } from '@zkl/zookeeper/testing';
import { CLIENTS_FROM, type Party } from '../network.ts';
import type { NetworkNode } from '../server-network.ts';
import { LOCK, lockActor } from './lock-actor.ts';
import { addWatch, create, drawOperation, drawRead, getData, GROUP, ROOT, SYNC, userOf } from './operations.ts';
import type { Operation } from '../zookeeper-records.ts';
import { ZooKeeperSession } from './session.ts';
import type { ZooKeeperSettings } from '../zookeeper-settings.ts';
import type { ClientProcess, ZooKeeperContext } from './context.ts';
import { SuspendableProcess } from '../suspendable-process.ts';

/** One process of a program that uses ZooKeeper's protocol, with one session at a time. */
export class ZooKeeperClient implements ClientProcess {
  readonly name: string;
  readonly user: string;
  readonly party: Party;
  readonly process: SuspendableProcess;
  readonly node: NetworkNode;
  readonly context: ZooKeeperContext;
  readonly settings: ZooKeeperSettings;
  readonly random: Random;
  readonly isUnary = false;
  hasWritten = false;
  isStopping = false;
  readonly #actors = new Set<string>();
  #session: ZooKeeperSession | undefined;
  #values = 0;

  /** @param slot - The slots of ZooKeeper clients follow those of native clients. */
  constructor(slot: number, incarnation: number, context: ZooKeeperContext) {
    const { settings, machine, network } = context;
    this.user = userOf(slot - settings.clients);
    this.name = `${this.user}.${incarnation}`;
    this.party = CLIENTS_FROM + slot;
    this.context = context;
    this.settings = settings.zookeeper!;
    this.random = new Random(settings.seed, 30_000 + 100 * incarnation + slot);
    const rate = 1 + settings.skew * (2 * this.random.fraction() - 1);
    this.process = new SuspendableProcess(`client ${this.name}`, machine, rate, settings.lateMax);
    this.node = { id: this.party, process: this.process, network, bounds: settings.bounds };
  }

  get isIdle(): boolean {
    return !this.process.isAlive || this.#actors.size === 0;
  }

  get busyWith(): readonly string[] {
    return [...this.#actors];
  }

  start(): void {
    this.log('starts');
    this.#act('sessions', async () => {
      while (!this.isStopping) await this.#useSession((this.#session = new ZooKeeperSession(this)));
    });
  }

  /** Ends the program. A session that it has must first be resumed, or reported as expired. */
  stop(): void {
    this.process.soon(() => {
      this.isStopping = true;
      if (this.#session?.record === undefined) this.#session?.abandon();
      else this.#session.wake();
    });
  }

  /** After everything has settled, a new session must be able to write. */
  lastCalls(): void {
    if (this.context.committed.level < LEVEL_OF_ZOOKEEPER) return;
    this.#act('the last calls', async () => {
      for (let isServed = false; !isServed;) {
        const session = new ZooKeeperSession(this);
        isServed = await this.#complete(session, () => create(ROOT, this.newValue()));
        await session.close();
      }
    });
  }

  kill(): void {
    this.log('dies');
    this.process.kill();
    this.context.network.abandonAll(this.party);
  }

  newValue(): string {
    return `${this.name}:${++this.#values}`;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => setTimeout(resolve, ms));
  }

  log(text: string): void {
    this.context.trace.line(0, `${this.name} ${text}`);
  }

  #act(name: string, work: () => Promise<void>): void {
    this.#actors.add(name);
    // If the task rejects, the rejection is unhandled, and the simulator reports that as a
    // violation.
    this.process.soon(() => void work().then(() => this.#actors.delete(name)));
  }

  async #useSession(session: ZooKeeperSession): Promise<void> {
    const { random, settings } = this;
    // The client has seen no zxid yet, so the next server may not even know the session.
    if ((await session.connected()) && random.chance(settings.moveRate)) session.move();
    for (const path of [ROOT, GROUP, LOCK]) {
      if (this.context.committed.at(path, Infinity) === undefined)
        await this.#complete(session, () => create(path, this.newValue()));
    }
    if (random.chance(0.6) && (await session.connected()))
      void session.send(addWatch(random.pick([ROOT, ROOT, GROUP]), random.pick(['persistent', 'recursive'] as const)));
    let batchesLeft = random.between(1, 2 * settings.batchesPerSession);
    const shouldContinue = (): boolean => batchesLeft > 0 && !this.isStopping;
    const isReadOnly = random.chance(settings.readOnlyRate);
    const locking = settings.locks && !isReadOnly ? lockActor(this, session, shouldContinue) : undefined;
    for (; shouldContinue() && (await session.connected()); batchesLeft--) await this.#sendBatch(session, isReadOnly);
    session.wake();
    await locking;
    // The response to this read must come after all events that are still due.
    if (await this.#complete(session, () => SYNC)) await this.#complete(session, () => getData(ROOT));
    await session.close();
  }

  async #sendBatch(session: ZooKeeperSession, isReadOnly: boolean): Promise<void> {
    const { random, settings } = this;
    let last: Promise<unknown> | undefined;
    for (let left = random.between(1, settings.pipelineMax); left > 0; left--) {
      last = session.send(isReadOnly ? drawRead(this) : drawOperation(this));
      if (random.chance(0.2)) await this.sleep(random.below(5));
    }
    if (random.chance(settings.moveRate)) {
      await this.sleep(random.below(20));
      return session.move();
    }
    if (random.chance(0.7)) await last;
    // Sometimes pause for long, because only an idle client sends pings.
    await this.sleep(random.below(random.chance(0.05) ? settings.sessionTimeoutMs : 2 * settings.thinkMs));
  }

  /** Repeats a request until it has a response. Resolves to false if the session ends. */
  async #complete(session: ZooKeeperSession, makeOperation: () => Operation): Promise<boolean> {
    while (await session.connected()) {
      const { error } = await session.send(makeOperation());
      if (error !== CONNECTION_LOSS && error !== ERROR.systemError) return true;
      await this.sleep(this.settings.reconnectMs);
    }
    return false;
  }
}
