import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const CONFIG = `
import { Watchdog } from ${JSON.stringify(resolve('tools/testing/watchdog.ts'))};
const setupFiles = [${JSON.stringify(resolve('tools/testing/progress.ts'))}];
const reporters = ['default', new Watchdog(100)];
export default { test: { globals: true, testTimeout: 0, hookTimeout: 0, setupFiles, reporters } };`;

/** Each step hangs until the output names it. */
const TESTS = `
import { readFileSync } from 'node:fs';
const isNamed = (name) => readFileSync('output', 'utf8').includes('0.1 s: a.test.mjs > ' + name);
const untilNamed = (name) => vi.waitUntil(() => isNamed(name), 60_000);
beforeAll(() => untilNamed('its import or a beforeAll hook'));
describe('a suite', () => {
  afterEach(() => untilNamed('a suite > waits in a hook'));
  it('waits in a hook', () => {});
});
it('waits', () => untilNamed('waits'));
it('blocks', () => {
  const deadlineMs = Date.now() + 60_000;
  while (!isNamed('blocks')) expect(Date.now()).toBeLessThan(deadlineMs);
});
afterAll(() => untilNamed('a hook after "blocks"'));`;

it('names tests and hooks that wait or block the event loop, and lets them pass', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'zkl-watchdog-'));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  writeFileSync(join(cwd, 'vitest.config.mjs'), CONFIG);
  writeFileSync(join(cwd, 'a.test.mjs'), TESTS);
  const output = openSync(join(cwd, 'output'), 'a');
  const args = [resolve('node_modules/vitest/vitest.mjs'), 'run'];
  const vitest = spawn(process.execPath, args, { cwd, stdio: ['ignore', output, output] });
  closeSync(output);
  await once(vitest, 'exit');
  expect(vitest.exitCode, readFileSync(join(cwd, 'output'), 'utf8')).toBe(0);
});
