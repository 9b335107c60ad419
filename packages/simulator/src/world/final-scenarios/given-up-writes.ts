/**
 * A final scenario in which writes stall in transit until after their caller has given them up.
 * Such a write must not take effect after a later write of its client, which `client-order` checks,
 * or after the write of whoever received work from that client.
 */
import * as zkl from '@zkl/client-sdk';
import { UNITS_PER_MS } from '@zkl/testing/virtual-time';
import type { Events } from '../../shared/drive-event-loop.ts';
import { makeCall } from '../actors/call.ts';
import { showZxid } from '../checker.ts';
import type { WorldClient } from '../client.ts';
import { run, type ScenarioContext } from './final-scenario.ts';
import { during, RECIPES, start, TIMEOUT_MS, type Participant, type Use } from './handover-recipes.ts';
import type { Wire } from '../network.ts';

const LATER_WRITE_ROUNDS = 3;
/** Above the slots of all other clients, whose values and connections must differ from these. */
const FIRST_SLOT = 60;
/** Well below {@link TIMEOUT_MS}, so that no session expires and no handover times out. */
const STALL_MS_MAX = 3_000;
/** An idle client takes a new id after this time. */
const NEW_ID_AFTER_MS = 300_000;
/** The cluster forgets an idle client id after this time. */
const FORGOTTEN_AFTER_MS = 600_000;
const VALUE = '/given-up';

const FAILURE = new Error('the function fails');
const throwInLock: Use = (participant, path, fn) =>
  RECIPES['lock']![0](participant, path, () => fn().then(() => Promise.reject(FAILURE))).catch((error: unknown) => {
    if (error !== FAILURE) throw error;
  });
const HANDOVERS: typeof RECIPES = {
  ...RECIPES,
  'failed lock': [throwInLock, RECIPES['lock']![0]],
  handle: [({ session }, path, fn) => during(new zkl.Lock(session, path).acquire(), fn)],
};

/** Each world has one round with a recipe of each group. */
const GROUPS = [
  ['lock', 'failed lock', 'job'],
  ['handle', 'term', 'permit'],
  ['lease', 'lease', 'item', 'barrier'],
];

/** Runs rounds of both kinds, each with new clients. */
export function* giveUpWrites(scenario: ScenarioContext): Events {
  const next = scenario.makeClient(FIRST_SLOT);
  const { client } = next;
  yield* run(scenario, next, () => client.create(VALUE, '', { ifAbsent: true }));
  let slot = FIRST_SLOT;
  for (let round = 0; round < LATER_WRITE_ROUNDS; round++) yield* writeAgain(scenario, ++slot);
  const session = yield* run(scenario, next, () => client.session({ timeoutMs: TIMEOUT_MS }));
  for (const group of GROUPS)
    yield* handOver(scenario, ++slot, scenario.random.pick(group), { program: next, client, session });
}

/** The client gives up one or more writes, and then writes again. */
function* writeAgain(scenario: ScenarioContext, slot: number): Events {
  const { random, servers, network } = scenario;
  const leader = servers.find(({ isLeading }) => isLeading)?.id;
  const followers = servers.map(({ id }) => id).filter((id) => id !== leader);
  const follower = followers.length > 0 && random.chance(0.5) ? random.pick(followers) : undefined;
  const writer = yield* startWriter(scenario, slot, follower);
  const { program } = writer;
  // The cluster learns of a client id only from its first write.
  if (random.chance(0.5)) yield* run(scenario, program, () => writer.write());
  if (random.chance(0.2)) yield* idle(scenario, program);
  for (let left = random.pick([1, 1, 2]); left > 0; left--) {
    const isBetween = ({ from, to }: Wire): boolean => [from, to].every((id) => id === follower || id === leader);
    const forwarding = network.wires.filter(isBetween);
    const stall =
      follower === undefined || random.chance(0.2)
        ? { wires: writer.wires, sender: program.party, msMax: STALL_MS_MAX }
        : // After a longer silence the leader closes the connection, and the write never arrives.
          { wires: forwarding, sender: follower, msMax: 2 * scenario.settings.electionTimeoutMs };
    yield* run(scenario, program, () => writer.giveUp(stall));
  }
  if (random.chance(0.3)) yield* run(scenario, program, () => writer.read());
  if (random.chance(0.4)) yield* idle(scenario, program);
  yield* run(scenario, program, () => writer.write());
  yield* writer.finish();
}

/** Lets minutes pass. Simulating them is expensive, so usually only the client's clock advances. */
function* idle(scenario: ScenarioContext, program: WorldClient): Events {
  const { random, servers } = scenario;
  const idleMs = random.between(NEW_ID_AFTER_MS, FORGOTTEN_AFTER_MS + NEW_ID_AFTER_MS);
  if (servers.length === 1 && random.chance(0.2)) yield* scenario.runFor(idleMs);
  else program.process.skip(idleMs);
}

/** The client gives up a write, and then hands work on to `receiver`, which writes too. */
function* handOver(scenario: ScenarioContext, slot: number, recipe: string, receiver: Participant): Events {
  const { random, committed } = scenario;
  const writer = yield* startWriter(scenario, slot, undefined);
  const { program } = writer;
  const { client } = program;
  if (random.chance(0.5)) yield* run(scenario, program, () => writer.write());
  // The session has connections of its own, through which the handover can overtake the write.
  const { wires } = writer;
  const session = yield* run(scenario, program, () => client.session({ timeoutMs: TIMEOUT_MS }));
  const [give, receive = give] = HANDOVERS[recipe]!;
  const path = `/given-up-${slot}`;
  let givenUp = '';
  let nextZxid: number | undefined;
  const write = async (): Promise<void> => {
    const { zxid } = await receiver.client.set(VALUE, receiver.program.newValue(), { timeoutMs: TIMEOUT_MS });
    nextZxid = Number(zxid);
  };
  start({ program, client, session }, give, path, async () => {
    start(receiver, receive, path, write);
    await program.sleep(random.below(200));
    const giveUp = async (): Promise<void> => {
      givenUp = await writer.giveUp({ wires, sender: program.party, msMax: STALL_MS_MAX });
    };
    // If the write is not awaited, it is given up while the handover waits for it.
    if (random.chance(0.3)) program.act('an unawaited write', giveUp);
    else {
      await giveUp();
      if (random.chance(0.5)) await writer.read();
    }
    program.log(`hands the ${recipe} on`);
  });
  const isOver = (): boolean => nextZxid !== undefined && program.isIdle && receiver.program.isIdle;
  yield* scenario.runUntil(isOver, `the ${recipe} is not handed on`);
  yield* writer.finish();
  scenario.count(`handover after a given-up write: ${recipe}`);
  const zxid = committed.zxidOfValue(givenUp);
  if (zxid === undefined || zxid < nextZxid!) return;
  const what = `${program.name} gave up "${givenUp}" and handed the ${recipe} on`;
  const order = `it took effect at ${showZxid(zxid)}, after the receiver's write at ${showZxid(nextZxid!)}`;
  scenario.violate('no-write-after-handover', `${what}, but ${order}`);
}

/** Starts a client, on a stream or on requests, and lets it connect without writing. */
function* startWriter(
  scenario: ScenarioContext,
  slot: number,
  follower: number | undefined,
): Generator<Promise<void> | undefined, Writer> {
  const program = scenario.makeClient(slot, {
    unaryShare: 0.3,
    attemptTimeoutMs: scenario.random.between(100, 600),
    leaderAfterCalls: follower === undefined ? 0 : 100,
    firstServer: follower,
  });
  const writer = new Writer(scenario, program);
  yield* run(scenario, program, () => writer.read());
  return writer;
}

/** Where a write stalls, and for how long at most. */
interface Stall {
  readonly wires: readonly Wire[];
  readonly sender: number;
  readonly msMax: number;
}

/** A client whose writes are recorded for the checkers, and can stall. */
class Writer {
  readonly program: WorldClient;
  readonly #scenario: ScenarioContext;
  #stallEndsAt = 0;

  constructor(scenario: ScenarioContext, program: WorldClient) {
    this.#scenario = scenario;
    this.program = program;
  }

  /** The connections that the client has now. */
  get wires(): Wire[] {
    return this.#scenario.network.wires.filter(({ from }) => from === this.program.party);
  }

  async read(): Promise<void> {
    await this.program.client.get(VALUE, { timeoutMs: TIMEOUT_MS });
  }

  /** Resolves with the value, whatever the outcome. */
  async write(options: zkl.CallOptions = { timeoutMs: TIMEOUT_MS }): Promise<string> {
    const { program } = this;
    const value = program.newValue();
    await makeCall(program, {
      what: `set ${VALUE} ${value}`,
      request: { kind: 'set', path: VALUE, value },
      stream: 'client',
      consistency: 'write',
      values: [value],
      run: () => program.client.set(VALUE, value, options),
    });
    return value;
  }

  /** Makes a write that stalls, and that times out or is aborted before it arrives. */
  async giveUp({ wires, sender, msMax }: Stall): Promise<string> {
    const { program } = this;
    const { random } = this.#scenario;
    const stallMs = random.between(20, msMax);
    // After its attempt timeout the client resends the write, so some writes have two copies.
    const timeoutMs = random.between(
      5,
      Math.min(Math.floor(stallMs / 2), 2 * program.context.settings.attemptTimeoutMs),
    );
    const controller = new AbortController();
    const isAborted = random.chance(0.5);
    if (isAborted) setTimeout(() => controller.abort(), timeoutMs);
    for (const wire of wires) wire.delay(sender, stallMs * UNITS_PER_MS);
    const value = await this.write(isAborted ? { signal: controller.signal } : { timeoutMs });
    // Later messages of these connections still wait behind the stalled ones.
    for (const wire of wires) wire.delay(sender, 0);
    this.#stallEndsAt = Math.max(this.#stallEndsAt, program.now + stallMs * UNITS_PER_MS);
    this.#scenario.count(`write stalled in ${sender === program.party ? 'a connection' : 'a follower'}`);
    return value;
  }

  /** Waits until the stalled writes have arrived and a write behind them is committed. */
  *finish(): Events {
    const { program } = this;
    yield* this.#scenario.runUntil(() => program.now > this.#stallEndsAt, 'a stall does not end');
    yield* run(this.#scenario, program, () => this.write());
    program.kill();
  }
}
