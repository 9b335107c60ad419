import { rewriteCommandHint } from '@zkl/server/internal/command-line';
import { ClusterError } from './local-cluster/errors.ts';
import { CLUSTER_FOLDER, readClusterFile } from './local-cluster/state/cluster-file.ts';
import { CLUSTER_SIZE_MAX } from './local-cluster/cluster-size.ts';
import { rememberedHint } from './local-cluster/config/config-file.ts';
import type { ProcessCluster } from './local-cluster/process-cluster.ts';
import { openProcessCluster, startProcessCluster } from './local-cluster/start-process-cluster.ts';
import { consoleHint } from './commands/cluster/console-command.ts';
import { Connection } from './framework/context.ts';
import { rowOf } from './commands/cluster/cluster-commands.ts';
import { aborted } from './framework/command-session.ts';
import { openShell } from './main.ts';
import { formatCluster } from './output/cluster-table.ts';
import { EXIT_OK, explainError, formatExplanation, UsageError } from './output/explain-error.ts';
import { columnsOf, Output } from './output/output.ts';
import { createStyle, wantsColors } from './output/style.ts';
import { fitLines } from './output/wrap.ts';
import { integerIn } from './framework/arguments/option-parsers.ts';

/** The first of a few easily remembered ports. If they are taken, free ports are used instead. */
const PORT_BASE = 7001;

interface Served {
  readonly cluster: ProcessCluster;
  /** Whether this process started the cluster, and must therefore stop it. */
  readonly started: boolean;
}

/** `--size` is the only argument. @throws UsageError */
function parseSize(args: readonly string[]): number | undefined {
  if (args.length === 0) return undefined;
  const size = /^--size[ =](\S*)$/.exec(args.join(' '))?.[1];
  if (size !== undefined) return integerIn('--size', 1, CLUSTER_SIZE_MAX)(size);
  const hint = 'Use `npm start -- --size <n>`. For other options, use `zkl cluster start`.';
  throw new UsageError(`unknown arguments: ${args.join(' ')}`, hint);
}

/**
 * Finds the cluster in `.zkl` if any of its servers run, else starts it. `size` applies only to a
 * new cluster: one with data starts with the servers that it has.
 */
async function serve(size: number | undefined, signal: AbortSignal): Promise<Served> {
  // An existing cluster keeps its ports, and a new one gets the default ports.
  const portBase = (await readClusterFile(CLUSTER_FOLDER)) ? undefined : PORT_BASE;
  try {
    return { cluster: await startProcessCluster({ folder: CLUSTER_FOLDER, size, signal, portBase }), started: true };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    if (error.code === 'SIZE_MISMATCH') return serve(undefined, signal);
    if (error.code === 'CLUSTER_RUNNING') return { cluster: await openProcessCluster(CLUSTER_FOLDER), started: false };
    if (error.code !== 'PORT_IN_USE') throw error;
    return { cluster: await startProcessCluster({ folder: CLUSTER_FOLDER, size, signal }), started: true };
  }
}

async function run(signal: AbortSignal): Promise<number> {
  const { stdin, stdout, stderr, env } = process;
  const colors = wantsColors({ isTTY: stdout.isTTY, environment: env });
  const style = createStyle(colors);
  const say = (text: string): boolean => stdout.write(`${fitLines(text, columnsOf(stdout))}\n`);
  const wanted = parseSize(process.argv.slice(2));
  const size = wanted ?? (await readClusterFile(CLUSTER_FOLDER))?.members.length ?? 3;
  const servers = size === 3 ? 'three servers' : size === 1 ? 'one server' : `${size} servers`;
  say(style.quiet(`zkl: ${servers} on this machine, with their data in ./${CLUSTER_FOLDER}`));
  const { cluster, started } = await serve(wanted, signal);
  try {
    if (!started) say('the servers are already running: this shell uses them, and leaves them running on exit');
    if (wanted !== undefined && wanted !== cluster.members.length) {
      say(`resizing the cluster from ${cluster.members.length} to ${wanted}; it keeps its znodes`);
      await cluster.resize(wanted, { signal, onStep: (text) => say(style.quiet(text)) });
    }
    say(formatCluster((await cluster.status()).map(rowOf), style, columnsOf(stdout)));
    say(`endpoints ${cluster.endpoints.join(',')}`);
    say(rewriteCommandHint(consoleHint(cluster)));
    if (started && cluster.configFile !== undefined) say(rewriteCommandHint(rememberedHint(cluster.configFile)));
    if (!stdin.isTTY || !stdout.isTTY) {
      say('serving until SIGTERM or SIGINT');
      await aborted(signal);
      return EXIT_OK;
    }
    await using connection = new Connection({ folder: cluster.folder, timeoutMs: 10_000 });
    const output = new Output({ json: false, colors, streams: { out: stdout, error: stderr } });
    return await openShell(connection, output, { stdin, stdout, stderr, variables: env }, signal);
  } finally {
    if (started) {
      const stopped = await cluster.stop();
      if (stopped.length > 0) say(`stopped server ${stopped.join(', ')}; the data is kept in ./${CLUSTER_FOLDER}`);
    }
    await cluster.close();
  }
}

async function main(): Promise<number> {
  const abort = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => abort.abort(new DOMException('interrupted', 'AbortError')));
  }
  // Also stop the servers if the reader closes the pipe (`npm start | head`).
  for (const stream of [process.stdout, process.stderr]) stream.on('error', (error) => abort.abort(error));
  try {
    return await run(abort.signal);
  } catch (error) {
    const explanation = explainError(error, false);
    const style = createStyle(wantsColors({ isTTY: process.stderr.isTTY, environment: process.env }));
    process.stderr.write(`${fitLines(formatExplanation(explanation, style), columnsOf(process.stderr))}\n`);
    return explanation.exitCode;
  }
}

process.exitCode = await main();
