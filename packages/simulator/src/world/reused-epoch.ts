import type { Events } from '../shared/run-events.js';
import { UNCHECKED, write, type ScenarioContext } from './final-scenario.js';
import type { WorldServer } from './server.js';

const POLL_MS = 20;
const POLLS_MAX = 150;

/**
 * The last act of a world of three servers, since writes are lost in it: an older copy of a
 * folder is put back while nobody runs who remembers more, and one server begins an epoch twice.
 *
 * 1. Server 3 leads an epoch with server 2 alone.
 * 2. Both stop, and server 3 gets a copy from before that.
 * 3. It leads that epoch again, with server 1.
 * 4. Server 2 comes back. It has other writes at the same zxids, and must not join.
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

/** Writes while these are up. Answers the epoch, when the first of them leads it. */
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
