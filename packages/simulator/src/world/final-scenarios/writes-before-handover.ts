import { UNITS_PER_MS } from '@zkl/testing/virtual-time';
import { textOf } from '../../shared/committed-log.ts';
import type { Events } from '../../shared/drive-event-loop.ts';
import { run, type ScenarioContext } from './final-scenario.ts';
import { RECIPES, start, TIMEOUT_MS, type Participant } from './handover-recipes.ts';

const ROUNDS = 4;
const WRITES_MAX = 4;
const BURST_WRITES_MAX = 24;
const BUFFER_MAX = 4;
const DELAY_MS_MAX = 80;
/**
 * A handover waits for writes for at most 2.5 s. A client that sends one at a time over a delayed
 * connection can need longer for a burst, and then the receiver may not see them all.
 */
const SLOW_BURST_MS = 2_200;
const VALUE = '/handed-on';

interface Viewer extends Participant {
  /** The value, as a mirror or the consumer of a watch shows it. */
  readonly shown: () => string | undefined;
}

/**
 * A final scenario in which a client hands work on without awaiting its last writes, while each
 * connection of both clients has a delay of its own. The receiver's mirror must show them. So
 * must a fast consumer of a watch whose buffer is smaller than the number of writes.
 */
export function* handWorkOn(scenario: ScenarioContext): Events {
  const { random } = scenario;
  const viewers: Viewer[] = [];
  for (const slot of [0, 1]) {
    const program = scenario.makeClient(slot);
    const { client } = program;
    yield* run(scenario, program, () => client.create(VALUE, '', { ifAbsent: true }));
    const session = yield* run(scenario, program, () => client.session({ timeoutMs: TIMEOUT_MS }));
    const mirror = yield* run(scenario, program, () => random.pick([client, client, session]).mirror(VALUE));
    viewers.push({ program, client, session, shown: () => mirror.get(VALUE)?.text() });
  }
  const recipes = random.shuffled(Object.keys(RECIPES));
  for (const recipe of recipes.slice(0, ROUNDS)) yield* runRound(scenario, recipe, viewers, WRITES_MAX);
  const watchers: Viewer[] = [];
  for (const viewer of viewers) watchers.push(yield* watchWithSmallBuffer(scenario, viewer));
  // These two hand on with the client's own short timeout, which a burst in front can use up.
  const patient = recipes.slice(ROUNDS).find((recipe) => recipe !== 'item' && recipe !== 'barrier')!;
  yield* runRound(scenario, patient, watchers, BURST_WRITES_MAX);
  for (const { program } of viewers) program.kill();
}

/** Shows the value through a loop that awaits nothing else, on a watch that a burst overfills. */
function* watchWithSmallBuffer(
  scenario: ScenarioContext,
  viewer: Viewer,
): Generator<Promise<void> | undefined, Viewer> {
  const { random } = scenario;
  const { program, client, session } = viewer;
  const options = { data: true, snapshot: true, bufferMax: random.between(1, BUFFER_MAX) };
  const calls = random.pick([client, client, session]);
  let shown: string | undefined;
  const follow = async (): Promise<void> => {
    for await (const event of calls.watch(VALUE, options))
      shown = textOf((event.type === 'reset' ? event.nodes[0]! : event).data!)!;
  };
  program.process.soon(() => program.background('a watch with a small buffer', follow));
  yield* scenario.runUntil(() => shown !== undefined, 'a watch gets no snapshot');
  return { ...viewer, shown: () => shown };
}

function* runRound(scenario: ScenarioContext, recipe: string, viewers: readonly Viewer[], writesMax: number): Events {
  const { random, network } = scenario;
  for (const wire of network.wires.filter(({ from }) => viewers.some(({ program }) => program.party === from)))
    wire.delay(random.pick([wire.from, wire.to]), random.pick([0, random.below(DELAY_MS_MAX * UNITS_PER_MS)]));
  const [giver, receiver] = random.shuffled(viewers) as [Viewer, Viewer];
  const [give, receive = give] = RECIPES[recipe]!;
  const path = `/handed-${recipe}`;
  let last: string | undefined;
  let isReceived = false;
  let isSlow = false;
  const check = async (): Promise<void> => {
    // Without streams, a receiver does not wait for its watches, and has to read.
    const { program, client } = receiver;
    const shown = program.isUnary ? (await client.get(VALUE, { timeoutMs: TIMEOUT_MS })).text() : receiver.shown();
    if (shown !== last && !isSlow)
      scenario.violate(
        'handover-shows-writes',
        `${program.name} has the ${recipe}, and sees "${shown}" instead of "${last}"`,
      );
    isReceived = true;
  };
  start(giver, give, path, async () => {
    start(receiver, receive, path, check);
    await giver.program.sleep(random.below(6 * DELAY_MS_MAX));
    const calls = random.pick([giver.client, giver.client, giver.session]);
    const startMs = performance.now();
    for (let left = random.between(1, writesMax); left > 0; left--) {
      const value = (last = giver.program.newValue());
      giver.program.act(`write ${value}`, async () => {
        await calls.set(VALUE, value, { timeoutMs: TIMEOUT_MS });
        isSlow ||= performance.now() - startMs > SLOW_BURST_MS;
      });
    }
    giver.program.log(`hands the ${recipe} on`);
  });
  yield* scenario.runUntil(
    () => isReceived && giver.program.isIdle && receiver.program.isIdle,
    `the ${recipe} is not handed on`,
  );
  scenario.count(`handover: ${recipe}`);
}
