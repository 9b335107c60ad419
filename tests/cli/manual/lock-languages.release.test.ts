// The documented locks in Python and Go contend with `withLock` while processes fail.
import { join } from 'node:path';
import { build } from 'esbuild';
import { expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { ProcessCluster } from '../../support/process-cluster.ts';
import { until } from '../../support/until.ts';
import { ROOT, type Command } from './follow-page.ts';
import { buildExamples, hasTools } from './language-examples.ts';

const FAULTS = 50;
const TTL_MS = 5_000;

/** Each prints the times at which it considered the lock held, for about a second. */
const PROGRAMS = {
  python: 'python3 work.py /lock 20',
  go: './app lock /lock 20',
  sdk: '"$NODE" sdk.cjs',
};
const SDK_PROGRAM = `
  import { setTimeout as delay } from 'node:timers/promises';
  import { createClient, withLock } from '@zkl/client-sdk';
  const client = createClient({ endpoints: process.env.ZKL_ENDPOINTS.split(','), sessionTimeoutMs: ${TTL_MS} });
  withLock(client, '/lock', async ({ token, signal }) => {
    for (let step = 0; step < 20; step++, await delay(50)) {
      const nowMs = Date.now();
      signal.throwIfAborted();
      console.log('working with token ' + token + ' at ' + nowMs);
    }
  }).finally(() => client.close());`;

interface Run {
  readonly name: string;
  readonly command: Command;
}

function holdOf({
  name,
  command,
}: Run): { name: string; output: string; token: bigint; fromMs: number; toMs: number }[] {
  const output = command.output();
  const steps = [...output.matchAll(/token (\d+) at (\d+)\n/g)];
  const [first, last] = [steps[0], steps.at(-1)];
  return first && last
    ? [{ name, output, token: BigInt(first[1]!), fromMs: Number(first[2]), toMs: Number(last[2]) }]
    : [];
}

test.skipIf(!hasTools)(
  `three languages share a lock through ${FAULTS} killed or paused servers and holders`,
  { timeout: 1_200_000 },
  async ({ annotate }) => {
    await using cleanup = new Cleanup();
    const project = await buildExamples(cleanup);
    await project.run(`sed -i s/10000/${TTL_MS}/ lock.py lock.go && go build -o app .`);
    const outfile = join(project.directory, 'sdk.cjs');
    await build({
      stdin: { contents: SDK_PROGRAM, resolveDir: ROOT },
      outfile,
      bundle: true,
      platform: 'node',
      target: 'node26',
      conditions: ['@zkl/source'],
    });
    const cluster = await ProcessCluster.of(cleanup, 3);
    const servers = new Map(cluster.ids.map((id) => [id, cluster.start(id)]));
    await Promise.all([...servers.values()].map((server) => server.event('serving')));
    await project.run(`export ZKL_ENDPOINTS=${cluster.endpoints.join(',')}`);

    const runs: Run[] = [];
    const stop = new AbortController();
    using _stopOnFailure = { [Symbol.dispose]: () => stop.abort() };
    const loops = Object.entries(PROGRAMS).map(async ([name, line]) => {
      while (!stop.signal.aborted && runs.length < 5_000) {
        const command = project.start(`exec ${line}`);
        runs.push({ name, command });
        await command.exited;
      }
    });
    const nextHolder = (name?: string): Promise<Run> => {
      const earlier = new Set(runs.filter((run) => holdOf(run).length > 0));
      return until(`a new holder: ${name ?? 'any'}`, () =>
        runs.find((run) => !earlier.has(run) && run.name === (name ?? run.name) && holdOf(run).length > 0),
      );
    };
    for (let fault = 0; fault < FAULTS; fault++) {
      const round = Math.floor(fault / 4);
      const { command } = await nextHolder(fault % 2 === 0 ? undefined : Object.keys(PROGRAMS)[round % 3]);
      const leader = await cluster.untilLeader();
      const id = round % 3 === 2 ? (leader % 3) + 1 : leader;
      if (fault % 4 === 0) {
        await cluster.stop([id], 'SIGKILL');
        servers.set(id, cluster.start(id));
        await servers.get(id)!.event('serving');
      } else if (fault % 4 === 1) command.kill('SIGKILL');
      else {
        // The process resumes while the next holder works, which is when it could do harm.
        const paused = fault % 4 === 2 ? servers.get(id)!.child : command;
        paused.kill('SIGSTOP');
        await nextHolder().finally(() => paused.kill('SIGCONT'));
      }
    }
    stop.abort();
    await Promise.all(loops);

    const holds = runs.flatMap(holdOf).sort((a, b) => a.fromMs - b.fromMs);
    const counts = Object.keys(PROGRAMS).map((name) => holds.filter((hold) => hold.name === name).length);
    await annotate(`holds by ${Object.keys(PROGRAMS).join(', ')}: ${counts.join(', ')}`);
    expect(Math.min(...counts)).toBeGreaterThan(5);
    holds.slice(1).forEach((hold, at) => {
      const before = holds[at]!;
      expect(hold.fromMs, `${hold.name} after ${before.name}:\n${before.output}`).toBeGreaterThanOrEqual(before.toMs);
      expect(hold.token).toBeGreaterThan(before.token);
    });
  },
);
