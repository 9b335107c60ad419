import { spawn, type ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { createClient, lockHolder } from '@zkl/client-sdk';
import { openCluster } from './cluster.ts';
import { Connections } from './connections.ts';

await using cluster = await openCluster();
await using client = createClient({ endpoints: cluster.endpoints });
const { path: root } = await client.create('/chat-', null, {
  sequential: true,
});
const connections = new Connections();
const instances = new Map<string, { child: ChildProcess; address: string }>();
const children: ChildProcess[] = [];
process.once('exit', () => children.forEach((child) => child.kill('SIGKILL')));

await Promise.all(['a', 'b', 'c'].map(start));
await say('a', 'one');
await say('b', 'two');
await end('a', 'SIGTERM');
console.log('a shuts down');
await say('b', 'three');
await end('b', 'SIGKILL');
console.log('b is killed');
await say('c', 'four');
while (await lockHolder(client, `${root}/owners/key-lobby`)) await sleep(100);
console.log('the room is idle, and has no owner');
await say('c', 'five');
await end('c', 'SIGTERM');
connections.close();
await client.deleteRecursive(root);

/** Repeats a request until it is acknowledged, as every client must. */
async function say(via: string, text: string): Promise<void> {
  const request = { room: 'lobby', id: randomUUID(), text, after: 0 };
  for (let attempt = 0; attempt < 300; attempt++) {
    const reply = await connections.send(instances.get(via)!.address, request);
    if ('position' in reply) {
      const [owner] = [...instances].find(
        ([, { address }]) => address === reply.owner,
      )!;
      console.log(
        `via ${via}  owner: ${owner}  room: ${reply.texts.join(' ')}`,
      );
      return;
    }
    if (!reply.canRetry) throw new Error(reply.error);
    await sleep(200);
  }
  throw new Error(`"${text}" was not acknowledged`);
}

async function start(name: string): Promise<void> {
  const program = fileURLToPath(new URL('instance.ts', import.meta.url));
  const env = {
    ...process.env,
    ZKL_ENDPOINTS: cluster.endpoints.join(),
    CHROOT: root,
    PORT: '0',
    IDLE_MS: '5000',
  };
  const child = spawn(process.execPath, [...process.execArgv, program], {
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  children.push(child);
  const [line] = (await once(child.stdout, 'data')) as [Buffer];
  instances.set(name, { child, address: String(line).trim() });
}

async function end(name: string, signal: NodeJS.Signals): Promise<void> {
  const { child } = instances.get(name)!;
  child.kill(signal);
  await once(child, 'exit');
}
