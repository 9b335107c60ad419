import { readFile, writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { freshProgram } from '@zkl/dev-tools/fresh-program';
import { createServer } from '@zkl/server';
import { expect, it, vi } from 'vitest';
import type { DiskFaultSpec } from '../../robustness/injection/fault-spec.ts';
import { Cluster } from '../../support/cluster.ts';
import { NEVER_MS, until } from '../../support/until.ts';

it.skipIf(process.platform === 'win32')(
  'a child is not ready while its disk hangs, and fails with the cause of a disk error',
  async () => {
    await using cluster = await Cluster.start(3);
    await cluster.stop([3]);
    vi.stubEnv('FAULTY_DIRECTORY', cluster.path(3));
    const telemetryModule = fileURLToPath(await freshProgram('tests/server/programs/faulty-telemetry.ts'));
    // It has the methods of a NestJS logger, so neither `child` nor `fatal`.
    const logger = { log: vi.fn(), warn: vi.fn(), error: vi.fn() };
    await using server = await createServer({ ...cluster.optionsOf(3), childProcess: true, telemetryModule, logger });
    await server.ready;
    const { pid } = JSON.parse(await readFile(cluster.path('3/lock'), 'utf8')) as { pid: number };
    const client = cluster.client({ endpoints: cluster.endpoints.slice(0, 2) });
    const inject = async (spec: DiskFaultSpec, isReady: boolean): Promise<void> => {
      await writeFile(cluster.path('3.json'), JSON.stringify(spec));
      process.kill(pid, 'SIGUSR2');
      await expect.poll(() => client.put('/a', 'b').then(() => server.status().ready)).toBe(isReady);
    };

    await inject({ stallMs: NEVER_MS }, false);
    await until('it names the disk', () => server.status().notReady.includes('disk'));
    await inject({}, true);
    await inject({ fail: { calls: ['write'], code: 'EIO' } }, false);
    const error = await server.failed;
    expect(error).toMatchObject({ code: 'DISK', cause: { cause: { code: 'EIO' } } });
    expect(logger.error.mock.calls.flat().join()).toContain(error.message);
  },
);
