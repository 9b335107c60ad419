import { createClient } from '@zkl/client-sdk';
import { Counter } from '@zkl/client-sdk/recipes/counter';
import { runScenario, type Scenario, type ScenarioContext } from './scenario.js';

/**
 * Each client has its own counter, because concurrent increments of one counter would mostly
 * conflict.
 */
const COUNTERS = 16;
const KILL_EVERY = 2_000;
const FOLDER = '/counted';

/**
 * Increments counters by compare-and-set while leaders are killed, and checks that none is lost.
 */
export const increments: Scenario = {
  name: 'increments',
  criterion: 'counters = acknowledgements',
  run: (options) =>
    runScenario('increments', options, (context) => countThrough(context, options.times ?? 100_000), {
      parts: [],
      watchersMax: 0,
      pinnedTo: [],
    }),
};

async function countThrough(context: ScenarioContext, wanted: number): Promise<string[]> {
  const { network } = context;
  const clients = Array.from({ length: COUNTERS }, () =>
    createClient({ endpoints: network.endpoints, connect: network.dial, timeoutMs: 30_000 }),
  );
  // The counters are outside the recorded subtree, so these calls are not part of the history.
  await clients[0]?.create(FOLDER);
  const counters = clients.map((client, index) => new Counter(client, `${FOLDER}/count-${index}`));
  const acknowledged = counters.map(() => 0);
  let left = wanted;
  let isOver = false;
  const counting = Promise.all(
    counters.map(async (counter, index) => {
      while (left > 0) {
        left -= 1;
        await counter.add(1);
        acknowledged[index] = (acknowledged[index] ?? 0) + 1;
      }
    }),
  ).finally(() => {
    isOver = true;
  });
  const kills = killThrough(
    context,
    () => isOver,
    () => wanted - left,
  );
  await counting;
  const lines = [`leaders killed: ${await kills}`];
  const values = await Promise.all(counters.map((counter) => counter.get()));
  await Promise.all(clients.map((client) => client.close()));
  for (const [index, value] of values.entries()) {
    if (Number(value) !== acknowledged[index])
      throw new Error(`counter ${index} is ${value} after ${acknowledged[index]} acknowledgements`);
  }
  return [
    ...lines,
    `increments acknowledged: ${acknowledged.reduce((sum, count) => sum + count, 0)}, counters together: ${values.reduce((sum, value) => sum + value, 0n)}`,
  ];
}

async function killThrough({ cluster }: ScenarioContext, isOver: () => boolean, done: () => number): Promise<number> {
  let kills = 0;
  for (let next = Math.min(KILL_EVERY, done() + 100); !isOver();) {
    await new Promise((resolve) => setTimeout(resolve, 50));
    if (done() < next) continue;
    next = done() + KILL_EVERY;
    const { id } = await cluster.leader();
    await cluster.kill(id);
    await cluster.restart(id);
    kills += 1;
  }
  return kills;
}
