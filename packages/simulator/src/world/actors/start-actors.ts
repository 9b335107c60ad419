import type { WorldClient } from '../client.ts';
import { makeCall } from './call.ts';
import { holderActor } from './holder-actor.ts';
import { leaseActor } from './lease-actor.ts';
import { mirrorActor } from './mirror-actor.ts';
import { parentsActor } from './parent-znodes-actor.ts';
import { partitionsActor, stopWorkers } from './partitions-actor.ts';
import { queueActor } from './queue-actor.ts';
import { limitActor, permitsActor } from './semaphore-actor.ts';
import { sessionActor } from './session-actor.ts';
import { ttlActor } from './ttl-actor.ts';
import { watchActor } from './watch-actor.ts';
import { callsActor, prepare, sequentialPlan } from './random-calls-actor.ts';

/** Starts the concurrent actors that make up a simulated client's workload. */
export function startActors(client: WorldClient): void {
  const { settings } = client.context;
  client.act('begin', async () => {
    if (settings.focus === 'deadlines') return startHolders(client);
    await prepare(client);
    for (let n = 1; n <= settings.actors; n++)
      client.act(`calls ${n}`, () => callsActor(client, client.client, 'client'));
    // A client with a session or a watch always uses the leader, so some must have neither.
    if (settings.leaderAfterCalls > 0 && client.random.chance(0.5)) return;
    client.act('sessions', () => sessionActor(client));
    if (settings.parents) client.act('parents', () => parentsActor(client));
    if (settings.parents) client.act('queues', () => queueActor(client));
    // Without the SDK nothing checks the cluster UUID, so each address must lead to this cluster.
    if (settings.leases && settings.operatorErrors.length === 0)
      client.act('leases', () => leaseActor(client, settings.leases!));
    if (settings.ttls) client.act('times to live', () => ttlActor(client));
    if (settings.mirrors) client.act('mirror', () => mirrorActor(client));
    for (let n = 1; n <= (settings.partitions?.workers ?? 0); n++)
      client.act(`worker ${n}`, () => partitionsActor(client, settings.partitions!));
    for (let n = 1; n <= (settings.permits?.sessions ?? 0); n++)
      client.act(`permits ${n}`, () => permitsActor(client, settings.permits!));
    if (settings.permits?.limit === 'stored') client.act('limit', () => limitActor(client, settings.permits!));
    // Watches run for as long as the client lives, and must have caught up when the simulation
    // ends.
    for (let n = 1; n <= settings.watches; n++) {
      const [calls, stream] = client.random.chance(0.3) ? [client.listener, 'listener'] : [client.client, 'client'];
      client.background(`watch ${n}`, () => watchActor(client, calls, stream));
    }
  });
}

/** Few of the renewals are at a critical step when a connection stalls, so there must be many. */
const OWN_LEASES = 5;

/** Sessions, leases that are renewed all the time, and one that first waits for its lock. */
function startHolders(client: WorldClient): Promise<void> {
  const { leases, sessionTimeoutMs } = client.context.settings;
  for (const timeoutMs of [sessionTimeoutMs, Math.floor(sessionTimeoutMs / 2)])
    client.act(`holder for ${timeoutMs} ms`, () => holderActor(client, timeoutMs));
  if (leases !== undefined) {
    for (let n = 1; n <= OWN_LEASES; n++)
      client.act(`lease ${n}`, () => leaseActor(client, leases, `/locks/${client.name}-${n}`));
    client.act('contended lease', () => leaseActor(client, { ...leases, renewRate: 0 }));
  }
  return prepare(client);
}

/** Checks liveness: after all faults have ended, every client must be able to write. */
export function lastCalls(client: WorldClient): void {
  stopWorkers(client);
  client.act('the last calls', async () => {
    for (let made = 0; made < 10; made++) {
      if (await makeCall(client, sequentialPlan({ client, calls: client.client, stream: 'client', path: '' }))) return;
    }
    client.context.violate('liveness', `${client.name} is not served after all faults have ended`);
  });
}
