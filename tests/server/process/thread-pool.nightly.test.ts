// @module-tag linux
// @module-tag optional
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createClient } from '@zkl/client-sdk';
import { describe, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { NODE_ARGS, ServerProcess } from '../../support/server-process.ts';
import { PATIENCE_MS } from '../../support/until.ts';

const hasCompiler = spawnSync('gcc', ['--version']).status === 0;

async function startWithFaults(cleanup: Cleanup) {
  const directory = await temporaryDirectory(cleanup);
  const [library, lose, hang] = [join(directory, 'faults.so'), join(directory, 'lose'), join(directory, 'hang')];
  const source = fileURLToPath(new URL('../programs/pool-faults.c', import.meta.url));
  execFileSync('gcc', ['-shared', '-fPIC', '-o', library, source, '-ldl']);
  const command = [process.execPath, ...NODE_ARGS, '--port', '0', '--data-folder', join(directory, 'data')];
  const server = new ServerProcess(cleanup, command, { LD_PRELOAD: library, LOSE: lose, HANG: hang });
  const { address } = await server.event('serving');
  const client = cleanup.use(createClient({ endpoints: [address!], timeoutMs: PATIENCE_MS }));
  await client.put('/a', '0');
  return { server, client, lose, hang };
}

describe.skipIf(!hasCompiler)('a single server', () => {
  it('keeps writing when wake-ups of its thread pool are lost', async () => {
    await using cleanup = new Cleanup();
    const { server, client, lose } = await startWithFaults(cleanup);
    for (let write = 0; write < 10; write++) {
      writeFileSync(lose, '');
      await client.put('/a', `${write}`);
      expect(existsSync(lose)).toBe(false);
    }
    // Writing that line would also have woken the pool.
    expect(server.stdout).not.toContain('write_pending');
  });

  it('logs a write that hangs, and its end', async () => {
    await using cleanup = new Cleanup();
    const { server, client, hang } = await startWithFaults(cleanup);
    writeFileSync(hang, '');
    const written = client.put('/a', '1');
    expect((await server.event('write_pending')).pendingMs).toBeGreaterThanOrEqual(5_000);
    rmSync(hang);
    await written;
    await server.event('write_pending_no_more');
  });
});
