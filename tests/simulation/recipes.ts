// The guarantees of the recipes that have no page of their own, under faults of their processes.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { isZklError, jsonCodec, runOnce, ServiceDirectory, withLock, type Session } from '@zkl/client-sdk';
import { Barrier } from '@zkl/client-sdk/recipes/barrier';
import { claim } from '@zkl/client-sdk/recipes/claim';
import { Counter } from '@zkl/client-sdk/recipes/counter';
import { DoubleBarrier } from '@zkl/client-sdk/recipes/double-barrier';
import { Group } from '@zkl/client-sdk/recipes/group';
import { LeaderElection } from '@zkl/client-sdk/recipes/leader-election';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { MultiLock } from '@zkl/client-sdk/recipes/multi-lock';
import { ReadWriteLock } from '@zkl/client-sdk/recipes/read-write-lock';
import { Semaphore, withPermit } from '@zkl/client-sdk/recipes/semaphore';
import type { Scenario, SimulatedProcess, Simulation } from '@zkl/testing/simulation';
import { expectFault, FencedCounter, increment, NAMES, repeat, startAll, survive, type Scenarios } from './support.ts';

type Held = { readonly signal: AbortSignal } & AsyncDisposable;

/** Repeats the work in each process, with a new session each time. */
function inSessions(sim: Simulation, work: (session: Session, p: SimulatedProcess) => Promise<void>): void {
  startAll(sim, (p) => {
    const client = p.client();
    return repeat(p, async () => {
      await using session = await client.session();
      await work(session, p);
    });
  });
}

/** The holders whose signals are not aborted must never weigh more than `capacity` together. */
const limitsHolders =
  (
    capacity: number,
    acquire: (session: Session, name: string) => Promise<Held>,
    weightOf = (_: string) => 1,
  ): Scenario =>
  async (sim) => {
    const spans: { fromMs: number; toMs: number; weight: number }[] = [];
    inSessions(sim, async (session, p) => {
      await using held = await acquire(session, p.name);
      const span = { fromMs: sim.nowMs, toMs: -1, weight: weightOf(p.name) };
      spans.push(span);
      const { signal } = held;
      for (let step = 0; step < 3 && !signal.aborted; step++) {
        span.toMs = sim.nowMs;
        await Promise.all([p.remote({ work: () => undefined }).work(), sleep(700)]);
      }
    });
    await survive(sim, () => spans.length);
    for (const { fromMs: atMs } of spans) {
      const holders = spans.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs);
      assert.ok(holders.reduce((sum, { weight }) => sum + weight, 0) <= capacity, `too many holders at ${atMs} ms`);
    }
  };

export const RECIPES: Scenarios = {
  Lock: limitsHolders(1, (session) => new Lock(session, '/lock').acquire()),
  LeaderElection: limitsHolders(1, (session) => new LeaderElection(session, '/leader').lead()),
  Semaphore: limitsHolders(2, (session) => new Semaphore(session, '/permits', 2).acquire()),
  MultiLock: limitsHolders(1, (session, name) =>
    new MultiLock(
      session,
      NAMES.filter((other) => other !== name).map((other) => `/${other}`),
    ).acquire(),
  ),
  ReadWriteLock: limitsHolders(
    2,
    (session, name) => new ReadWriteLock(session, '/lock')[name === 'a' ? 'acquireWrite' : 'acquireRead'](),
    (name) => (name === 'a' ? 2 : 1),
  ),

  async 'withLock and endsWithConnection'(sim) {
    const counter = new FencedCounter();
    startAll(sim, (p) => {
      const [client, options] = [p.client(), { endsWithConnection: true, timeoutMs: 20_000 }];
      return repeat(p, () => withLock(client, '/lock', ({ token }) => increment(p, counter, token), options));
    });
    await survive(sim, () => counter.value);
  },

  async withPermit(sim) {
    const spans: { fromMs: number; toMs: number }[] = [];
    const work = async ({ signal }: Pick<Held, 'signal'>): Promise<void> => {
      const span = { fromMs: sim.nowMs, toMs: -1 };
      spans.push(span);
      for (let step = 0; step < 3 && !signal.aborted; step++) {
        span.toMs = sim.nowMs;
        await sleep(700);
      }
    };
    startAll(sim, (p) => {
      const client = p.client();
      const callers = [{}, {}, { timeoutMs: 1_500 }, { ifAvailable: true }];
      return Promise.all(callers.map((options) => repeat(p, () => withPermit(client, '/limit', 3, work, options))));
    });
    await survive(sim, () => spans.length);
    for (const { fromMs: atMs } of spans) {
      const holders = spans.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs);
      assert.ok(holders.length <= 3, `too many holders at ${atMs} ms`);
    }
  },

  async 'the fencing tokens of Lock'(sim) {
    const counter = new FencedCounter();
    inSessions(sim, async (session, p) => {
      await using held = await new Lock(session, '/lock').acquire();
      await increment(p, counter, held.token);
    });
    await survive(sim, () => counter.value);
  },

  async 'update of a typed znode'(sim) {
    const count = sim.cluster.client().node('/count', jsonCodec<number>());
    await count.create(0);
    let acknowledged = 0;
    startAll(sim, (p) => {
      const node = p.client().node('/count', jsonCodec<number>());
      return repeat(p, async () => {
        await node.update((value) => value + 1);
        acknowledged += 1;
        await sleep(1_000);
      });
    });
    await survive(sim, () => acknowledged);
    const least = acknowledged;
    const { value, stat } = await count.get();
    assert.ok(value >= least, 'an acknowledged update was lost');
    assert.equal(value, stat.version, 'an update overwrote another');
  },

  async Counter(sim) {
    let [acknowledged, uncertain] = [0, 0];
    startAll(sim, (p) => {
      const counter = new Counter(p.client(), '/count');
      return repeat(
        p,
        async () => {
          uncertain += 1;
          await counter.add(1).catch((error: unknown) => {
            if (isZklError(error) && error.outcome === 'rejected') uncertain -= 1;
            throw error;
          });
          [acknowledged, uncertain] = [acknowledged + 1, uncertain - 1];
        },
        3_000,
      );
    });
    await survive(sim, () => acknowledged);
    const least = acknowledged;
    const count = Number(await new Counter(sim.cluster.client(), '/count').get());
    assert.ok(count >= least && count <= acknowledged + uncertain, `${count} for ${acknowledged} additions`);
  },

  async claim(sim) {
    const won = new Set<number>();
    startAll(sim, (p) => {
      const client = p.client();
      return repeat(
        p,
        async () => {
          const slot = Math.floor(Date.now() / 5_000);
          if (!(await claim(client, `/claims/${slot}`, { keepMs: 3_600_000 }))) return;
          assert.ok(!won.has(slot), `slot ${slot} has two winners`);
          won.add(slot);
        },
        3_000,
      );
    });
    await survive(sim, () => won.size, 40_000);
  },

  async runOnce(sim) {
    const done = new Set<number>();
    startAll(sim, (p) => {
      const [client, job] = [p.client(), p.remote({ run: (_slot: number) => undefined })];
      return repeat(
        p,
        async () => {
          const slot = Math.floor(sim.nowMs / 5_000);
          await runOnce(
            client,
            'job',
            slot,
            ({ signal }) => {
              assert.ok(signal.aborted || !done.has(slot), `slot ${slot} ran after its success`);
              return job.run(slot);
            },
            { keepMs: 86_400_000 },
          );
          done.add(slot);
        },
        3_000,
      );
    });
    await survive(sim, () => done.size);
  },

  async Barrier(sim) {
    const barrier = new Barrier(sim.cluster.client(), '/barrier');
    let [isRaised, passed] = [await barrier.raise(), 0];
    inSessions(sim, async (session) => {
      await new Barrier(session, '/barrier').wait({ timeoutMs: 5_000 });
      assert.ok(!isRaised, 'passed a raised barrier');
      passed += 1;
    });
    void sim.sleep(25_000).then(async () => {
      for (isRaised = false; passed === 0; await sim.sleep(1_000)) await barrier.lift().catch(expectFault);
    });
    await survive(sim, () => passed);
  },

  async DoubleBarrier(sim) {
    const [arrivals, left] = [new Map<number, number>(), new Set<number>()];
    inSessions(sim, async (session) => {
      const round = Math.floor(sim.nowMs / 6_000) + 1;
      await sleep(round * 6_000 - sim.nowMs);
      const barrier = new DoubleBarrier(session, `/rounds/${round}`, NAMES.length);
      arrivals.set(round, (arrivals.get(round) ?? 0) + 1);
      await barrier.enter({ timeoutMs: 3_000 });
      assert.equal(arrivals.get(round), NAMES.length, 'entered before the others arrived');
      await barrier.leave({ timeoutMs: 3_000 });
      left.add(round);
    });
    await survive(sim, () => left.size);
  },

  async 'Group, PersistentEphemeral and ServiceDirectory'(sim) {
    const views = new Map<string, () => number[]>();
    startAll(sim, async (p) => {
      const client = p.client();
      const [group, services] = [new Group(client, '/group'), new ServiceDirectory<string>(client, '/services')];
      group.stay(client, p.name);
      services.announce('mail', randomUUID(), p.name);
      const [members, mail] = [await group.follow(), await services.follow('mail')];
      views.set(p.name, () => [members.members().length, mail.instances().length]);
    });
    await survive(sim, () => sim.nowMs);
    assert.deepEqual(
      [...views.values()].flatMap((view) => view()),
      [3, 3, 3, 3, 3, 3],
    );
  },
};
