import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { ProposalOutcome } from '@zkl/consensus';

const directory = await mkdtemp(join(tmpdir(), 'zkl-example-'));
const probes = [1, 2, 3].map(() => createServer().listen(0, '127.0.0.1'));
await Promise.all(probes.map((probe) => once(probe, 'listening')));
const ports = probes.map((probe) => String((probe.address() as AddressInfo).port));
await Promise.all(probes.map((probe) => once(probe.close(), 'close')));
const servers = new Map<number, ChildProcess>();

try {
  await Promise.all([1, 2, 3].map(start));
  for (let number = 1; number < 100; number++) await pay(`payment ${number}`);
  const { leader, count } = await pay('payment 100');
  console.log(`server ${leader} leads, and has ${count} payments`);

  await kill(leader);
  const next = await pay('payment 101');
  console.log(`it was killed: server ${next.leader} leads, and has ${next.count} payments`);

  await Promise.all([...servers.keys()].map(kill));
  await Promise.all([1, 2, 3].map(start));
  console.log(`all were killed and restarted: ${(await pay('payment 102')).count} payments`);
} finally {
  await Promise.all([...servers.keys()].map(kill));
  await rm(directory, { recursive: true });
}

/** Only the leader accepts a write, so try each server in turn. */
async function pay(payment: string): Promise<{ leader: number; count: number }> {
  for (;;) {
    for (const [id, server] of servers) {
      server.send(payment);
      const [outcome] = (await once(server, 'message')) as [ProposalOutcome<number>];
      if (outcome.kind === 'applied') return { leader: id, count: outcome.result };
    }
    await pause(50);
  }
}

async function start(id: number): Promise<void> {
  const server = fork(new URL('server.ts', import.meta.url), [join(directory, `${id}`), `${id}`, ...ports]);
  servers.set(id, server);
  await once(server, 'message');
}

async function kill(id: number): Promise<void> {
  const server = servers.get(id);
  servers.delete(id);
  if (server?.kill('SIGKILL') === true) await once(server, 'exit');
}
