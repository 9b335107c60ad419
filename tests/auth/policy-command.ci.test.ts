import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { fileWith } from './support.ts';

const PAGE = readFileSync(new URL('../../docs/reference/policy.md', import.meta.url), 'utf8');
const EXAMPLE = /```yaml\n([^`]*)```/.exec(PAGE)![1]!;

const run = (...args: string[]) =>
  spawnSync(process.execPath, [process.env['ZKL_SERVER_PROGRAM']!, ...args], { encoding: 'utf8' });

it('`policy check` and `policy explain` print what the manual shows', async () => {
  await using cleanup = new Cleanup();
  const file = await fileWith(cleanup, EXAMPLE);
  expect(run('policy', 'check', file).stdout).toMatch(/^the policy is valid/);
  const { status, stdout } = run('policy', 'explain', file, '--caller', 'billing', '--path', '/payments/eu');
  expect(status).toBe(0);
  expect(PAGE).toContain(`--path /payments/eu\n${stdout}\`\`\``);
});

it('`policy check` and `config check` name the line of each error in a policy', async () => {
  await using cleanup = new Cleanup();
  const file = await fileWith(cleanup, 'enforce: maybe\ngrants:\n  - { to: bob, path: /, allow: [read] }');
  const config = await fileWith(cleanup, JSON.stringify({ auth: { policyFile: file } }));
  for (const { status, stderr } of [run('policy', 'check', file), run('config', 'check', '--config', config)]) {
    expect(stderr).toMatch(/file:1: enforce.*\n.*file:3: "bob" is not a caller/);
    expect(status).toBe(2);
  }
});
