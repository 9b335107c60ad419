import { setTimeout as delay } from 'node:timers/promises';
import type { NetworkNode } from '../network/network.ts';
import { anotherThan, leaderOf, minorityWith, pickServer, type Fault, type FaultContext } from './fault.ts';

const OUTAGE_MS_MIN = 500;
const OUTAGE_MS_MAX = 5_000;

async function lastThenHeal(context: FaultContext): Promise<string> {
  const { random, network } = context;
  const outageMs = OUTAGE_MS_MIN + random.below(OUTAGE_MS_MAX - OUTAGE_MS_MIN);
  const cut = random.below(2) === 0;
  await delay(outageMs);
  network.heal({ cut });
  return `for ${outageMs} ms, then ${cut ? 'connections cut' : 'what was held came'}`;
}

function restOf({ network }: FaultContext, side: readonly NetworkNode[]): number[] {
  return network.ids.filter((id) => !side.includes(id));
}

const fault = (name: string, inject: (context: FaultContext) => Promise<string>): Fault => ({
  name,
  kind: 'network',
  inject,
});

/** The network faults. Clients can reach all servers, unless a fault says otherwise. */
export const NETWORK_FAULTS: readonly Fault[] = [
  fault('partition', async (context) => {
    const side = minorityWith(context, await pickServer(context));
    context.network.partition(side, restOf(context, side));
    return `servers ${side.join(', ')} cut off from the others, not from clients, ${await lastThenHeal(context)}`;
  }),
  fault('leader-alone', async (context) => {
    const id = await leaderOf(context);
    context.network.partition([id], [...restOf(context, [id]), 'clients']);
    return `the leader, server ${id}, cut off from everybody, ${await lastThenHeal(context)}`;
  }),
  fault('one-way-in', async (context) => {
    const id = await pickServer(context);
    for (const other of restOf(context, [id])) context.network.oneWay(other, id, { blocked: true });
    return `server ${id} hears no other server, ${await lastThenHeal(context)}`;
  }),
  fault('one-way-out', async (context) => {
    const id = await pickServer(context);
    for (const other of restOf(context, [id])) context.network.oneWay(id, other, { blocked: true });
    return `no other server hears server ${id}, ${await lastThenHeal(context)}`;
  }),
  fault('one-path', async (context) => {
    const id = await pickServer(context);
    const other = anotherThan(context, id);
    context.network.oneWay(id, other, { blocked: true });
    return `server ${other} does not hear server ${id}, ${await lastThenHeal(context)}`;
  }),
  fault('bridge', async (context) => {
    const { network, random } = context;
    const bridge = await pickServer(context);
    const others = restOf(context, [bridge]);
    while (others.length > 0 && random.below(2) === 0) others.push(others.shift() as number);
    const half = Math.ceil(others.length / 2);
    network.partition(others.slice(0, half), others.slice(half));
    return `two sides that only server ${bridge} connects, ${await lastThenHeal(context)}`;
  }),
  fault('flapping', async (context) => {
    const { network, random } = context;
    const id = await pickServer(context);
    const times = 3 + random.below(6);
    for (let time = 0; time < times; time += 1) {
      network.partition([id], restOf(context, [id]));
      await delay(100 + random.below(600));
      network.heal({ cut: random.below(2) === 0 });
      await delay(100 + random.below(600));
    }
    return `server ${id} cut off and joined ${times} times`;
  }),
  fault('delay', async (context) => {
    const delayMs = 20 + context.random.below(80);
    context.network.everywhere({ delayMs, jitterMs: delayMs / 2 });
    return `${delayMs} to ${delayMs * 1.5} ms more between all servers, ${await lastThenHeal(context)}`;
  }),
  fault('loss', async (context) => {
    const loss = 0.01 + context.random.next() * 0.09;
    context.network.everywhere({ loss }, context.network.networkNodes);
    return `${(loss * 100).toFixed(0)} % of all packets lost, ${await lastThenHeal(context)}`;
  }),
  fault('cut-connections', async (context) => {
    const { network, random } = context;
    const times = 1 + random.below(10);
    let count = 0;
    for (let time = 0; time < times; time += 1) {
      count += network.cut(random.pick(network.ids), random.pick(network.networkNodes));
      await delay(random.below(200));
    }
    return `${count} connections cut`;
  }),
  fault('clients-cut-off', async (context) => {
    const id = await pickServer(context);
    context.network.partition(['clients'], [id]);
    return `clients do not reach server ${id}, ${await lastThenHeal(context)}`;
  }),
];
