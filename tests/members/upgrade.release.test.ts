import { createClient } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { temporaryFolder, zkl } from '../cli/run-zkl.js';
import { Cleanup, temporaryDirectory } from '../support/cleanup.js';
import { freePort } from '../support/ports.js';
import { endOf, NODE_ARGS, ServerProcess, zklServer } from '../support/server-process.js';
import { PATIENCE_MS, until } from '../support/until.js';
import { Clients } from '../upgrade/clients.js';
import { startRelease, type ServerProgram } from '../upgrade/release-servers.js';
import { thisRelease } from '../upgrade/programs.js';
import { isInHistory, RELEASE_0_2, ReleaseSource } from '../upgrade/release-source.js';
import { changeServer } from '../upgrade/trial.js';
import { untilMembers } from './member-list.js';

const SECRET = ['--peer-secret', 'the secret of this test'];
const WRITES_PER_SECOND = 200;

describe.skipIf(!isInHistory(RELEASE_0_2.commit))('a cluster of release 0.2', () => {
  let source: ReleaseSource;
  let old: ServerProgram;

  beforeAll(async () => {
    source = await ReleaseSource.of(RELEASE_0_2.commit);
    const file = await source.program('server', 'packages/server/src/bin/zkl-server.ts');
    old = { release: '0.2', namesHistory: true, file };
  }, 120_000);

  afterAll(() => source.remove());

  test('a cluster of release 0.2 is upgraded, rolled back, upgraded and grown under load without a failed call', async () => {
    await using cleanup = new Cleanup();
    const current = thisRelease(NODE_ARGS[0]!);
    const cluster = await startRelease(cleanup, old, SECRET);
    const { endpoints } = cluster;
    const open = () => createClient({ endpoints, timeoutMs: PATIENCE_MS });
    const client = cleanup.use(open());
    const clients = await Clients.start({ createClient: open, Lock }, endpoints, { count: 2, rate: WRITES_PER_SECOND });
    cleanup.add(() => clients.close());
    const rollTo = async (program: ServerProgram): Promise<void> => {
      for (const id of cluster.ids) expect((await changeServer(cluster, clients, id, program)).exitCode).toBe(0);
    };
    await expect(client.cluster.removeMembers([3])).rejects.toMatchObject({ code: 'UNIMPLEMENTED' });

    await rollTo(current);
    const risesInMs = await until('the level to be planned', async () => (await client.cluster.level()).risesInMs);
    expect(risesInMs).toBeGreaterThan(50 * 60_000);
    await expect(client.cluster.removeMembers([3])).rejects.toMatchObject({ code: 'UNIMPLEMENTED' });
    await rollTo(old);
    await rollTo(current);

    expect((await zkl(['level', '--now', '--endpoints', endpoints.join()])).code).toBe(0);
    await until('feature level 7', async () => (await client.cluster.level()).level === 7);
    for (let added = 0; added < 2; added++) {
      const own = ['--advertise', `127.0.0.1:${await freePort()}`, '--data-folder', await temporaryDirectory(cleanup)];
      zklServer(cleanup, '--join', endpoints[0]!, ...own, ...SECRET);
    }
    expect((await untilMembers(client, 5)).failuresTolerated).toBe(2);
    const report = await clients.finish();
    expect(report).toMatchObject({ faults: [], resets: 0 });
    expect(report.writes).toBeGreaterThan(WRITES_PER_SECOND);
  }, 600_000);

  test('a local cluster that release 0.2 created without a peer secret can be resized', async () => {
    await using cleanup = new Cleanup();
    await using folder = await temporaryFolder();
    const at = ['--data-dir', folder.path];
    const oldCli = await source.program('cli', 'packages/cli/src/bin/zkl.ts');
    const command = [process.execPath, oldCli, 'cluster', 'start', '--folder', folder.path];
    expect(await endOf(new ServerProcess(cleanup, command, { ZKL_SERVER_PROGRAM: old.file }))).toMatchObject({
      code: 0,
    });
    await zkl(['create', '/kept', 'by 0.2', ...at]);
    // A single restarted server must still be able to connect to the others.
    expect((await zkl(['cluster', 'restart', '2', '--json', ...at])).json()).toMatchObject([{ serving: true }]);

    const resized = await zkl(['cluster', 'resize', '5', ...at], { timeoutMs: 200_000 });
    expect(resized.stderr + resized.stdout).toMatch(/restarting all of them[^]*feature level[^]*5 voters/);
    expect((await zkl(['get', '/kept', '--server', '5', ...at])).stdout).toContain('by 0.2');
  }, 600_000);
});
