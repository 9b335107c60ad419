import { type ChildProcess, fork } from 'node:child_process';
import { EventEmitter, on, once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { createClient } from '@zkl/client-sdk';
import { openCluster } from './cluster.ts';

await using cluster = await openCluster();
await using client = createClient({ endpoints: cluster.endpoints });
const { path: root } = await client.create('/leader-election-', null, { sequential: true });
await client.create(`${root}/done`, '0');

/** Collects the messages of all workers. `on` buffers them until they are read. */
const inbox = new EventEmitter();
const messages = on(inbox, 'message');

/** A pool of three processes. */
const pool = ['worker-1', 'worker-2', 'worker-3'].map((name) => start(name));
process.once('exit', () => pool.forEach((worker) => worker.kill('SIGKILL')));

for (const lastTask of [2, 4, 6]) {
  const leader = await follow(lastTask);
  console.log('the leader is killed');
  leader.kill('SIGKILL');
  await once(leader, 'exit');
}
console.log(`no worker is left; tasks done: ${(await client.get(`${root}/done`)).text()}`);
await client.deleteRecursive(root);

/** Prints the leader's messages until it has completed `lastTask`, then returns the leader. */
async function follow(lastTask: number): Promise<ChildProcess> {
  for (;;) {
    const [message, worker] = (await messages.next()).value as [string, ChildProcess];
    console.log(message);
    if (message.endsWith(` task ${lastTask}`)) return worker;
    worker.send('continue');
  }
}

function start(name: string): ChildProcess {
  const program = fileURLToPath(new URL('worker.ts', import.meta.url));
  const environment = { ...process.env, ZKL_ENDPOINTS: cluster.endpoints.join() };
  const worker = fork(program, [root, name], { env: environment });
  return worker.on('message', (message) => inbox.emit('message', message, worker));
}
