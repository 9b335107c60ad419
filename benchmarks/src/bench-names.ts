import { setTimeout as delay } from 'node:timers/promises';
import { buildProgram } from '../../tests/build/build-program.js';
import { OwnNetwork, stop, whyNoNetwork } from '../../tests/start/own-network.js';
import { Cleanup } from '../../tests/support/cleanup.js';
import type { ServerProcess } from '../../tests/support/server-process.js';

const IDS = [1, 2, 3];

/** How long servers take to serve once DNS has their names right. */
export async function benchNames(
  { rounds }: { readonly rounds: number },
  print: (line: string) => void,
): Promise<void> {
  const obstacle = whyNoNetwork();
  if (obstacle !== undefined) throw new Error(obstacle);
  await using cleanup = new Cleanup();
  const built = await buildProgram('@zkl/server', 'zkl-server');
  cleanup.add(() => built.remove());
  print('from the right name until the server serves');
  for (let round = 0; round < rounds; round++) print(await measure(built.program));
}

async function measure(program: string): Promise<string> {
  await using cleanup = new Cleanup();
  const network = await OwnNetwork.make(cleanup, program);
  for (const host of [11, 12, 13, 21]) await network.address('add', host);
  const servers = IDS.map((id) => network.start(id));
  const late = await timeAfter(servers, 'waits_for_address', () => IDS.forEach((id) => network.name(id, 10 + id)));
  await Promise.all(servers.map((server) => server.event('level_raised')));

  await Promise.all(servers.slice(0, 1).map(stop));
  await network.address('delete', 11);
  const server = network.start(1, '--host', '*');
  const moved = await timeAfter([server], 'listening', () => network.name(1, 21));

  await stop(server);
  network.dns.isSilent = true;
  const silent = await timeAfter([network.start(1)], 'admin_listening', () => (network.dns.isSilent = false));
  return `  a new cluster with late names ${late}; a member that moved ${moved}; after silent DNS ${silent}`;
}

/** Mends DNS some time after an event: by chance, so that it meets every phase of the retries. */
async function timeAfter(servers: readonly ServerProcess[], event: string, mend: () => void): Promise<string> {
  await Promise.all(servers.map((server) => server.event(event)));
  await delay(1_000 + 2_000 * Math.random());
  mend();
  const mendedMs = performance.now();
  await Promise.all(servers.map((server) => server.event('serving')));
  return `${(performance.now() - mendedMs).toFixed(0)} ms`;
}
