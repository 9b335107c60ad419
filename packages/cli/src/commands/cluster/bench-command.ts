import type { Client } from '@zkl/client-sdk';
import { runLoad, type LoadKind, type LoadResult, type Operations } from '../../bench/run-load.ts';
import { CommandError, EXIT_INTERRUPTED, UsageError } from '../../output/explain-error.ts';
import type { JsonObject } from '../../output/output.ts';
import { formatTable } from '../../output/table.ts';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import type { Context } from '../../framework/context.ts';
import { consistency, integerFlag } from '../../framework/arguments/option-parsers.ts';

const benchOptions = [
  { ...integerFlag('--in-flight <n>', 1, 16_384), summary: 'concurrent requests, across all clients (default: 64)' },
  {
    ...integerFlag('--clients <n>', 1, 1_000),
    summary: 'number of clients, each with its own connection (default: 1)',
  },
  { ...integerFlag('--seconds <n>', 1, 86_400), summary: 'duration of the measurement (default: 10)' },
  {
    ...integerFlag('--warmup-seconds <n>', 0, 3_600),
    summary: 'duration of the warm-up, which is not measured (default: 2)',
  },
  { ...integerFlag('--value-bytes <n>', 0, 16_777_216), summary: 'size of each value (default: 256)' },
  { ...integerFlag('--znodes <n>', 1, 100_000), summary: 'number of znodes to cycle through (default: 1000)' },
  { ...integerFlag('--reads-percent <n>', 1, 99), summary: 'percentage of reads in a mixed load (default: 90)' },
  {
    flags: '--consistency <level>',
    type: { oneOf: ['linearizable', 'local'] },
    summary: 'read consistency: linearizable (default) or local',
    parse: consistency,
  },
] as const satisfies readonly OptionSpec[];

/** `bench`: measures throughput and latency. */
export const benchCommand: CommandSpec = defineCommand({
  name: 'bench',
  args: '[kind]',
  argTypes: [{ oneOf: ['writes', 'reads', 'mixed'] }],
  summary: 'measure throughput and latency',
  explanation:
    'The kind is writes (the default), reads or mixed. The benchmark creates a znode ' +
    '/zkl-bench-... with children, writes and reads the children, and deletes them all when ' +
    'it exits, even after Ctrl-C. Each request starts when an earlier one completes, so ' +
    'throughput depends on --in-flight: concurrent writes share one disk sync, which makes ' +
    'many callers faster in total than one. There is no rate limit, so be careful with a ' +
    'cluster that others use. The command fails if all writes or all reads do.',
  examples: [
    'bench',
    'bench reads --consistency local',
    'bench mixed --reads-percent 80 --clients 16 --in-flight 256',
    'bench writes --value-bytes 4096 --seconds 30',
  ],
  isWrite: true,
  options: benchOptions,
  run: async (context, [kindText = 'writes'], options) => {
    const kind = kindOf(kindText);
    const { clients: count = 1 } = options;
    const clients: Client[] = [];
    try {
      for (let index = 0; index < count; index += 1) clients.push(await context.connection.another());
      return await bench(context, kind, clients, options);
    } finally {
      await Promise.all(clients.map((client) => client.close()));
    }
  },
});

/** @throws UsageError */
function kindOf(text: string): LoadKind {
  if (text === 'writes' || text === 'reads' || text === 'mixed') return text;
  throw new UsageError(`unknown kind of load "${text}"`, 'Use writes, reads, or mixed.');
}

async function bench(
  context: Context,
  kind: LoadKind,
  clients: readonly Client[],
  options: OptionValues<typeof benchOptions>,
): Promise<number | void> {
  const { output, signal } = context;
  const { inFlight = 64, seconds = 10, warmupSeconds = 2, valueBytes = 256, znodes = 1_000 } = options;
  const [first] = clients as [Client];
  const value = new Uint8Array(valueBytes).fill(122);
  // Setup ignores the abort signal: cleanup needs the path of the znode that gets created.
  const { path: directory } = await first.create('/zkl-bench-', null, { sequential: true });
  try {
    const paths = Array.from({ length: znodes }, (_, index) => `${directory}/${index}`);
    await Promise.all(paths.map((path) => first.create(path, value)));
    output.note(`${kind} on ${directory} for ${seconds} s, after ${warmupSeconds} s of warm-up`);
    const result = await runLoad({
      kind,
      clients,
      inFlight,
      paths,
      value,
      consistency: options.consistency ?? 'linearizable',
      readsPercent: options.readsPercent ?? 90,
      warmupMs: warmupSeconds * 1_000,
      durationMs: seconds * 1_000,
      signal,
    });
    show(context, { command: 'bench', kind, clients: clients.length, inFlight, valueBytes }, result);
    return signal.aborted ? EXIT_INTERRUPTED : requireSuccesses(result);
  } finally {
    await first.deleteRecursive(directory);
  }
}

/** Some errors are part of a measurement, as during a failover. Only errors are no measurement. */
function requireSuccesses(result: LoadResult): void {
  for (const name of ['writes', 'reads'] as const) {
    const { durations, errors, errorCount } = result[name];
    if (durations.count > 0 || errorCount === 0) continue;
    const message = `all ${errorCount} measured ${name} failed: ${[...errors.keys()].join(', ')}`;
    throw new CommandError('BENCH_FAILED', message, 'Check the cluster with `status`, and your grants with `whoami`.');
  }
}

function show({ output }: Context, about: JsonObject, result: LoadResult): void {
  const kinds = (['writes', 'reads'] as const).filter(
    (name) => result[name].durations.count + result[name].errorCount > 0,
  );
  const figures = Object.fromEntries(kinds.map((name) => [name, figuresOf(result[name], result.elapsedMs)]));
  output.answer({ ...about, seconds: Math.round(result.elapsedMs) / 1_000, ...figures }, () => {
    const rows = kinds.map((name) => {
      const { perSecond, p50Ms, p99Ms, p999Ms, maxMs, errors } = figuresOf(result[name], result.elapsedMs);
      const times = [p50Ms, p99Ms, p999Ms, maxMs].map((ms) => `${ms.toFixed(2)} ms`);
      return [
        name,
        Math.round(perSecond).toLocaleString('en'),
        ...times,
        Object.entries(errors)
          .map(([code, n]) => `${n} ${code}`)
          .join(', ') || '0',
      ];
    });
    if (rows.length === 0) return 'nothing was measured';
    return formatTable(['', 'per second', 'p50', 'p99', 'p99.9', 'max', 'errors'], rows, output.style);
  });
}

function figuresOf({ durations, errors }: Operations, elapsedMs: number) {
  const round = (ms: number): number => Math.round(ms * 1_000) / 1_000;
  return {
    count: durations.count,
    perSecond: elapsedMs === 0 ? 0 : round((durations.count / elapsedMs) * 1_000),
    p50Ms: durations.percentile(50) / 1_000,
    p99Ms: durations.percentile(99) / 1_000,
    p999Ms: durations.percentile(99.9) / 1_000,
    maxMs: durations.max / 1_000,
    errors: Object.fromEntries(errors),
  };
}
