import { once } from 'node:events';
import { connect } from 'node:net';
import { prepareDeploy, prepareExpiry } from '../fleet/fleet-events.ts';
import { Fleet } from '../fleet/fleet.ts';
import type { SdkClients } from './clients.ts';
import { emit, type Args } from './protocol.ts';

/** Registers instances that mirror each other, at the first line of standard input. */
export async function runDeploy(args: Args, clients: SdkClients): Promise<void> {
  const count = args.number('count', 1_000);
  const deploy = await prepareDeploy(fleetOf(args), clients.of(0), count);
  await ready();
  const startedMs = performance.now();
  await deploy.run();
  emit('end', {
    ms: performance.now() - startedMs,
    incomplete: deploy.instances.filter(({ events }) => events < count).length,
  });
}

/** Lets sessions with many ephemeral znodes expire, at the first line of standard input. */
export async function runExpiry(args: Args, clients: SdkClients): Promise<void> {
  const expiry = await prepareExpiry(fleetOf(args), clients.of(0), args.number('count', 200_000));
  await ready();
  emit('end', { ms: await expiry.run() });
}

function fleetOf(args: Args): Fleet {
  const [host, port] = args.text('writer', '').split(':');
  return new Fleet(() => connect(Number(port), host));
}

async function ready(): Promise<void> {
  emit('ready');
  await once(process.stdin, 'data');
}
