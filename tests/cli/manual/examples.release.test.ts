import { existsSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createClient } from '@zkl/client-sdk';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startLocalCluster } from '../../support/local-cluster.ts';
import { run } from '../run-zkl.ts';

/** Runs every short example, and compares its output line by line with what its README shows. */
const folder = new URL('../../../examples/', import.meta.url);
const examples = (await readdir(folder, { withFileTypes: true })).filter((entry) =>
  existsSync(new URL(`${entry.name}/main.ts`, folder)),
);

/** The examples start up to seven processes from source, which is slow on a busy machine. */
const timeoutMs = 240_000;

let parent: string;
let cluster: ProcessCluster;
beforeAll(async () => {
  parent = await mkdtemp(join(tmpdir(), 'zkl-examples-'));
  cluster = await startLocalCluster({ size: 3, folder: join(parent, '.zkl') });
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(parent, { recursive: true });
});

const page = (name: string): Promise<string> => readFile(new URL(`${name}/README.md`, folder), 'utf8');

/** A pattern for a README's output: a line `...` matches any lines, and `<...>` any text. */
function shown(text: string): RegExp {
  const block = /^```text\n(.*?)^```/ms.exec(text)?.[1] ?? '';
  expect(block).not.toBe('');
  const lines = block.split('\n').filter((line) => line !== '');
  const patterns = lines.map((line) =>
    line === '...'
      ? '(?:.*\n)*?'
      : `${line
          .split(/<[^>]*>/)
          .map((part) => RegExp.escape(part))
          .join('.*')}\n`,
  );
  return new RegExp(`^${patterns.join('')}$`);
}

describe.each(examples.map(({ name }) => name))('the example %s', async (name) => {
  // Some examples embed their servers and cannot use another cluster.
  const runsOnAnyCluster = (await page(name)).includes('ZKL_ENDPOINTS');

  if (runsOnAnyCluster)
    test('the example prints what its README shows on three servers, and leaves no znode behind', async () => {
      const environment = { ZKL_ENDPOINTS: cluster.endpoints.join(',') };
      const done = await run(`examples/${name}/main.ts`, [], { environment, timeoutMs });
      expect([done.code, done.stderr]).toEqual([0, '']);
      expect(done.stdout).toMatch(shown(await page(name)));
      await using client = createClient({ endpoints: cluster.endpoints });
      expect((await client.listChildren('/')).children).toEqual([]);
    });

  test('the example prints what its README shows with an embedded server', async () => {
    const done = await run(`examples/${name}/main.ts`, [], { timeoutMs });
    expect([done.code, done.stderr]).toEqual([0, '']);
    expect(done.stdout).toMatch(shown(await page(name)));
  });
});
