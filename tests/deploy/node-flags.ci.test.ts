import { execFileSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { imageSettings, readSource } from './support.ts';

async function flagsOn(cores: number): Promise<readonly string[]> {
  vi.resetModules();
  vi.doMock('node:os', () => ({ availableParallelism: () => cores }));
  return (await import('../../packages/server/src/base/process/nodejs-flags.ts')).SERVER_NODE_FLAGS;
}

it("only a small machine sizes V8's thread pool by its cores", async () => {
  expect(await flagsOn(4)).toContain('--v8-pool-size=0');
  expect(await flagsOn(5)).not.toContain('--v8-pool-size=0');
});

it('the systemd unit sets the flags of a small machine', async () => {
  expect(readSource('deploy/systemd/zkl.service')).toContain(`"NODE_OPTIONS=${(await flagsOn(2)).join(' ')}"\n`);
});

it.for([2, 4, 5, 128])(
  'the image passes on its arguments and the flags for %i cores',
  { tags: 'posix' },
  async (cores) => {
    await using cleanup = new Cleanup();
    const bin = await temporaryDirectory(cleanup);
    const programs = { nproc: `echo ${cores}`, 'zkl-server': 'printf "%s\\n" "$NODE_OPTIONS" "$@"' };
    for (const [name, code] of Object.entries(programs))
      await writeFile(join(bin, name), `#!/bin/sh\n${code}\n`, { mode: 0o755 });
    const { env, entrypoint } = imageSettings();
    const given = ['restore', 'a b', '$(exit 1)', '*'];
    const options = { env: { ...env, PATH: `${bin}:${env['PATH']}` }, encoding: 'utf8' } as const;
    const output = execFileSync(entrypoint[0]!, [...entrypoint.slice(1), ...given], options);
    const [flags = '', ...args] = output.trimEnd().split('\n');
    expect(new Set(flags.split(' '))).toEqual(new Set(await flagsOn(cores)));
    expect(args).toEqual(given);
  },
);
