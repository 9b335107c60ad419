import { isZklError, type Session } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import type { Events } from '../../shared/drive-event-loop.ts';
import { TICK_MS } from '../../shared/ticks.ts';
import type { WorldClient } from '../client.ts';
import { run, untilHighestLevel, type ScenarioContext } from './final-scenario.ts';

/** The longest time for which a slow client may keep a lock from others, in session timeouts. */
const HANDOVER_TIMEOUTS_MAX = 2.5;
const WRITE_MS_MAX = 500;
const STEP_MS = 100;

/** What the slow client does behind its backlog. */
const ROLES = ['waits', 'releases', 'dies'] as const;

interface Scene {
  readonly role: (typeof ROLES)[number];
  /** Whether the backlog belongs to the lock's session, or to the client's other calls. */
  readonly owner: 'client' | 'session';
  readonly backlog: 'events' | 'writes';
  readonly bytesPerMs: number;
  readonly valueBytes: number;
  /** How long the link needs for the backlog. */
  readonly backlogMs: number;
}

/**
 * A final scenario in which a client has more to transfer than its link delivers in several session
 * timeouts, while it waits for a lock, releases it or dies with it. The next contender must get the
 * lock within a bound, and its writes must stay fast.
 */
export function* contendWithSlowClient(scenario: ScenarioContext): Events {
  const { random, settings } = scenario;
  yield* untilHighestLevel(scenario);
  for (const [index, role] of random.shuffled(ROLES).entries()) {
    const bytesPerMs = random.between(4, 40);
    yield* runScene(scenario, 2 * index, {
      role,
      owner: random.pick(['client', 'session'] as const),
      backlog: role === 'waits' ? 'events' : role === 'dies' ? 'writes' : random.pick(['events', 'writes'] as const),
      bytesPerMs,
      valueBytes: bytesPerMs * random.between(200, 1_500),
      backlogMs: settings.sessionTimeoutMs * random.between(4, 6),
    });
  }
}

function* runScene(scenario: ScenarioContext, slot: number, scene: Scene): Events {
  const [slow, healthy] = [scenario.makeClient(slot), scenario.makeClient(slot + 1)];
  const [lock, data] = [`/lock-${slot}`, `/data-${slot}`];
  const slowSession = yield* run(scenario, slow, () => open(slow));
  const healthySession = yield* run(scenario, healthy, () => open(healthy));
  const calls = scene.owner === 'session' ? slowSession : slow.client;
  yield* run(scenario, healthy, () => healthy.client.put(data, ''));
  if (scene.backlog === 'events') yield* run(scenario, slow, () => calls.mirror(data));
  const [holder, session] = scene.role === 'waits' ? [healthy, healthySession] : [slow, slowSession];
  const holding = yield* run(scenario, holder, () => new Lock(session, lock).acquire());
  if (scene.role === 'waits') start(slow, async () => (await new Lock(slowSession, lock).acquire()).release());
  yield* scenario.runFor(2 * STEP_MS);

  slow.log(`becomes slow: ${JSON.stringify(scene)}`);
  scenario.network.bandwidths.limit((link) => (link.includes(slow.party) ? scene.bytesPerMs * TICK_MS : Infinity));
  const value = new Uint8Array(scene.valueBytes);
  for (let bytes = 0; bytes < scene.backlogMs * scene.bytesPerMs; bytes += value.length) {
    if (scene.backlog === 'events') yield* run(scenario, healthy, () => healthy.client.set(data, value));
    else start(slow, () => calls.set(data, value, { timeoutMs: writeTimeoutMs(scene) }));
  }
  yield* scenario.runFor(scenario.random.between(1, scenario.settings.sessionTimeoutMs));
  // What a dead client has written still arrives, as it does from the buffers of a proxy.
  if (scene.role === 'dies') slow.kill();
  else start(holder, () => holding.release());
  yield* expectProgress(scenario, healthy, new Lock(healthySession, lock), scene);
  for (const client of [slow, healthy]) client.kill();
}

function* expectProgress(scenario: ScenarioContext, healthy: WorldClient, lock: Lock, scene: Scene): Events {
  const violate = (what: string): void =>
    scenario.violate('slow-client-blocks-nobody', `${healthy.name} ${what}, beside ${JSON.stringify(scene)}`);
  const nowMs = (): number => healthy.process.monotonicMs();
  // A release follows the client's earlier writes, which last at most as long as their timeout.
  const followsWrites = scene.role === 'releases' && scene.owner === 'client' && scene.backlog === 'writes';
  const handoverMsMax =
    HANDOVER_TIMEOUTS_MAX * scenario.settings.sessionTimeoutMs + (followsWrites ? writeTimeoutMs(scene) : 0);
  const deadlineMs = nowMs() + handoverMsMax;
  const holdings: unknown[] = [];
  start(healthy, async () => holdings.push(await lock.acquire()));
  while (holdings.length === 0) {
    const startMs = nowMs();
    if (startMs > deadlineMs) return violate(`does not get the lock within ${handoverMsMax} ms`);
    yield* run(scenario, healthy, () => healthy.client.put('/small', ''));
    if (nowMs() - startMs > WRITE_MS_MAX) return violate(`needs over ${WRITE_MS_MAX} ms for a small write`);
    yield* scenario.runFor(STEP_MS);
  }
  scenario.count(`slow client ${scene.role}`);
}

function writeTimeoutMs({ backlogMs }: Scene): number {
  return 2 * backlogMs;
}

async function open(client: WorldClient): Promise<Session> {
  const session = await client.client.session({ timeoutMs: client.context.settings.sessionTimeoutMs });
  client.recordSession(session);
  return session;
}

/** Starts a call that may fail: the slow client is allowed to lose its session. */
function start(client: WorldClient, call: () => Promise<unknown>): void {
  const work = async (): Promise<void> => {
    try {
      await call();
    } catch (error) {
      if (!isZklError(error)) throw error;
      client.log(`gets ${error.code}`);
    }
  };
  client.process.soon(() => client.background('slow client', work));
}
