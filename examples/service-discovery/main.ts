import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { createClient } from '@zkl/client-sdk';
import { ServiceDirectory } from '@zkl/client-sdk/recipes/service-discovery';
import { openCluster } from './cluster.js';

await using cluster = await openCluster();
await using client = createClient({ endpoints: cluster.endpoints });
const { path: root } = await client.create('/service-discovery-', null, { sequential: true });

/**
 * A cached list of the service's instances. A watch keeps it current, so lookups need no request.
 */
await using web = await new ServiceDirectory<{ readonly url: string }>(client, root).follow('web');

const names = ['web-1', 'web-2', 'web-3'];
const instances = new Map(names.map((name) => [name, start(name)]));
process.once('exit', () => instances.forEach((instance) => instance.kill('SIGKILL')));
await untilThere(names);

const picked = web.pickRandom()?.value.url ?? '';
console.log(`a random instance responds: ${(await (await fetch(picked)).text()).trim()}`);

console.log('web-1 gets SIGTERM: it closes its session, and is removed immediately');
instances.get('web-1')?.kill('SIGTERM');
await untilThere(['web-2', 'web-3']);

console.log('web-2 is killed: it is removed when its session expires after one second');
instances.get('web-2')?.kill('SIGKILL');
await untilThere(['web-3']);

instances.get('web-3')?.kill('SIGTERM');
await untilThere([]);
await client.deleteRecursive(root);

function start(name: string): ChildProcess {
  const program = fileURLToPath(new URL('instance.ts', import.meta.url));
  const environment = { ...process.env, ZKL_ENDPOINTS: cluster.endpoints.join(',') };
  const words = [...process.execArgv, program, root, name];
  return spawn(process.execPath, words, { env: environment, stdio: ['ignore', 'inherit', 'inherit'] });
}

/** Resolves once the list contains exactly these instances. */
async function untilThere(wanted: readonly string[]): Promise<void> {
  await new Promise<void>((resolve) => {
    const look = (): void => {
      const there = web.instances().map(({ id }) => id);
      if (there.join() !== wanted.join()) return;
      stop();
      resolve();
    };
    const stop = web.onChange(look);
    look();
  });
  console.log(`registered: ${wanted.join(', ') || 'none'}`);
}
