import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { FromReplica } from './replica.ts';

/** The running replicas by id, and every invoice that they have issued. */
const replicas = new Map<number, ChildProcess>();
const invoices: { readonly number: bigint; readonly by: number }[] = [];

const folder = await mkdtemp(join(tmpdir(), 'zkl-example-'));
const members = Object.fromEntries((await freePorts(3)).map((port, index) => [index + 1, `127.0.0.1:${port}`]));
try {
  await Promise.all([1, 2, 3].map(start));
  await moreInvoices();
  console.log('three replicas are running, and one of them issues invoices');

  for (const id of [1, 2, 3]) {
    await end(id, 'SIGTERM');
    await moreInvoices();
    await start(id);
    console.log(`replica ${id} was restarted, and invoicing continued meanwhile`);
  }

  const { by } = invoices.at(-1)!;
  await end(by, 'SIGKILL');
  await moreInvoices();
  console.log('the replica that issued invoices was killed, and another took over');

  const numbers = invoices.map(({ number }) => number);
  console.log(`invoices with the same number: ${numbers.length - new Set(numbers).size}`);
} finally {
  await Promise.all([...replicas.keys()].map((id) => end(id, 'SIGKILL')));
  await rm(folder, { recursive: true });
}

/** Starts a replica in a child process. Resolves when the replica is ready. */
async function start(id: number): Promise<void> {
  const program = fileURLToPath(new URL('replica.ts', import.meta.url));
  const replica = fork(program, [JSON.stringify({ id, members, dataDir: join(folder, String(id)) })]);
  replicas.set(id, replica);
  process.once('exit', () => replica.kill('SIGKILL'));
  await new Promise<void>((resolve, reject) => {
    replica.once('exit', () => reject(new Error(`replica ${id} exited`)));
    replica.on('message', (message: FromReplica) => {
      if ('invoice' in message) invoices.push({ number: BigInt(message.invoice), by: id });
      else resolve();
    });
  });
}

async function end(id: number, signal: NodeJS.Signals): Promise<void> {
  const replica = replicas.get(id)!;
  replicas.delete(id);
  const ended = once(replica, 'exit');
  replica.kill(signal);
  await ended;
}

/** Resolves when the next invoice is issued. */
async function moreInvoices(): Promise<void> {
  const before = invoices.length;
  while (invoices.length === before) {
    await Promise.race([...replicas.values()].map((replica) => once(replica, 'message')));
  }
}

/** Finds distinct free ports by listening on all of them at once, then closing them. */
async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}
