import { type ChildProcess, fork } from 'node:child_process';
import { EventEmitter, on, once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { createClient } from '@zkl/client-sdk';
import { openCluster } from './cluster.ts';

await using cluster = await openCluster();
await using client = createClient({ endpoints: cluster.endpoints });
const { path: root } = await client.create('/partitions-', null, { sequential: true });
for (let partition = 0; partition < 6; partition++) await client.create(`${root}/offset-${partition}`, '0');

/** Each worker reports the partitions that it receives. `on` buffers them until they are read. */
const inbox = new EventEmitter();
const messages = on(inbox, 'message');
const workers = new Map<string, ChildProcess>();
/** The name of each partition's owner. */
const owners: string[] = [];
process.once('exit', () => workers.forEach((worker) => worker.kill('SIGKILL')));

start('a');
await report('a joins', 6);
start('b');
await report('b joins', 3);
start('c');
await report('c joins', 2);
await end('a', 'SIGKILL');
await report('a is killed', 3);
await end('b', 'SIGTERM');
await report('b shuts down', 6);
await end('c', 'SIGTERM');
await client.deleteRecursive(root);

/** Waits until every worker owns `share` partitions, and prints the owners. */
async function report(event: string, share: number): Promise<void> {
  let moved = 0;
  while ([...workers.keys()].some((name) => owners.filter((owner) => owner === name).length !== share)) {
    const [partition, name] = (await messages.next()).value as [number, string];
    owners[partition] = name;
    moved += 1;
  }
  console.log(`${event.padEnd(12)}  owners: ${owners.join(' ')}  handlers started: ${moved}`);
}

function start(name: string): void {
  const program = fileURLToPath(new URL('worker.ts', import.meta.url));
  const worker = fork(program, [root, name], { env: { ...process.env, ZKL_ENDPOINTS: cluster.endpoints.join() } });
  worker.on('message', (partition) => inbox.emit('message', partition, name));
  workers.set(name, worker);
}

async function end(name: string, signal: NodeJS.Signals): Promise<void> {
  const worker = workers.get(name)!;
  workers.delete(name);
  worker.kill(signal);
  await once(worker, 'exit');
}
