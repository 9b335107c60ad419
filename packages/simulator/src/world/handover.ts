import * as zkl from '@zkl/client-sdk';
import { UNITS_PER_MS } from '@zkl/testing/virtual-time';
import type { Events } from '../shared/run-events.js';
import type { WorldClient } from './client.js';
import { run, type ScenarioContext } from './final-scenario.js';

const ROUNDS = 4;
const WRITES_MAX = 4;
const DELAY_MS_MAX = 80;
/** So far above the delays that no wait reaches its bound, and no write times out. */
const TIMEOUT_MS = 20_000;
const VALUE = '/handed-on';

interface Participant {
  readonly program: WorldClient;
  readonly client: zkl.Client;
  readonly session: zkl.Session;
  readonly mirror: zkl.Mirror;
}

type Use = (participant: Participant, path: string, fn: () => Promise<void>) => Promise<unknown>;

/** `give` hands work on after its function. `receive`, by default the same, then calls its own. */
const RECIPES: Readonly<Record<string, readonly [give: Use, receive?: Use]>> = {
  lock: [({ client }, path, fn) => zkl.withLock(client, path, fn, { sessionTimeoutMs: TIMEOUT_MS })],
  term: [({ session }, path, fn) => during(new zkl.LeaderElection(session, path).lead(), fn)],
  permit: [({ session }, path, fn) => during(new zkl.Semaphore(session, path, 1).acquire(), fn)],
  lease: [
    async ({ client }, path, fn) => {
      const options = { ttlMs: TIMEOUT_MS, timeoutMs: TIMEOUT_MS, waitMs: Infinity };
      const { lease } = (await zkl.acquireLease(client, path, options)) as zkl.HeldLease;
      await fn();
      await zkl.releaseLease(client, lease, { timeoutMs: TIMEOUT_MS });
    },
  ],
  item: [
    ({ session }, path, fn) => fn().then(() => new zkl.Queue(session, path).put('')),
    ({ session }, path, fn) => during(new zkl.Queue(session, path).take(), fn),
  ],
  barrier: [
    async ({ session }, path, fn) => {
      const barrier = new zkl.Barrier(session, path);
      await barrier.raise().then(fn);
      await barrier.lift();
    },
    ({ session }, path, fn) => new zkl.Barrier(session, path).wait().then(fn),
  ],
  job: [
    ({ session }, path, fn) => zkl.runOnce(session, 'job', 1, fn, { path }),
    ({ session }, path, fn) => zkl.runOnce(session, 'job', 1, () => undefined, { path }).then(fn),
  ],
};

async function during(acquiring: Promise<{ release(): Promise<void> }>, fn: () => Promise<void>): Promise<void> {
  const holding = await acquiring;
  await fn();
  await holding.release();
}

/**
 * A final scenario in which a client hands work on without awaiting its last writes, while each
 * connection of both clients has a delay of its own. The receiver's mirror must show them.
 */
export function* handWorkOn(scenario: ScenarioContext): Events {
  const { random, network } = scenario;
  const participants: Participant[] = [];
  for (const slot of [0, 1]) {
    const program = scenario.makeClient(slot);
    const { client } = program;
    yield* run(scenario, program, () => client.create(VALUE, '', { ifAbsent: true }));
    const session = yield* run(scenario, program, () => client.session({ timeoutMs: TIMEOUT_MS }));
    const mirror = yield* run(scenario, program, () => random.pick([client, client, session]).mirror(VALUE));
    participants.push({ program, client, session, mirror });
  }
  for (const recipe of random.shuffled(Object.keys(RECIPES)).slice(0, ROUNDS)) {
    for (const wire of network.wires.filter(({ from }) => participants.some(({ program }) => program.party === from)))
      wire.delay(random.pick([wire.from, wire.to]), random.pick([0, random.below(DELAY_MS_MAX * UNITS_PER_MS)]));
    const [giver, receiver] = random.shuffled(participants);
    yield* runRound(scenario, recipe, giver!, receiver!);
  }
}

function* runRound(scenario: ScenarioContext, recipe: string, giver: Participant, receiver: Participant): Events {
  const { random } = scenario;
  const [give, receive = give] = RECIPES[recipe]!;
  const start = (participant: Participant, use: Use, fn: () => Promise<void>): void => {
    const { program } = participant;
    program.process.soon(() => program.act(recipe, async () => void (await use(participant, `/handed-${recipe}`, fn))));
  };
  let last: string | undefined;
  let isReceived = false;
  const check = async (): Promise<void> => {
    // Without streams, a receiver does not wait for its watches, and has to read.
    const { program, client, mirror } = receiver;
    const shown = (program.isUnary ? await client.get(VALUE, { timeoutMs: TIMEOUT_MS }) : mirror.get(VALUE))?.text();
    if (shown !== last)
      scenario.violate(
        'handover-shows-writes',
        `${program.name} has the ${recipe}, and sees "${shown}" instead of "${last}"`,
      );
    isReceived = true;
  };
  start(giver, give, async () => {
    start(receiver, receive, check);
    await giver.program.sleep(random.below(6 * DELAY_MS_MAX));
    const calls = random.pick([giver.client, giver.client, giver.session]);
    for (let left = random.between(1, WRITES_MAX); left > 0; left--) {
      const value = (last = giver.program.newValue());
      giver.program.act(`write ${value}`, async () => void (await calls.set(VALUE, value, { timeoutMs: TIMEOUT_MS })));
    }
    giver.program.log(`hands the ${recipe} on`);
  });
  yield* scenario.runUntil(
    () => isReceived && giver.program.isIdle && receiver.program.isIdle,
    `the ${recipe} is not handed on`,
  );
  scenario.count(`handover: ${recipe}`);
}
