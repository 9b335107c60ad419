/**
 * Random tests of the promise of the poll that serves locks beyond the limit on watches: every lost
 * lock is noticed, and no held lock is reported lost.
 */
import type { Client, Holding, Session } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { sample } from '@zkl/dev-tools/sample';
import { seedRange } from '@zkl/dev-tools/seeds';
import { Random } from '@zkl/testing/virtual-time';
import { describe, expect, vi } from 'vitest';
import { type Clients, overflowHistory, refusal, SHORT_HISTORY, sleep, timedTests } from './timed-test.ts';

/** The poll reads the change history only if it has more than 128 locks. */
const FIRST_COUNT = 145;
const PARENTS = ['/rooms/a', '/rooms/b', '/rooms/a/inner', '/rooms/ab', '/elsewhere'];
const PHASES = 15;
/** The round that was under way, and one more. A response is up to `DELAY_MS_MAX` late in each. */
const NOTICE_MS = 2_500;
const DELAY_MS_MAX = 400;

interface Held {
  readonly parent: string;
  readonly path: string;
  readonly holding: Holding;
  isDeleted: boolean;
}

/** A session with many locks, what can happen to them, and which of them were really deleted. */
class Holder {
  readonly #random;
  readonly #clients;
  readonly #client;
  readonly #session;
  #locks: Held[] = [];
  #areReadsRefused = false;

  constructor(random: Random, clients: Clients, client: Client, session: Session) {
    this.#random = random;
    this.#clients = clients;
    this.#client = client;
    this.#session = session;
    // Late responses let the actions happen in the middle of a round.
    const multiRead = session.multiRead.bind(session);
    vi.spyOn(session, 'multiRead').mockImplementation(async (...args) => {
      if (this.#areReadsRefused && random.chance(0.5)) throw refusal('THROTTLED', true);
      const result = await multiRead(...args);
      await sleep(random.below(DELAY_MS_MAX));
      return result;
    });
  }

  readonly actions = {
    acquire: () => this.acquire(this.#random.pick(PARENTS), this.#random.pick([1, 1, 3, 20])),
    release: () => this.#release(this.#some(this.#random.pick([1, 1, 3, 20]))),
    // These have the watches, which then pass to locks of the poll.
    releaseOldest: () => this.#release(this.#locks.filter(({ isDeleted }) => !isDeleted).slice(0, 2)),
    deleteLock: () => this.#delete((path) => this.#clients.admin.deleteRecursive(path)),
    replaceEntry: () =>
      this.#delete(async (path) => {
        const { admin, childrenOf } = this.#clients;
        const entry = `${path}/${(await childrenOf(path))[0]}`;
        await admin.transaction().delete(entry).create(entry, null).commit();
      }),
    deleteOther: async () => {
      const path = `${this.#random.pick(PARENTS)}/other`;
      await this.#clients.admin.put(path, '');
      await this.#clients.admin.delete(path);
    },
    wait: () => sleep(this.#random.below(1_500)),
  };

  /** What the poll must recover from. Reads are refused until the next check. */
  readonly faults = {
    refuseSomeReads: async () => {
      this.#areReadsRefused = true;
      await Promise.all([this.actions.deleteLock(), sleep(NOTICE_MS)]);
    },
    overflowHistory: () => overflowHistory(this.#clients.admin),
    disconnect: async () => {
      this.#clients.cluster.isolate(this.#client);
      await Promise.all([this.actions.deleteLock(), this.actions.wait()]);
      this.#clients.cluster.heal();
      await this.#session.exists('/');
    },
  };

  async acquire(parent: string, count: number): Promise<void> {
    const acquireOne = async () => {
      const path = `${parent}/${this.#random.below(2 ** 30)}`;
      this.#locks.push({ parent, path, holding: await new Lock(this.#session, path).acquire(), isDeleted: false });
    };
    await Promise.all(Array.from({ length: count }, acquireOne));
  }

  /** Ends the faults, and returns the paths of the locks about which the holder is then wrong. */
  async check() {
    this.#areReadsRefused = false;
    await sleep(NOTICE_MS);
    const wrong = this.#locks.filter(({ holding, isDeleted }) => holding.signal.aborted !== isDeleted);
    this.#locks = this.#locks.filter(({ isDeleted }) => !isDeleted);
    return {
      unnoticed: wrong.filter(({ isDeleted }) => isDeleted).map(({ path }) => path),
      wronglyLost: wrong.filter(({ isDeleted }) => !isDeleted).map(({ path }) => path),
    };
  }

  /** The newest held locks of one parent. A parent with few locks is as likely as one with many. */
  #some(count: number): Held[] {
    const held = this.#locks.filter(({ isDeleted }) => !isDeleted);
    if (held.length === 0) return [];
    const parent = this.#random.pick([...new Set(held.map((lock) => lock.parent))]);
    return held.filter((lock) => lock.parent === parent).slice(-count);
  }

  async #release(locks: readonly Held[]): Promise<void> {
    expect(locks.filter(({ holding }) => holding.signal.aborted).map(({ path }) => path)).toEqual([]);
    this.#locks = this.#locks.filter((lock) => !locks.includes(lock));
    await Promise.all(locks.map(({ holding }) => holding.release()));
  }

  async #delete(remove: (path: string) => Promise<unknown>): Promise<void> {
    const candidates = this.#some(Infinity);
    if (candidates.length === 0) return;
    const lock = this.#random.pick(candidates);
    lock.isDeleted = true;
    await remove(lock.path);
  }
}

describe('locks beyond the limit on watches are lost exactly if their znode is deleted', () => {
  const it = timedTests({ limits: { watchesPerStreamMax: 4, ...SHORT_HISTORY.limits } });

  for (const seed of seedRange(sample(1, 4, 200))) {
    it(`with seed ${seed}`, async (clients) => {
      const random = new Random(seed);
      const client = clients.client({ stream: seed % 4 !== 0 });
      const holder = new Holder(random, clients, client, await client.session());
      await holder.acquire(PARENTS[0]!, FIRST_COUNT);
      // The poll has then read the change history of this parent alone.
      await sleep(NOTICE_MS);
      await holder.actions.deleteOther();
      await sleep(NOTICE_MS);
      const steps: string[] = [];
      for (let phase = 0; phase < PHASES; phase++) {
        for (let left = 1 + random.below(5); left > 0; left--) {
          const choices = Object.entries<() => unknown>(random.below(8) === 0 ? holder.faults : holder.actions);
          const [name, step] = random.pick(choices);
          steps.push(name);
          await step();
        }
        expect(await holder.check(), `after ${steps.join(', ')}`).toEqual({ unnoticed: [], wronglyLost: [] });
        steps.push('check');
      }
    });
  }
});
