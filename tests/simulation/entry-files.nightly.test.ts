import { simulate, type FaultKind, type RunOptions, type SimulatedProcess } from '@zkl/testing/simulation';
import { expect, test } from 'vitest';
import { modules, save } from './load-program.ts';

const CLIENT = `
  import { createClient } from '@zkl/client-sdk';
  export const client = createClient('zkls://127.0.0.1:1/?caFile=missing.pem&tokenFile=missing');
  export const state: { starts: number } = { starts: 0 };
  setInterval(() => client.exists('/').catch(() => {}), 1_000).unref();`;

async function traceOf(
  source: string,
  kind: FaultKind,
  optionsOf = (_: SimulatedProcess): RunOptions => ({ modules }),
) {
  const file = save({
    'main.mjs': `import { client, state } from './client.js';\n${source}`,
    'client.ts': CLIENT,
    'db.cjs': "module.exports = require('node:path').basename(__filename);",
  });
  let trace = '';
  await simulate(
    async (sim) => {
      sim.process('a', (p) => p.run(file, optionsOf(p)));
      await sim.sleep(1_000);
      await sim.faults(3_000, [kind]);
      await sim.sleep(1_000);
    },
    { seed: 1, minimise: false, ioTimeoutMs: 240_000, onTrace: (lines) => (trace = lines.join('\n')) },
  );
  return trace;
}

test('each start evaluates the own modules afresh, at their own locations', async () => {
  const source = `import db from './db.cjs'; import path from 'node:path';
    await client.put('/a', '');
    console.log(++state.starts, db, path.basename(import.meta.url));`;
  const prints = (await traceOf(source, 'kill')).match(/prints: .*/g)!;
  expect(prints.length).toBeGreaterThan(1);
  expect(new Set(prints)).toEqual(new Set(['prints: 1 db.cjs main.mjs']));
});

test('the output of loggers goes to the trace', async () => {
  const source = `import pino from 'pino';
    pino().info('sync');
    pino(pino.destination({ sync: false })).info('async');
    await new Promise((resolve) => process.stderr.write('plain\\n', resolve));`;
  const trace = await traceOf(source, 'clockJump');
  for (const text of ['"sync"', '"async"', 'plain']) expect(trace).toMatch(new RegExp(`a prints: .*${text}`));
});

test.each(['./client.ts', './client.js'])('the key %s replaces a module, however it is imported', async (key) => {
  const source = "import { state as same } from './client.ts'; await client.exists(state, same);";
  const trace = await traceOf(source, 'kill', (p) => ({
    modules: { ...modules, [key]: { client: p.remote({ exists: () => true }), state: 'fake' } },
  }));
  expect(trace).toContain("a: exists('fake', 'fake') -> true");
});

test('a module and a global can be replaced', async () => {
  const trace = await traceOf("import db from './db.cjs'; await db.add(await fetch('data:,'));", 'kill', (p) => ({
    modules: { ...modules, './db.cjs': { default: p.remote({ add: () => 1 }) } },
    globals: { fetch: p.remote(() => 'page') },
  }));
  expect(trace).toContain("a: add('page') -> 1");
});

test.each([
  ['', /shut down\n.* a exits: it has no SIGTERM handler/],
  ["process.on('SIGTERM', () => setTimeout(console.log, 900, 'done'))", /prints: done\n(.*\n)? +\d\.\d+ s +a restarts/],
  ["process.on('SIGTERM', () => setInterval(() => {}, 900))", /^((?!restarts)[^])* 1\d\.\d+ s +a restarts/],
  ["process.on('exit', console.log).on('SIGTERM', () => process.exit(3))", /prints: 3\n.* exits: process.exit\(3\)/],
  [
    "process.once('SIGURG', () => process.kill(process.pid, 'SIGURG')).on('SIGTERM', () => process.kill(process.pid, 'SIGURG'))",
    /exits: process.kill/,
  ],
])('a deploy ends a process as Node.js would: %s', async (source, expected) => {
  const listeners = process.listenerCount('SIGTERM');
  expect(await traceOf(source, 'deploy')).toMatch(expected);
  expect(process.listenerCount('SIGTERM')).toBe(listeners);
});

test('a handled rejection and a successful exit do not fail the run', async () => {
  const source = "process.on('unhandledRejection', () => process.exit()); setTimeout(() => Promise.reject(1), 3_500);";
  expect(await traceOf(source, 'clockJump')).toMatch(/exits: process.exit\(0\) at .*main\.mjs:2:/);
});

test.each<[string, object, RegExp]>([
  ["\nawait fetch('data:,')", { modules }, /used real I\/O \(fetch\) at .*main\.mjs:3:/],
  ["import './none.js'", { modules }, /cannot run [^]*Could not resolve ".\/none.js"/],
  ['', { modules: { './none.js': {} } }, /modules has .\/none.js, which is not in/],
  ['', { mocks: {} }, /options = \{ mocks/],
])('explains the error of %j', async (source, options, expected) => {
  await expect(traceOf(source, 'kill', () => options)).rejects.toThrow(expected);
});
