import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { NameServer } from '../sdk/cluster/name-server.ts';
import { startLocalCluster } from '../support/local-cluster.ts';
import { zkl } from './run-zkl.ts';

test('the CLI finds a cluster by its DNS SRV name, from a flag or the environment', async () => {
  await using names = await NameServer.start();
  const folder = await mkdtemp(join(tmpdir(), 'zkl-name-'));
  {
    await using cluster = await startLocalCluster({ size: 1, folder: join(folder, '.zkl') });
    names.records.set(
      '_zkl._tcp.crew.test',
      cluster.endpoints.map((endpoint) => Number(endpoint.split(':')[1])),
    );
    // Make the CLI use only this test's DNS server.
    const preload = join(folder, 'use-names.mjs');
    await writeFile(preload, `import dns from 'node:dns';\ndns.setServers(['${names.address}']);\n`);
    const environment = { NODE_OPTIONS: `--import ${pathToFileURL(preload).href}` };
    const created = await zkl(['--endpoints', 'zkl+srv://crew.test', 'create', '/a', 'x'], { environment });
    expect([created.code, created.stderr]).toEqual([0, '']);
    const named = { ...environment, ZKL_ENDPOINTS: 'zkl+srv://crew.test' };
    const read = await zkl(['get', '/a', '--raw'], { environment: named });
    expect([read.code, read.stdout]).toEqual([0, 'x']);
    const wrong = await zkl(['--endpoints', 'zkl+srv://crew.test:7001', 'get', '/a'], { environment });
    expect([wrong.code, wrong.stderr]).toEqual([2, expect.stringContaining('without a port')]);
    expect(new Set(names.asked)).toEqual(new Set(['_zkl._tcp.crew.test']));
  }
  await rm(folder, { recursive: true });
});
