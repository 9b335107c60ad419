/**
 * Random tests of a queue's promises, while consumers abort, crash, are cut off and expire: items
 * start in order, none has two live consumers, none is lost, and none waits while a consumer idles.
 */
import { enqueue, isZklError, Queue, type Client, type QueueItem, type Session } from '@zkl/client-sdk';
import { sample } from '@zkl/dev-tools/sample';
import { seedRange } from '@zkl/dev-tools/seeds';
import { Random } from '@zkl/testing/virtual-time';
import { expect } from 'vitest';
import { type Clients, sleep, timedTests } from './timed-test.ts';

const PHASES = 10;
/** Long enough for a client to reconnect. */
const QUIET_MS = 3_000;

/** One application process. */
interface Worker {
  readonly client: Client;
  readonly session: Session;
}

class Scene {
  readonly violations: unknown[] = [];
  readonly #random: Random;
  readonly #clients: Clients;
  readonly #workers: Worker[] = [];
  /** The calls of `take` in progress. */
  readonly #waiting = new Map<AbortController, Worker>();
  readonly #held = new Map<QueueItem, Worker>();
  readonly #lastTokens = new Map<string, bigint>();
  readonly #pending: Promise<unknown>[] = [];
  #count = 0;

  constructor(random: Random, clients: Clients) {
    this.#random = random;
    this.#clients = clients;
  }

  /** None of them waits for its calls, so the next one meets them at any step. */
  readonly actions: Record<string, () => unknown> = {
    put: () => this.#repeat(() => this.#pending.push(enqueue(this.#clients.admin, '/queue', `${this.#count++}`))),
    take: () => {
      const worker = this.#random.pick(this.#workers);
      this.#repeat(() => this.#take(worker));
    },
    finish: () => this.#repeat(() => this.#finish()),
    abort: () => this.#waiting.size > 0 && this.#random.pick([...this.#waiting.keys()]).abort(),
  };

  readonly faults: Record<string, () => Promise<void>> = {
    crash: () => this.#replace(({ client }) => this.#clients.cluster.crash(client)),
    expire: () => this.#replace(({ session }) => this.#clients.cluster.expireSession(session)),
    freeze: () =>
      this.#replace(async ({ client, session }) => {
        this.#clients.cluster.isolate(client);
        await this.#clients.cluster.expireSession(session);
        this.#clients.cluster.heal();
      }),
  };

  async addWorker(): Promise<void> {
    const client = this.#clients.client({ stream: this.#random.below(4) !== 0 });
    this.#workers.push({ client, session: await client.session() });
  }

  async check(): Promise<void> {
    await Promise.all(this.#pending.splice(0));
    await sleep(QUIET_MS);
    const [items, claims, takers] = await Promise.all(
      ['items', 'claims', 'takers'].map((name) => this.#clients.childrenOf(`/queue/${name}`)),
    );
    const [held, waiting] = [this.#held, this.#waiting].map(
      (calls) => [...calls.values()].filter((worker) => this.#workers.includes(worker)).length,
    );
    expect(this.violations).toEqual([]);
    expect([claims!.length, takers!.length]).toEqual([held, waiting]);
    expect(Math.min(items!.length - claims!.length, waiting!)).toBe(0);
  }

  /** Takes all that is left. Every item must then have started. */
  async drain(): Promise<void> {
    for (let at = 0; at < this.#count; at++) this.#take(this.#workers[0]!);
    await this.check();
    expect(this.#lastTokens.size).toBe(this.#count);
  }

  #repeat(action: () => unknown): void {
    for (let left = this.#random.between(1, 5); left > 0; left--) action();
  }

  async #replace(end: (worker: Worker) => Promise<void>): Promise<void> {
    const [worker] = this.#workers.splice(this.#random.below(this.#workers.length), 1);
    await end(worker!);
    await this.addWorker();
  }

  #take(worker: Worker): void {
    const stop = new AbortController();
    this.#waiting.set(stop, worker);
    void new Queue(worker.session, '/queue')
      .take({ signal: stop.signal })
      .then(
        (item) => this.#start(item, worker),
        (error: unknown) => error === stop.signal.reason || this.#onError(error, worker),
      )
      .finally(() => this.#waiting.delete(stop));
  }

  #start(item: QueueItem, worker: Worker): void {
    const text = item.text();
    if (!this.#workers.includes(worker)) return;
    for (const [other, holder] of this.#held)
      if (other.text() === text && this.#workers.includes(holder)) this.violations.push(`${text} has two consumers`);
    if (item.token <= (this.#lastTokens.get(text) ?? 0n)) this.violations.push(`the token of ${text} did not rise`);
    this.#lastTokens.set(text, item.token);
    this.#held.set(item, worker);
  }

  #finish(): void {
    if (this.#held.size === 0) return;
    const [item, worker] = this.#random.pick([...this.#held]);
    this.#held.delete(item);
    const finishing = this.#random.below(3) === 0 ? item.release() : item.acknowledge();
    this.#pending.push(finishing.catch((error: unknown) => this.#onError(error, worker)));
  }

  #onError(error: unknown, worker: Worker): void {
    if (this.#workers.includes(worker) || !isZklError(error)) this.violations.push(error);
  }
}

const it = timedTests();

for (const seed of seedRange(sample(1, 6, 200))) {
  it(`a queue keeps its promises with seed ${seed}`, async (clients) => {
    const { admin } = clients;
    const random = new Random(seed);
    const scene = new Scene(random, clients);
    // Persistent parents keep their sequence numbers while the queue is empty.
    const { zxid } = await admin.put('/queue/items', '');
    await admin.put('/queue/claims', '');
    const claimed = new Set<string>();
    const claims = admin.watch('/queue/claims', { scope: 'subtree', types: ['created'], from: zxid });
    void claims.forEach(
      (event) => void (event.type === 'created' && /\d$/.test(event.path) && claimed.add(event.path)),
    );
    for (let left = random.between(1, 3); left > 0; left--) await scene.addWorker();
    for (let phase = 0; phase < PHASES; phase++) {
      for (let left = random.between(2, 8); left > 0; left--) {
        await random.pick(Object.values(random.below(8) === 0 ? scene.faults : scene.actions))();
        for (let trips = random.below(3); trips > 0; trips--) await admin.exists('/');
      }
      await scene.check();
    }
    await scene.drain();
    claims.close();
    expect([...claimed]).toEqual([...claimed].sort());
  });
}
