/** Runs two programs against one server, and decides in which order their requests arrive. */
import { isZklError, type Client, type Session } from '@zkl/client-sdk';
import { startTestCluster, type TestCluster } from '@zkl/testing';
import { Random } from '@zkl/testing/virtual-time';
import { abandonHandles } from '../../support/cleanup.ts';
import { Rival, SESSION_TIMEOUT_MS } from './rival.ts';
import { advance, untilIdle, withClock } from './stopped-clock.ts';

const SIDES = ['a', 'b'] as const;
type Side = (typeof SIDES)[number];
const TURNS_MAX = 200;
/** A run ends when neither client has sent a request for this long. */
const SHORT_TIMERS_MS = 10;

/** What one run of a race works with. */
export interface Setup extends Readonly<Record<Side, Client>> {
  readonly sessions: Readonly<Record<Side, Session>>;
  readonly cluster: TestCluster;
  /** A missing znode below the root, which no other run uses. */
  readonly path: string;
}

/** The program of each client. No time passes while a request waits for its turn. */
interface Programs extends Readonly<Record<Side, () => unknown>> {
  /** Reads the final state. */
  readonly end?: () => unknown;
}

/** One row of the table. */
export interface Race {
  readonly name: string;
  /** Creates the starting state. */
  readonly start: (setup: Setup) => Programs | Promise<Programs>;
  /**
   * What the guarantee allows: the results of `a`, `b` and `end`, separated by ` | `. A result is
   * a value, `ok` for none, the code of an error, or `blocked`.
   */
  readonly outcomes: readonly string[];
  /** All orders with at most this many preemptions are run. Default: 1. */
  readonly preemptions?: number;
  /** Moves the row to the ci tier. */
  readonly isSlow?: boolean;
}

/** The server and the two clients, which all races share. */
export interface Harness {
  readonly rivals: Readonly<Record<Side, Rival>>;
  nextSetup(): Setup;
  close(): Promise<void>;
}

export async function startHarness(): Promise<Harness> {
  const cluster = await startTestCluster({
    servers: 1,
    server: { timing: { maxSessionTimeoutMs: SESSION_TIMEOUT_MS } },
  });
  const [a, b] = [new Rival(cluster), new Rival(cluster)];
  const sessions = { a: await a.connect(), b: await b.connect() };
  let runCount = 0;
  return {
    rivals: { a, b },
    nextSetup: () => ({ a: a.client, b: b.client, sessions, cluster, path: `/race-${runCount++}` }),
    async close() {
      for (const { client } of [a, b]) abandonHandles(client);
      await Promise.all([a.client.close(), b.client.close()]);
      await cluster.close();
    },
  };
}

/** The first turns of a run. After them, a client continues for as long as it has requests. */
interface Order {
  readonly turns: readonly Side[];
  /** How often the turn passes on although the client has another request. */
  readonly preemptions: number;
}

interface Exploration {
  /** Each outcome, with the first order that led to it. */
  readonly found: ReadonlyMap<string, string>;
  readonly isExhaustive: boolean;
}

/**
 * Runs every order with few preemptions, and then up to `sampleSize` of the others. One preemption
 * is enough to put a whole program between any two requests of its rival.
 */
export async function explore(harness: Harness, race: Race, sampleSize: number, seed: number): Promise<Exploration> {
  const random = new Random(seed);
  const found = new Map<string, string>();
  const required: Order[] = [{ turns: [], preemptions: 0 }];
  const optional: Order[] = [];
  for (let count = 0, drawn = 0; ; count++) {
    let order = required.pop();
    if (order === undefined && drawn++ < sampleSize) [order] = optional.splice(random.below(optional.length), 1);
    if (order === undefined) return { found, isExhaustive: optional.length === 0 };
    const programs = await withClock(Promise.resolve(race.start(harness.nextSetup())));
    const { outcome, turns, alternatives } = await run(harness.rivals, programs, order);
    if (!found.has(outcome)) found.set(outcome, turns.join(''));
    for (const other of alternatives) (other.preemptions <= (race.preemptions ?? 1) ? required : optional).push(other);
  }
}

interface Run {
  readonly outcome: string;
  readonly turns: readonly Side[];
  /** The orders that differ from this run at one of the turns that were not prescribed. */
  readonly alternatives: readonly Order[];
}

async function run(rivals: Readonly<Record<Side, Rival>>, programs: Programs, order: Order): Promise<Run> {
  const results = { a: 'blocked', b: 'blocked' };
  for (const side of SIDES) rivals[side].hold();
  for (const side of SIDES) void resultOf(programs[side]).then((result) => (results[side] = result));
  const turns: Side[] = [];
  const alternatives: Order[] = [];
  while (turns.length < TURNS_MAX) {
    await untilIdle();
    if (!SIDES.some((side) => rivals[side].hasRequest)) await advance(SHORT_TIMERS_MS);
    const ready = SIDES.filter((side) => rivals[side].hasRequest);
    const wanted = order.turns[turns.length] ?? turns.at(-1);
    const [next, other] = ready[1] === wanted ? ready.toReversed() : ready;
    if (next === undefined) break;
    if (other !== undefined && turns.length >= order.turns.length)
      alternatives.push({ turns: [...turns, other], preemptions: order.preemptions + Number(turns.length > 0) });
    turns.push(next);
    await rivals[next].takeTurn();
  }
  const parts = [results.a, results.b];
  for (const side of SIDES) rivals[side].release();
  if (turns.length === TURNS_MAX) throw new Error(`The programs do not end in the order ${turns.join('')}`);
  if (programs.end !== undefined) parts.push(await withClock(resultOf(programs.end)));
  return { outcome: parts.join(' | '), turns, alternatives };
}

/** The result of a call, as it appears in an outcome. */
export async function resultOf(call: () => unknown): Promise<string> {
  try {
    const value: unknown = (await call()) ?? 'ok';
    return String(value);
  } catch (error) {
    return isZklError(error) ? error.code : String(error);
  }
}
