import { setTimeout as delay } from 'node:timers/promises';
import { wipe } from './data-folder.ts';
import { leaderOf, minorityWith, pickServer, type Fault, type FaultContext } from './fault.ts';
import { untilOthersCaughtUp } from './others-caught-up.ts';

/** The longest time that a killed server stays down, in milliseconds. */
const OUTAGE_MS_MAX = 3_000;
/** The longest time that a server is paused with SIGSTOP. Most pauses are much shorter. */
const PAUSE_MS_MAX = 15_000;

const fault = (name: string, inject: (context: FaultContext) => Promise<string>): Fault => ({
  name,
  kind: 'process',
  inject,
});

/** Kills servers, waits for a random time, and restarts them. */
async function bounce(
  { cluster, random }: FaultContext,
  ids: readonly number[],
  signal: NodeJS.Signals,
): Promise<void> {
  await Promise.all(ids.map((id) => cluster.kill(id, signal)));
  await delay(random.below(OUTAGE_MS_MAX));
  await cluster.spawn(ids);
}

/** The process faults: kills, pauses and restarts. */
export const PROCESS_FAULTS: readonly Fault[] = [
  fault('kill-leader', async (context) => {
    const id = await leaderOf(context);
    await bounce(context, [id], 'SIGKILL');
    return `killed the leader, server ${id}`;
  }),
  fault('kill-some', async (context) => {
    const ids = minorityWith(context, await pickServer(context));
    await bounce(context, ids, 'SIGKILL');
    return `killed servers ${ids.join(', ')}`;
  }),
  fault('kill-all', async (context) => {
    const ids = context.cluster.members.map(({ id }) => id);
    await bounce(context, ids, 'SIGKILL');
    return 'killed all servers at once';
  }),
  fault('pause', async (context) => {
    const { cluster, random } = context;
    const id = await pickServer(context);
    const outageMs = 500 + Math.floor((PAUSE_MS_MAX - 500) * random.next() ** 3);
    await cluster.kill(id, 'SIGSTOP');
    try {
      await delay(outageMs);
    } finally {
      await cluster.kill(id, 'SIGCONT');
    }
    return `stopped server ${id} for ${outageMs} ms`;
  }),
  fault('rolling-restart', async (context) => {
    const { cluster } = context;
    for (const { id } of cluster.members) await cluster.restart(id);
    return 'restarted all servers in good order, one after the other';
  }),
  fault('replace', async (context) => {
    const { cluster } = context;
    const id = await pickServer(context);
    await cluster.kill(id);
    await untilOthersCaughtUp(context, id);
    await wipe(cluster.member(id).dataFolder);
    await cluster.spawn([id]);
    return `replaced server ${id} by one with an empty disk`;
  }),
];
