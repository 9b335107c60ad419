import type { Events } from '../../shared/drive-event-loop.ts';
import { UNCHECKED, write, type ScenarioContext } from './final-scenario.ts';
import type { WorldServer } from '../server.ts';

const POLL_MS = 20;
const POLLS_MAX = 150;

/**
 * A final scenario in which one server leads the same epoch twice. Its data directory is replaced
 * by an older copy while no running server knows the later state.
 *
 * 1. Server 3 leads an epoch with only server 2.
 * 2. Both stop, and server 3 gets a copy of its data from before that epoch.
 * 3. It leads the same epoch again, with server 1.
 * 4. Server 2 returns. It has different writes at the same zxids, and must not join.
 */
export function* reuseEpoch(scenario: ScenarioContext): Events {
  const [away, witness, leader] = scenario.servers as [WorldServer, WorldServer, WorldServer];
  for (const server of scenario.servers) {
    server.kill();
    server.operatorError = UNCHECKED;
  }
  const copy = leader.disk.device.fork();
  const first = yield* lead(scenario, [leader, witness], 3);
  for (const server of scenario.servers) server.kill();
  leader.disk.replace(copy);
  const second = yield* lead(scenario, [leader, away], 8);
  if (first === undefined || first !== second) return;
  scenario.count('epoch began twice');
  witness.start();
  for (let look = 0; look < POLLS_MAX; look++) {
    yield* scenario.runFor(POLL_MS);
    if (witness.status?.serving !== true) continue;
    const description = `server ${witness.id} serves with server ${leader.id}, and has another epoch ${first}`;
    return scenario.violate('histories-never-mix', description);
  }
}

/**
 * Starts these servers and writes to them. Returns the epoch if the first of them is the leader.
 */
function* lead(
  scenario: ScenarioContext,
  servers: readonly WorldServer[],
  writes: number,
): Generator<Promise<void> | undefined, number | undefined, void> {
  for (const server of servers) server.start();
  const client = scenario.makeClient();
  client.process.soon(
    () => void client.background('final scenario', async () => void (await write(client, writes, `${writes}`))),
  );
  yield* scenario.runUntil(
    () =>
      servers.every(({ status }) => {
        if (status?.serving !== true) return false;
        return status.applied.epoch === status.epoch && status.applied.counter >= writes;
      }),
    'nobody writes in the final scenario',
  );
  client.kill();
  return servers[0]!.isLeading ? servers[0]!.status?.epoch : undefined;
}
