// Tests of server processes with a low limit on open files, which only Linux reports.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { join } from 'node:path';
import { createClient, isZklError, type Client } from '@zkl/client-sdk';
import { describe, expect, it } from 'vitest';
import { PEER_MAGIC } from '../../packages/server/src/peer/frames/peer-magic.ts';
import { zkl } from '../cli/run-zkl.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { NODE_ARGS, ServerProcess, zklServer } from '../support/server-process.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { newAuthority } from '../tls/support.ts';

const SMALL_FILES = ['--limits-log-segment-bytes', '65536', '--limits-snapshot-every-bytes', '65536'];

/** Opens clients until one is refused, and resolves with their number and that error. */
async function leak(open: () => Client): Promise<{ count: number; error: unknown }> {
  for (let count = 0; count < 200; count++) {
    const error = await open()
      .exists('/')
      .then(
        () => undefined,
        (reason: unknown) => reason,
      );
    if (isZklError(error)) return { count, error };
  }
  throw new Error('no client was refused');
}

/** Opens connections that send only these bytes. */
async function occupy(cleanup: Cleanup, address: string, bytes: Uint8Array): Promise<void> {
  for (let count = 0; count < 60; count++) {
    const socket = connect(Number(address.split(':').at(-1)), '127.0.0.1').on('error', () => undefined);
    cleanup.add(() => void socket.destroy());
    await once(socket, 'connect');
    socket.write(bytes);
  }
}

async function writeSegments(client: Client): Promise<void> {
  for (let count = 0; count < 8; count++) await client.put('/a', new Uint8Array(40_000));
}

describe.skipIf(process.platform !== 'linux')('a low limit on open files', () => {
  it.each([false, true])('refuses clients, names the limit, and keeps writing (TLS: %s)', async (hasTls) => {
    await using cleanup = new Cleanup();
    const files = hasTls ? await (await newAuthority(cleanup)).server() : undefined;
    const server = new ServerProcess(cleanup, [
      ...['bash', '-c', 'ulimit -n 128; exec "$@"', 'bash', process.execPath, ...NODE_ARGS, ...SMALL_FILES],
      ...[
        '--port',
        '0',
        '--admin-address',
        '127.0.0.1:0',
        '--data-dir',
        join(await temporaryDirectory(cleanup), 'data'),
      ],
      ...(files ? ['--tls-mode', 'required', '--tls-cert-file', files.certFile, '--tls-key-file', files.keyFile] : []),
    ]);
    const [address, admin] = [
      (await server.event('serving')).address!,
      (await server.event('admin_listening')).address!,
    ];
    const endpoint = `${hasTls ? 'https' : 'http'}://${address}`;
    const options = { endpoints: [endpoint], timeoutMs: PATIENCE_MS, logger: false as const };
    const open = () => cleanup.use(createClient({ ...options, ...(files && { tls: { caFile: files.caFile } }) }));
    const writer = open();
    await writer.put('/a', '');

    const { count, error } = await leak(open);
    expect(count).toBeGreaterThan(25);
    expect(error).toMatchObject({ code: 'TOO_MANY_CONNECTIONS' });
    await occupy(cleanup, address, new Uint8Array());
    await occupy(cleanup, address, PEER_MAGIC);
    await occupy(cleanup, admin, new Uint8Array());
    await writeSegments(writer);
    expect((await fetch(`http://${admin}/livez`)).status).toBe(200);
    const { stdout } = await zkl([
      'status',
      '--check',
      '--endpoints',
      endpoint,
      ...(files ? ['--ca-file', files.caFile] : []),
    ]);
    expect(stdout).toMatch(/limit of 128 open files.*\n +ZklClientLimited/);
    expect(stdout).not.toContain('ZklNoLeader (');
  });

  it.each([false, true])('lets a peer reconnect, and takes a raised limit (TLS: %s)', async (hasTls) => {
    await using cleanup = new Cleanup();
    const cluster = await ProcessCluster.of(cleanup, 2);
    const { certFile, keyFile, caFile } = await (await newAuthority(cleanup)).server();
    const files = ['--tls-cert-file', certFile, '--tls-key-file', keyFile, '--tls-ca-file', caFile];
    const tls = hasTls ? ['--tls-mode', 'optional', '--tls-peers', 'required', ...files] : [];
    const { pid } = cluster.start(1, ...SMALL_FILES, ...tls).child;
    const limit = (files: number) => execFileSync('prlimit', ['--pid', `${pid}`, `--nofile=${files}:`]);
    await cluster.serve([2], ...tls);
    const options = {
      endpoints: [cluster.members[1]!],
      discover: false,
      timeoutMs: PATIENCE_MS,
      logger: false as const,
    };
    const open = () => cleanup.use(createClient(options));
    const writer = open();
    await writer.put('/a', '');
    limit(128);
    await until('the lower limit to be read', async () => {
      await using client = createClient(options);
      await client.exists('/');
      return (await client.cluster.status()).uptimeMs > 5_000;
    });
    await leak(open);
    await cluster.stop([2]);
    // These take the descriptors that the peer has freed.
    await occupy(cleanup, cluster.members[1]!, new Uint8Array());
    await cluster.serve([2], ...tls);
    const lost = () => cluster.output.match(/"peer_lost"/g)?.length;
    const before = lost();
    await occupy(cleanup, cluster.members[1]!, PEER_MAGIC);
    await writeSegments(writer);
    expect(lost()).toBe(before);
    limit(1_024);
    await until('a client to be admitted', () =>
      open()
        .exists('/')
        .catch(() => undefined),
    );
  });

  it('prints the commands to paste once for all the owners that it refuses', async () => {
    await using cleanup = new Cleanup();
    const server = new ServerProcess(cleanup, [
      ...['bash', '-c', 'ulimit -n 128; exec "$@"', 'bash', process.execPath, ...NODE_ARGS],
      ...['--port', '0', '--data-dir', await temporaryDirectory(cleanup)],
    ]);
    const address = (await server.event('serving')).address!;
    const isRefused = (localAddress: string) =>
      new Promise<boolean>((resolve) => {
        const createConnection = () =>
          connect({ port: Number(address.split(':')[1]), host: '127.0.0.1', localAddress });
        const session = connectHttp2(`http://${address}`, { createConnection }).on('error', () => undefined);
        cleanup.add(() => session.destroy());
        session.once('remoteSettings', () => resolve(false)).once('close', () => resolve(true));
      });
    for (const owner of ['127.0.0.2', '127.0.0.3'])
      for (let count = 0; count < 128 && !(await isRefused(owner));) count++;
    const { stdout, stderr } = await zkl(['status', '--check'], { environment: { ZKL_ENDPOINTS: address } });
    expect(stdout).toMatch(/refuses address 127.0.0.2.*refuses address 127.0.0.3/s);
    expect(stderr.match(/ZklClientLimited, with commands to paste/g)).toHaveLength(1);
  });

  it('does not blame the disk if the descriptors run out anyway', async () => {
    await using cleanup = new Cleanup();
    const server = zklServer(cleanup, '--port', '0', '--data-dir', await temporaryDirectory(cleanup), ...SMALL_FILES);
    const client = cleanup.use(createClient({ endpoints: [(await server.event('serving')).address!], logger: false }));
    await client.put('/a', '');
    execFileSync('prlimit', ['--pid', `${server.child.pid}`, '--nofile=8']);
    writeSegments(client).catch(() => undefined);
    expect(await server.ended).toBe(1);
    expect(server.stderr).toMatch(/^zkl-server: TOO_MANY_OPEN_FILES: .*EMFILE.*ulimit -n/m);
    expect(server.stdout + server.stderr).not.toMatch(/disk failed|DISK/);
  });
});
