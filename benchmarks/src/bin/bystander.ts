/**
 * An application that has nothing to do with the scene of `bench turns`. It holds a lock in each of
 * two sessions, and makes one write after another. The first line of standard input starts a
 * measurement, the second ends it, and so on.
 */
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import type { Session } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { SdkClients } from '../sdk-load/clients.ts';
import { emit, parseArguments } from '../sdk-load/protocol.ts';

/** The default, and a short one. */
const SESSION_TIMEOUTS_MS = [10_000, 2_000];
const PAUSE_MS = 10;

const client = new SdkClients(parseArguments(process.argv.slice(2))).of(0);
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

async function holdLock(timeoutMs: number): Promise<Session> {
  const session = await client.session({ timeoutMs });
  await new Lock(session, `/bystander-locks/${timeoutMs}`).acquire();
  return session;
}

while (!(await lines.next()).done) {
  const sessions = await Promise.all(SESSION_TIMEOUTS_MS.map(holdLock));
  await client.put('/bystander', '');
  emit('start');
  const measurement = { isOver: false, waitMs: 0 };
  void lines.next().then(() => (measurement.isOver = true));
  while (!measurement.isOver) {
    const sentMs = performance.now();
    await client.set('/bystander', '');
    measurement.waitMs = Math.max(measurement.waitMs, performance.now() - sentMs);
    await delay(PAUSE_MS);
  }
  // A write also reveals an expiry that the client has not noticed yet.
  const writes = await Promise.allSettled(sessions.map((session) => session.set('/bystander', '')));
  await Promise.all(sessions.map((session) => session.close()));
  emit('end', { waitMs: measurement.waitMs, lost: writes.filter(({ status }) => status === 'rejected').length });
}
process.exit(0);
