import { execFile, execFileSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { withLock } from '@zkl/client-sdk';
import { freshProgram } from '@zkl/dev-tools/fresh-program';
import { createServer, LeaveError, ServerError, ZklServer, type CreateServerOptions } from '@zkl/server';
import { describe, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { Cluster } from '../../support/cluster.ts';
import { membersOf } from '../../support/ports.ts';
import { ServerLog } from '../../support/server-log.ts';
import { NEVER_MS, until } from '../../support/until.ts';

async function start(cleanup: Cleanup, options: CreateServerOptions = {}) {
  const [dataDir, log] = [await temporaryDirectory(cleanup), new ServerLog()];
  const server = cleanup.use(await createServer({ childProcess: true, dataDir, port: 0, logger: log, ...options }));
  await server.ready;
  const { pid } = JSON.parse(await readFile(join(dataDir, 'lock'), 'utf8')) as { pid: number };
  return { server, log, pid };
}

describe.each([false, true])('with childProcess: %s', (childProcess) => {
  it('a server has the same methods, errors and log lines, and drains its clients when it stops', async () => {
    await using cleanup = new Cleanup();
    const { server, log, pid } = await start(cleanup, { childProcess, adminAddress: '127.0.0.1:0' });
    expect([server instanceof ZklServer, server.status().ready, pid !== process.pid]).toEqual([
      true,
      true,
      childProcess,
    ]);
    await server.reload();
    await expect(server.leave()).rejects.toBeInstanceOf(LeaveError);
    const second = start(cleanup, { childProcess, port: server.address.port });
    await expect(second).rejects.toBeInstanceOf(ServerError);
    await expect(second).rejects.toMatchObject({ code: 'PORT_IN_USE', cause: { cause: { code: 'EADDRINUSE' } } });

    const client = await server.client({ drainTimeoutMs: NEVER_MS });
    let isHeld = false;
    const work = withLock(client, '/job', async () => {
      isHeld = true;
      await expect
        .poll(async () => (await fetch(`http://127.0.0.1:${server.adminAddress?.port}/readyz`)).status)
        .toBe(503);
      await client.create('/written-while-draining');
      return 'finished';
    });
    await until('the lock', () => isHeld && server.connections > 0);
    const stopped = server.stop();
    expect(server.status()).toMatchObject({ ready: false, serving: true });
    expect(await work).toBe('finished');
    await stopped;
    expect(log.events('stopped', 1)).toHaveLength(1);
    expect(await Promise.race([server.failed, Promise.resolve('pending')])).toBe('pending');
    await expect(server.client()).rejects.toThrow('was stopped');
  });
});

describe.skipIf(process.platform === 'win32')('a child', () => {
  it('serves while the application is blocked, ignores its signals, and fails when it is killed', async () => {
    await using cleanup = new Cleanup();
    const { server, log, pid } = await start(cleanup);
    process.kill(pid, 'SIGTERM');
    process.kill(pid, 'SIGINT');
    const url = `http://127.0.0.1:${server.address.port}/zkl.v1.ZnodeService/Create`;
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"path":"/meanwhile"}' };
    const create = `fetch('${url}', ${JSON.stringify(request)}).then(({ status }) => console.log(String(status)))`;
    expect(execFileSync(process.execPath, ['-e', create], { encoding: 'utf8' })).toBe('200\n');
    expect(server.status().ready).toBe(true);

    process.kill(pid, 'SIGKILL');
    expect((await server.failed).message).toContain('ended unexpectedly (SIGKILL)');
    expect(log.events('failed')).toHaveLength(1);
    expect(server.status()).toMatchObject({ ready: false, serving: false });
    await expect(server.leave()).rejects.toMatchObject({ outcome: 'rejected' });
  });

  it('is not ready while it is frozen, and stop still ends it', async () => {
    await using cleanup = new Cleanup();
    const { server, pid } = await start(cleanup, { timing: { shutdownGraceMs: 100 } });
    process.kill(pid, 'SIGSTOP');
    await until('it is not ready', () => server.status().notReady.includes('does not respond'));
    await server.stop();
    expect(() => process.kill(pid, 0)).toThrow('ESRCH');
  });

  it('joins a cluster and leaves it', async () => {
    const peerSecret = 'the secret of these servers';
    await using cluster = await Cluster.start(1, { peerSecret });
    await cluster.serve([1], { initialClusterState: 'existing' });
    await using cleanup = new Cleanup();
    const advertise = (await membersOf(1))[1];
    const { server } = await start(cleanup, { join: cluster.endpoints, advertise, peerSecret, port: undefined });
    await (await server.client()).create('/joined');
    await server.leave();
    expect(cluster.server(1).status().members?.list.members).toHaveLength(1);
  });

  it('loads the telemetry module, and reports an uncaught exception', async () => {
    await using cleanup = new Cleanup();
    const telemetryModule = join(await temporaryDirectory(cleanup), 'telemetry.mjs');
    await writeFile(telemetryModule, "await new Promise(() => setImmediate(() => { throw new RangeError('boom'); }));");
    await expect(start(cleanup, { telemetryModule })).rejects.toMatchObject({
      code: 'INTERNAL',
      cause: { name: 'RangeError' },
    });
    await expect(start(cleanup, { telemetry: {} })).rejects.toThrow('name it in telemetryModule');
  });
});

it('refuses the server of a second worker of node:cluster, and says what to do', async () => {
  await using cleanup = new Cleanup();
  const program = fileURLToPath(await freshProgram('tests/server/programs/workers.ts'));
  const port = (await membersOf(1))[1]!.split(':')[1]!;
  const { stdout } = await promisify(execFile)(process.execPath, [program, await temporaryDirectory(cleanup), port]);
  expect(stdout).toMatch(/^started\nDATA_FOLDER_IN_USE: .*in one process only.*\nPORT_IN_USE: .*in one process only/);
  expect(stdout).not.toMatch(/own directory|another port/);
});
