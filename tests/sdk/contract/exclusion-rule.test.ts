/**
 * The rule of exclusions, for calls and network faults in a random order:
 *
 * 1. A write that was given up takes effect before the next write of its client or session, and
 *    before every later handover of the client, or never.
 * 2. A call's `timeoutMs` includes its wait for an exclusion.
 * 3. `close()` loses no handover that waits for an exclusion, unless a connection stalls for
 *    longer than it waits.
 */
import { acquireLease, Barrier, enqueue, Lock, releaseLease, ZklError } from '@zkl/client-sdk';
import type { Client, HeldLease, Session } from '@zkl/client-sdk';
import { sample } from '@zkl/dev-tools/sample';
import { seedRange } from '@zkl/dev-tools/seeds';
import { Redlock } from '@zkl/redlock';
import { expect, it } from 'vitest';
import { pathOf } from '../../../packages/redlock/src/lease-znodes.ts';
import { Random } from '../../../packages/testing/src/virtual-time/random.ts';
import { abandonHandles } from '../../support/cleanup.ts';
import { FaultyLinks } from './faulty-links.ts';
import { inVirtualTime, ROUND_TRIP_MS, type Scene } from './virtual-time.ts';

const STALL_MS_MAX = 6_000;
/** Shorter than the second for which `close()` waits for the replies to handovers. */
const SHORT_STALL_MS = 700;
/** Longer than any scene, so that nothing is freed by an expiry. */
const LIFETIME_MS = 120_000;
/** Timeouts are coarse, and a handover begins with a read on each other stream that has written. */
const SLACK_MS = 3 * ROUND_TRIP_MS;

interface Call {
  /** The prefix of the event by which the call takes effect, such as `deleted /gate/`. */
  readonly effect: string;
  readonly via: Client | Session;
  /** The writes that must not take effect after it. */
  readonly follows: readonly Call[];
  outcome: unknown;
}

interface Handover extends Pick<Call, 'effect' | 'via'> {
  make(): Promise<unknown>;
}

/** The program of one client, which makes calls without awaiting them. */
class Program {
  readonly writes: Call[] = [];
  readonly handovers: Call[] = [];
  /** What has broken rule 2. */
  readonly lateCalls: string[] = [];
  readonly links = new FaultyLinks();
  readonly client: Client;
  readonly hasStreams: boolean;
  readonly #scene: Scene;
  readonly #random: Random;
  readonly #timeoutMs: number;
  readonly #sessions: Session[] = [];
  /** The handovers that are prepared, in a random order. */
  readonly #prepared: Handover[] = [];

  constructor(scene: Scene, random: Random) {
    this.#scene = scene;
    this.#random = random;
    this.#timeoutMs = random.pick([1_000, 10_000, 60_000]);
    const options = { timeoutMs: this.#timeoutMs, sessionTimeoutMs: LIFETIME_MS, attemptTimeoutMs: 30_000 };
    this.hasStreams = random.chance(0.7);
    this.client = scene.faultyClient(this.links, { ...options, discover: false, stream: this.hasStreams });
  }

  /** `other` creates the znodes, so that the client can give up its very first write. */
  async prepare(other: Client): Promise<void> {
    const { client } = this;
    const random = this.#random;
    for (let count = random.between(1, 3); count > 0; count--) {
      const session = await client.session();
      await session.create(`/session-${session.id}`, '', { mode: 'ephemeral' });
      this.#sessions.push(session);
    }
    const kinds: readonly ((name: string, session: Session) => Promise<Handover>)[] = [
      async (name, session) => {
        const via = random.pick([client, session]);
        await enqueue(other, name, '');
        return { via, effect: `created ${name}/`, make: () => enqueue(via, name, '') };
      },
      async (name) => {
        await new Barrier(other, name).raise();
        return { via: client, effect: `deleted ${name}`, make: () => new Barrier(client, name).lift() };
      },
      async (name, session) => {
        const held = await new Lock(session, name).acquire();
        return { via: session, effect: `deleted ${name}/`, make: () => held.release() };
      },
      async (name) => {
        const held = await new Redlock(client).acquire([name], LIFETIME_MS);
        return { via: client, effect: `deleted ${pathOf(name)}`, make: () => held.release() };
      },
      async (name) => {
        const { lease } = (await acquireLease(client, name, { ttlMs: LIFETIME_MS })) as HeldLease;
        return { via: client, effect: `deleted ${name}/`, make: () => this.#releaseLease(lease) };
      },
    ];
    // With all kinds in each run, one handover would mostly exclude the writes for the others.
    const chosen = [random.pick(kinds), random.pick(kinds)];
    for (const name of 'abcdef')
      this.#prepared.push(await random.pick(chosen)(`/${name}-`, random.pick(this.#sessions)));
    const via = random.pick(this.#sessions);
    this.#prepared.splice(random.below(6), 0, { via, effect: `deleted /session-${via.id}`, make: () => via.close() });
  }

  write(options: { timeoutMs?: number; signal?: AbortSignal } = {}): void {
    const session = this.#random.pick(this.#sessions);
    const via = this.#isOpen(session) && this.#random.chance(0.5) ? session : this.client;
    const path = `/write-${this.writes.length}-`;
    const follows = this.writes.filter((write) => write.via === via);
    const call = { effect: `created ${path}`, via, follows, outcome: 'pending' };
    this.writes.push(call);
    this.#track(call, this.#within(path, options.timeoutMs ?? this.#timeoutMs, via.create(path, '', options)));
  }

  /** Gives up a write, of which a copy arrives later if the client loses its connection. */
  async giveUpWrite(): Promise<void> {
    const [random, links] = [this.#random, this.links.open];
    for (const link of links) link.requests.stall(random.between(500, STALL_MS_MAX));
    this.write(random.chance(0.5) ? { timeoutMs: 10 } : { signal: abortedAfter(10) });
    await this.#scene.sleep(1);
    for (const link of links) if (random.chance(0.9)) link.destroy();
  }

  handOver(): void {
    const next = this.#prepared.pop();
    if (next === undefined || !this.#isOpen(next.via)) return;
    const call = { ...next, follows: [...this.writes], outcome: 'pending' };
    this.handovers.push(call);
    this.#track(call, next.make());
  }

  /** Waits until all calls have settled, and every stream has answered a read. */
  async settle(): Promise<void> {
    while ([...this.writes, ...this.handovers].some(({ outcome }) => outcome === 'pending')) await this.#scene.sleep(5);
    const open = [this.client, ...this.#sessions].filter((via) => this.#isOpen(via));
    await Promise.all(open.map((via) => via.exists('/', { timeoutMs: LIFETIME_MS })));
  }

  async close(): Promise<void> {
    // The close of a client cancels no write that is still pending.
    const follows = this.writes.filter(({ outcome }) => outcome !== 'pending');
    for (const via of this.#sessions.filter((session) => this.#isOpen(session)))
      this.handovers.push({
        effect: `deleted /session-${via.id}`,
        via,
        follows,
        outcome: 'resolved',
      });
    abandonHandles(this.client);
    await this.client.close();
  }

  #isOpen(via: Client | Session): boolean {
    return via === this.client || !via.state.endsWith('closed');
  }

  #releaseLease(lease: string): Promise<unknown> {
    const timeoutMs = this.#random.pick([undefined, 300, 2_000]);
    const releasing = releaseLease(this.client, lease, { timeoutMs });
    return this.#within('releaseLease', timeoutMs ?? this.#timeoutMs, releasing);
  }

  #track(call: Call, promise: Promise<unknown>): void {
    promise.then(
      () => (call.outcome = 'resolved'),
      (error: unknown) => (call.outcome = error),
    );
  }

  #within(name: string, timeoutMs: number, promise: Promise<unknown>): Promise<unknown> {
    const timer = setTimeout(() => this.lateCalls.push(`${name} within ${timeoutMs} ms`), timeoutMs + SLACK_MS);
    return promise.finally(() => clearTimeout(timer));
  }
}

function abortedAfter(ms: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), ms);
  return controller.signal;
}

/** Returns a list to which every later change is added. */
async function recordEvents(client: Client): Promise<string[]> {
  const events: string[] = [];
  const watch = client.watch('/', { scope: 'subtree' });
  void watch.forEach((event) => {
    if (event.type !== 'reset') events.push(`${event.type} ${event.path}`);
  });
  await watch.ready();
  return events;
}

/** Runs random steps and closes the client. Returns the handovers that rule 3 applies to. */
async function run(program: Program, scene: Scene, random: Random): Promise<Call[]> {
  const { links } = program;
  const stallMs = (): number => random.between(1, STALL_MS_MAX);
  const steps: readonly (() => unknown)[] = [
    () => program.write(),
    () => program.write({ timeoutMs: random.between(1, 1_000) }),
    () => program.handOver(),
    () => program.giveUpWrite(),
    () => program.giveUpWrite().then(() => program.handOver()),
    async () => {
      await program.giveUpWrite();
      await program.settle();
      if (random.chance(0.5)) links.beginOutage(stallMs());
      program.handOver();
    },
    () => links.beginOutage(stallMs()),
    () => random.pick(links.open)?.[random.pick(['requests', 'responses'] as const)].stall(stallMs()),
    () => random.pick(links.open)?.destroy(),
    () => scene.sleep(random.between(0, 20)),
  ];
  for (let count = random.between(2, 10); count > 0; count--) await random.pick(steps)();
  if (random.chance(0.3)) return program.close().then(() => []);

  // A client that is still reconnecting can send nothing, so its streams work from here on.
  for (let count = 0; count < 2; count++) await program.giveUpWrite().then(() => program.settle());
  // No read has crossed the connection of the sessions if all are closed, but leases still use it.
  while (links.isAnyStalled) await scene.sleep(1);
  const earlier = program.handovers.length;
  // Without streams, no request is sent before the response to the previous one.
  const lastStallMs = program.hasStreams ? random.pick([0, SHORT_STALL_MS, STALL_MS_MAX]) : 0;
  if (lastStallMs > 0) for (const link of links.open) link.responses.stall(lastStallMs);
  program.handOver();
  await scene.sleep(0.1);
  const last = lastStallMs === STALL_MS_MAX ? [] : program.handovers.slice(earlier);
  await program.close();
  return last.filter(({ outcome }) => !(outcome instanceof ZklError) || outcome.code !== 'TIMEOUT');
}

it.each(seedRange(sample(2, 50, 1_000)))('seed %i keeps the rule of exclusions', (seed) =>
  inVirtualTime(async (scene) => {
    const random = new Random(seed);
    const program = new Program(scene, random);
    const other = await scene.client();
    await program.prepare(other);
    // The client has a connection for data, but has not written yet.
    await program.settle();
    const events = await recordEvents(other);

    const mustArrive = await run(program, scene, random);
    await scene.sleep((2 * STALL_MS_MAX) / ROUND_TRIP_MS);

    const placeOf = ({ effect }: Call): number => events.findIndex((text) => text.startsWith(effect));
    const overtaken = [...program.writes, ...program.handovers]
      .filter((call) => placeOf(call) >= 0)
      .flatMap((call) =>
        call.follows
          .filter((write) => placeOf(write) > placeOf(call))
          .map(({ effect }) => `${effect} after ${call.effect}`),
      );
    const lost = mustArrive
      .filter((call) => placeOf(call) < 0)
      .map(({ effect, outcome }) => `${effect}: ${String(outcome)}`);
    expect({ overtaken, late: program.lateCalls, lost }).toEqual({ overtaken: [], late: [], lost: [] });
  }, seed),
);

it.each([
  { does: 'releases', stallMs: SHORT_STALL_MS, outcome: 'resolved', first: 'deleted /lease/', warns: false },
  { does: 'keeps', stallMs: STALL_MS_MAX, outcome: 'CLIENT_CLOSED', first: 'created /late', warns: true },
])('close() $does a lease whose exclusion waits $stallMs ms for an idle connection', (row) =>
  inVirtualTime(async (scene) => {
    const links = new FaultyLinks();
    const client = scene.faultyClient(links, { discover: false, attemptTimeoutMs: 30_000 });
    const { lease } = (await acquireLease(client, '/lease', { ttlMs: LIFETIME_MS })) as HeldLease;
    const [ofSessions] = links.open;
    await client.exists('/');
    const ofData = links.open.find((link) => link !== ofSessions)!;
    const events = await recordEvents(await scene.client());

    // The write arrives after the end of either stall.
    ofData.requests.stall(STALL_MS_MAX + 1_000);
    await expect(client.create('/late', '', { timeoutMs: 10 })).rejects.toMatchObject({ outcome: 'unknown' });
    ofData.destroy();
    ofSessions!.requests.stall(row.stallMs);
    const releasing = releaseLease(client, lease).then(
      () => 'resolved',
      (error: ZklError) => error.code,
    );
    await client.close();
    await scene.sleep((2 * STALL_MS_MAX) / ROUND_TRIP_MS);

    expect(await releasing).toBe(row.outcome);
    expect(events[0]).toContain(row.first);
    expect(events.filter((event) => event === 'created /late' || event.startsWith('deleted /lease/'))).toHaveLength(1);
    expect(scene.warnings.includes('handover_timed_out')).toBe(row.warns);
  }),
);
