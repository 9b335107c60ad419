import type { Events } from '../shared/run-events.js';
import { UNCHECKED, write, type LastAct } from './last-act.js';
import type { WorldServer } from './server.js';

const LOOK_EVERY_MS = 20;
const LOOKS = 150;

/**
 * The last act of a world of three servers, since writes are lost in it: an older copy of a
 * folder is put back while nobody runs who remembers more, and one server begins an epoch twice.
 *
 * 1. Server 3 leads an epoch with server 2 alone.
 * 2. Both stop, and server 3 gets a copy from before that.
 * 3. It leads that epoch again, with server 1.
 * 4. Server 2 comes back. It has other writes at the same zxids, and must not join.
 */
export function* beginEpochTwice(act: LastAct): Events {
  const [away, witness, leader] = act.servers as [WorldServer, WorldServer, WorldServer];
  for (const server of act.servers) {
    server.kill();
    server.slip = UNCHECKED;
  }
  const copy = leader.disk.device.fork();
  const first = yield* lead(act, [leader, witness], 3);
  for (const server of act.servers) server.kill();
  leader.disk.replace(copy);
  const second = yield* lead(act, [leader, away], 8);
  if (first === undefined || first !== second) return;
  act.count('epoch began twice');
  witness.start();
  for (let look = 0; look < LOOKS; look++) {
    yield* act.runFor(LOOK_EVERY_MS);
    if (witness.status?.serving !== true) continue;
    const words = `server ${witness.id} serves with server ${leader.id}, and has another epoch ${first}`;
    return act.violate('histories-never-mix', words);
  }
}

/** Writes while these are up. Answers the epoch, when the first of them leads it. */
function* lead(
  act: LastAct,
  servers: readonly WorldServer[],
  writes: number,
): Generator<Promise<void> | undefined, number | undefined, void> {
  for (const server of servers) server.start();
  const client = act.makeClient();
  client.process.soon(
    () => void client.background('last act', async () => void (await write(client, writes, `${writes}`))),
  );
  yield* act.runUntil(
    () =>
      servers.every(({ status }) => {
        if (status?.serving !== true) return false;
        return status.applied.epoch === status.epoch && status.applied.counter >= writes;
      }),
    'nobody writes in the last act',
  );
  client.kill();
  return servers[0]!.isLeading ? servers[0]!.status?.epoch : undefined;
}
