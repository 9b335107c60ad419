// The programs of the manual's job pages and of the examples, under faults of their processes.
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { enqueue } from '@zkl/client-sdk/recipes/queue';
import type { Scenario, Simulation } from '@zkl/testing/simulation';
import { fileOf, inRepository, modules } from './load-program.ts';
import { expectFault, NAMES, survive, type Scenarios } from './support.ts';

interface Line {
  readonly name: string;
  readonly text: string;
  readonly atMs: number;
}

interface Options {
  readonly fetch?: (url: string, request: { headers: Record<string, string> }) => Promise<unknown>;
  /** The program promises to outlive faults, so any error of it is a failure. */
  readonly isService?: boolean;
}

/** Starts a program in three processes, under a supervisor. Returns their growing output. */
type Start = (sim: Simulation, options?: Options) => Line[];

/** The `process` of an example's worker, whose parent answers each message after a second. */
function childProcess(name: string, print: (text: string) => void): object {
  const child = new EventEmitter();
  const send = (message: string | object): void => {
    print(typeof message === 'object' ? JSON.stringify(message) : message);
    setTimeout(() => child.emit('message'), 1_000);
  };
  process.on('SIGTERM', () => child.emit('SIGTERM'));
  const env = { ZKL_ENDPOINTS: '127.0.0.1:1' };
  return Object.assign(child, { argv: ['', '', '/example', name], env, send, disconnect: () => undefined });
}

function scenarioOf(file: string | URL, scenario: (sim: Simulation, start: Start) => Promise<void>): Scenario {
  const start: Start = (sim, { isService = false, fetch } = {}) => {
    const lines: Line[] = [];
    for (const name of NAMES) {
      const print = (text: string): void => (
        lines.push({ name, text, atMs: sim.nowMs }),
        sim.log(`${name} prints: ${text}`)
      );
      sim.process(
        name,
        async (p) => {
          const globals = {
            console: { log: print, error: () => undefined },
            ...(fetch && { fetch: p.remote(fetch) }),
            ...(file instanceof URL && { process: childProcess(name, print) }),
          };
          const running = p.run(file, { modules, globals });
          if (isService) return running;
          await running.catch((error: unknown) => assert.doesNotThrow(() => expectFault(error)));
          await sleep(4_000);
          return process.exit();
        },
        { restartOnCrash: !isService },
      );
    }
    return lines;
  };
  return (sim) => scenario(sim, start);
}

const page = (name: string, marker: string, scenario: Parameters<typeof scenarioOf>[1]): Scenarios => ({
  [`${marker} in docs/${name}.md`]: scenarioOf(fileOf(`docs/${name}.md`, marker), scenario),
});
const example = (path: string, scenario: Parameters<typeof scenarioOf>[1]): Scenarios => ({
  [`examples/${path}`]: scenarioOf(inRepository(`examples/${path}`), scenario),
});

const matches = (lines: readonly Line[], pattern: RegExp): string[] =>
  lines.flatMap(({ text }) => pattern.exec(text)?.[1] ?? []);

function assertUnique(values: readonly string[]): void {
  assert.deepEqual(values, [...new Set(values)]);
}

function assertOrdered(lines: readonly Line[], pattern: RegExp): void {
  const tokens = matches(lines, pattern).map(Number);
  assert.deepEqual(
    tokens,
    tokens.toSorted((a, b) => a - b),
  );
}

/** Omits each line of a loop that a pause has delayed. No lock can stop that step of a process. */
function withoutOverdue(lines: readonly Line[], intervalMs: number): Line[] {
  const lastAtMs = new Map<string, number>();
  return lines.filter(({ text, atMs }) => {
    const gapMs = atMs - (lastAtMs.get(text) ?? atMs);
    lastAtMs.set(text, atMs);
    return gapMs < 2 * intervalMs;
  });
}

/** What is printed in the next two seconds, without repetitions. */
async function nextLines(sim: Simulation, lines: Line[]): Promise<string[]> {
  const from = lines.length;
  await sim.sleep(2_000);
  return [...new Set(lines.slice(from).map(({ text }) => text))];
}

export const PROGRAMS: Scenarios = {
  ...page('locks', 'lock.mjs', async (sim, start) => {
    const lines = start(sim);
    await survive(sim, () => matches(lines, /token (\d+)/).length);
    assertUnique(matches(lines, /token (\d+)/));
  }),
  ...page('locks', 'invoice.mjs', async (sim, start) => {
    const lines = start(sim);
    await survive(sim, () => lines.length);
    assertUnique(matches(lines, /invoice (\d+)/));
  }),
  ...page('leader', 'leader.mjs', async (sim, start) => {
    const lines = start(sim, { isService: true });
    await survive(sim, () => lines.length);
    assertOrdered(lines, /token (\d+)/);
    assert.equal((await nextLines(sim, lines)).length, 1);
  }),
  ...page('scheduled-jobs', 'report.mjs', async (sim, start) => {
    const lines = start(sim, { isService: true });
    await survive(sim, () => matches(lines, /^report for (.*)/).length);
  }),
  ...page('reference/recipes', 'invoices.mjs', async (sim, start) => {
    const lines = start(sim);
    await survive(sim, () => lines.length);
    assert.ok(matches(lines, /invoices-(.*)/).includes('2024-01-01'));
    assert.ok(matches(lines, /(done here)/).length <= 2, 'the job of one of the two days was done twice');
    assert.equal(lines.at(-1)?.text, 'done before');
  }),
  ...page('reference/recipes', 'cleanup.mjs', async (sim, start) => {
    const lines = start(sim, { isService: true });
    await survive(sim, () => lines.length, 120_000);
    assert.ok(lines.length <= 1 + sim.nowMs / 54_000, 'it ran within the quiet time');
  }),
  ...page('live-configuration', 'flags.mjs', async (sim, start) => {
    const lines = start(sim, { isService: true });
    await survive(sim, () => sim.nowMs);
    await sim.cluster.client().put('/config/flags', '{"checkout": "new"}');
    await sim.sleep(1_000);
    assert.deepEqual(lines.flatMap(({ name, text }) => (text === 'old -> new' ? name : [])).sort(), NAMES);
  }),
  ...page('service-discovery', 'discovery.mjs', async (sim, start) => {
    const lines = start(sim);
    await survive(sim, () => matches(lines, /^(http)/).length);
  }),
  ...page('partitions', 'worker.mjs', async (sim, start) => {
    const lines = start(sim, { isService: true });
    await survive(sim, () => lines.length);
    const timely = withoutOverdue(lines, 1_000);
    for (let partition = 0; partition < 16; partition++)
      assertOrdered(timely, new RegExp(`partition ${partition} with token (\\d+)`));
    assert.equal((await nextLines(sim, lines)).length, 16);
  }),
  ...page('recipes', 'new Queue', async (sim, start) => {
    const [producer, sent] = [sim.cluster.client(), new Set<unknown>()];
    let queued = 0;
    let requests = 0;
    const fetch: Options['fetch'] = async (_, { headers }) => {
      if ((requests += 1) === 2) return { ok: false, status: 503 };
      sent.add(headers['idempotency-key']);
      return { ok: true };
    };
    start(sim, { isService: true, fetch });
    const produce = () => enqueue(producer, '/mails', JSON.stringify({ id: (queued += 1) }));
    const unsure: unknown[] = [];
    const timer = setInterval(() => void produce().catch((error: unknown) => unsure.push(error)), 2_000);
    await survive(sim, () => sent.size);
    clearInterval(timer);
    await sim.sleep(2_000);
    assert.ok(sent.size >= queued - unsure.length, 'a mail was lost');
  }),

  ...example('leader-election/worker.ts', async (sim, start) => {
    await sim.cluster.client().put('/example/done', '0');
    const lines = start(sim);
    await survive(sim, () => matches(lines, /task (\d+)/).length);
    assertUnique(matches(lines, /task (\d+)/));
  }),
  ...page('quick-start', '// service.mjs', async (sim, start) => {
    const lines = start(sim);
    await survive(sim, () => matches(lines, /says (hello)/).length);
    await sim.cluster.client().put('/app/flags', '{"greeting": "ahoy"}');
    await sim.sleep(1_000);
    assert.deepEqual(await nextLines(sim, lines), ['the leader says ahoy']);
    assert.equal(lines.at(-1)!.name, lines.at(-2)!.name, 'two processes lead');
  }),
};

/** These examples make so many calls that one seed takes seconds. */
export const BUSY_PROGRAMS: Scenarios = {
  ...example('partitions/worker.ts', async (sim, start) => {
    const client = sim.cluster.client();
    const paths = Array.from({ length: 6 }, (_, partition) => `/example/offset-${partition}`);
    for (const path of paths) await client.put(path, '0');
    start(sim);
    await survive(sim, () => sim.nowMs);
    const read = () => Promise.all(paths.map((path) => client.get(path)));
    const before = await read();
    await sim.sleep(1_000);
    for (const [at, value] of (await read()).entries()) {
      assert.ok(Number(value.text()) > Number(before[at]!.text()), `partition ${at} has no owner`);
      assert.equal(Number(value.text()), value.stat.version, `partition ${at} stored an offset twice`);
    }
  }),
};
