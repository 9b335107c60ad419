import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { createClient, isZklError } from '@zkl/client-sdk';
import { TokenGuard } from '@zkl/client-sdk/recipes/fencing';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { openCluster } from './cluster.js';
import type { FromWorker } from './messages.js';

await using cluster = await openCluster();
await using client = createClient({ endpoints: cluster.endpoints });
const { path: root } = await client.create('/distributed-lock-', null, { sequential: true });

await takeTurns();
await freezeHolder();
await client.deleteRecursive(root);

/**
 * Three workers each read a number, yield, and write it back. Without the lock they would lose
 * updates.
 */
async function takeTurns(): Promise<void> {
  let number = 0;
  const work = async (): Promise<void> => {
    await using session = await client.session();
    const lock = new Lock(session, `${root}/number`);
    for (let time = 0; time < 10; time += 1) {
      await using _held = await lock.acquire();
      const read = number;
      await turn();
      number = read + 1;
    }
  };
  await Promise.all([work(), work(), work()]);
  console.log(`three workers incremented the counter ten times each: ${number}`);
}

/**
 * A frozen holder loses the lock without noticing. The ledger protects itself by rejecting the
 * holder's stale fencing token.
 */
async function freezeHolder(): Promise<void> {
  const ledger: string[] = [];
  const guard = new TokenGuard();
  const write = (name: string, token: string): string => {
    try {
      guard.admit(BigInt(token));
      ledger.push(name);
      return 'accepted';
    } catch (error) {
      if (isZklError(error, 'BAD_VERSION')) return 'rejected, the fencing token is stale';
      throw error;
    }
  };

  const anna = start();
  await receive(anna, 'holding');
  console.log('anna holds the lock, and is frozen (SIGSTOP)');
  anna.kill('SIGSTOP');

  const ben = start();
  await receive(ben, 'holding');
  console.log("ben holds the lock: anna's session expired after one second");
  ben.send('write');
  console.log(`ben writes: ${write('ben', (await receive(ben, 'write')).token)}`);

  anna.kill('SIGCONT');
  anna.send('write');
  const late = await receive(anna, 'write');
  console.log(`anna resumes (SIGCONT): her signal ${late.isLost ? 'has fired' : 'has not fired'}`);
  console.log(`anna writes anyway: ${write('anna', late.token)}`);
  console.log(`in the ledger: ${ledger.join(', ')}`);
  await Promise.all([anna, ben].map(end));
}

function start(): ChildProcess {
  const program = fileURLToPath(new URL('worker.ts', import.meta.url));
  const worker = fork(program, [`${root}/ledger`], {
    env: { ...process.env, ZKL_ENDPOINTS: cluster.endpoints.join() },
  });
  process.once('exit', () => worker.kill('SIGKILL'));
  return worker;
}

/** Waits for the worker's next message, and checks that it has the expected kind. */
async function receive<K extends FromWorker['kind']>(worker: ChildProcess, kind: K) {
  const [message] = (await once(worker, 'message')) as [FromWorker];
  if (message.kind !== kind) throw new Error(`expected a ${kind} message, but received ${message.kind}`);
  return message as Extract<FromWorker, { kind: K }>;
}

async function end(worker: ChildProcess): Promise<void> {
  const ended = once(worker, 'exit');
  worker.send('end');
  await ended;
}
