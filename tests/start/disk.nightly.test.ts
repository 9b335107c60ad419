// Tests of a server process whose disk fails or fills up. They need bash and unshare.
import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { ConnectError } from '@connectrpc/connect';
import { Consistency, ErrorDetailSchema, Outcome } from '@zkl/protocol';
import { describe, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { NODE_ARGS, ServerProcess, zklServer } from '../support/server-process.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

const MIB = 1024 * 1024;

/** Writes a file until the disk is full. */
async function fillUp(path: string): Promise<void> {
  const file = await open(path, 'w');
  try {
    for (let bytesAtOnce = MIB; bytesAtOnce >= 512;) {
      try {
        await file.write(Buffer.alloc(bytesAtOnce));
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
        bytesAtOnce /= 2;
      }
    }
  } finally {
    await file.close();
  }
}

describe('zkl-server run', () => {
  it('zkl-server exits with 3 at the first failed disk write, and loses no acknowledged write', async () => {
    await using cleanup = new Cleanup();
    const args = [
      '--port',
      '0',
      '--data-folder',
      join(await temporaryDirectory(cleanup), 'data'),
      '--limits-log-segment-bytes',
      String(MIB),
    ];
    const before = zklServer(cleanup, ...args);
    await (await before.client()).write({ value: bytes('first') });
    before.child.kill('SIGTERM');
    await before.ended;

    // Limit file offsets to 256 KiB, so that writes start to fail with EFBIG in the middle of the
    // existing log file.
    const server = new ServerProcess(cleanup, [
      'bash',
      '-c',
      'ulimit -f 256; exec "$@"',
      'bash',
      process.execPath,
      ...NODE_ARGS,
      ...args,
    ]);
    const client = await server.client();
    let acknowledged = 1;
    const failure = await (async () => {
      for (;;) {
        try {
          await client.write({ value: new Uint8Array(10_000) }, { timeoutMs: PATIENCE_MS });
          acknowledged += 1;
        } catch (error) {
          return ConnectError.from(error);
        }
      }
    })();
    expect(acknowledged).toBeGreaterThan(5);
    expect(failure.message).not.toBe('');
    expect(await server.ended).toBe(3);
    expect(server.stderr).toMatch(/^zkl-server: DISK: .*EFBIG/m);
    expect(server.lines().find(({ event }) => event === 'failed')).toMatchObject({ level: 60, code: 'DISK' });

    const after = zklServer(cleanup, ...args);
    expect((await (await after.client()).read({})).version).toBeGreaterThanOrEqual(acknowledged);
  });

  it('zkl-server rejects writes while the disk is full, keeps serving reads, and recovers automatically', async ({
    skip,
  }) => {
    await using cleanup = new Cleanup();
    const folder = await temporaryDirectory(cleanup);
    const mount = [
      'unshare',
      '--map-root-user',
      '--mount',
      'bash',
      '-c',
      `mount -t tmpfs -o size=12m none ${folder} && exec "$@"`,
      'bash',
    ];
    const probe = new ServerProcess(cleanup, [...mount, 'true']);
    if ((await probe.ended) !== 0) skip('this machine lets nobody mount a small disk');
    const server = new ServerProcess(cleanup, [
      ...mount,
      process.execPath,
      ...NODE_ARGS,
      '--port',
      '0',
      '--data-folder',
      `${folder}/data`,
      '--limits-log-segment-bytes',
      String(MIB),
    ]);
    const client = await server.client();
    // The small disk is mounted in the server's namespace, so the test reaches it through /proc.
    const ballast = `/proc/${server.child.pid}/root${folder}/ballast`;
    await fillUp(ballast);
    const value = new Uint8Array(100_000);
    // The first write that finds the disk full is already in the log, and waits for space or for
    // its deadline. Later writes are rejected.
    const error = await until('a write to be refused', () =>
      client.write({ value }, { timeoutMs: 500 }).then(
        () => undefined,
        (reason: unknown) => {
          const [detail] = ConnectError.from(reason).findDetails(ErrorDetailSchema);
          return detail?.code === 'DISK_FULL' ? detail : undefined;
        },
      ),
    );
    expect(error).toMatchObject({ outcome: Outcome.REJECTED, retryable: true });
    expect((await client.read({ read: { consistency: Consistency.LOCAL } })).value).toEqual(value);
    expect((await client.read({})).value).toEqual(value);
    await rm(ballast);
    await until('writes to be taken again', () =>
      client.write({ value: bytes('room') }).then(
        () => true,
        () => false,
      ),
    );
    expect((await client.read({})).value).toEqual(bytes('room'));
    expect(server.child.exitCode).toBeNull();
  });
});
