import { execFile } from 'node:child_process';
import { mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { buildProgram } from '../../tests/build/build-program.ts';
import { serverCpuMs, withCluster } from './bench-cluster.ts';

/** Options of `bench export`. */
export interface BenchExportOptions {
  readonly servers: number;
  readonly znodes: number;
  readonly children: number;
  readonly valueBytes: number;
}

/** Loaded into the measured process, which then reports its resource usage as it exits. */
const USAGE_HOOK = "process.on('exit', () => console.log(JSON.stringify(process.resourceUsage())))";

/** Measures `zkl import`, `export` and `du` as processes. The CPU time of servers needs Linux. */
export async function benchExport(options: BenchExportOptions, print: (line: string) => void): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'zkl-bench-'));
  const [input, output] = [join(directory, 'input.json'), join(directory, 'output.json')];
  const cli = await buildProgram('@zkl/cli', 'zkl');
  try {
    await writeFile(input, exportOf(options));
    const megabytes = ((await stat(input)).size / 1e6).toFixed(0);
    print(`${options.znodes} znodes of ${options.valueBytes} bytes (${megabytes} MB), ${options.servers} servers`);
    await withCluster(options, async (cluster) => {
      const steps: readonly (readonly [string, string[], string])[] = [
        ['import', ['import', '/bench', '--from-file', input], 'created'],
        ['export', ['export', '/bench', '--to-file', output], 'count'],
        ['import, unchanged', ['import', '/bench', '--from-file', output], 'unchanged'],
        ['du', ['du', '/bench', '--depth', '0'], 'znodes'],
      ];
      for (const [name, words, field] of steps) {
        const { figures, results } = await measure(cluster, [cli.program, ...words]);
        if (!results.some((result) => result[field] === options.znodes)) throw new Error(`${name} missed some znodes`);
        print(`${name}: ${figures}`);
      }
    });
  } finally {
    await Promise.all([cli.remove(), rm(directory, { recursive: true })]);
  }
}

/** A complete tree in breadth-first order, so that the import has to sort it. */
function* exportOf({ znodes, children, valueBytes }: BenchExportOptions): Generator<string> {
  const pathOf = (index: number): string =>
    index <= children ? `n${index}` : `${pathOf(Math.floor((index - 1) / children))}/n${index}`;
  let text = '{"format": "zkl-export/1", "znodes": [\n{"path": ".", "value": null}';
  for (let index = 1; index < znodes; index++) {
    text += `,\n{"path": "${pathOf(index)}", "value": "${String(index).padEnd(valueBytes, 'x')}"}`;
    if (index % 1_000 !== 0) continue;
    yield text;
    text = '';
  }
  yield `${text}\n]}\n`;
}

async function measure(cluster: ProcessCluster, command: readonly string[]) {
  const serversMs = async (): Promise<number> => [...(await serverCpuMs(cluster)).values()].reduce((a, b) => a + b);
  const [beforeMs, startedMs] = [await serversMs(), performance.now()];
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [`--import=data:text/javascript,${USAGE_HOOK}`, ...command, '--json', '--endpoints', cluster.endpoints.join(',')],
    { maxBuffer: Infinity },
  );
  const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;
  const elapsed = seconds(performance.now() - startedMs);
  const results = stdout
    .trim()
    .split('\n')
    .slice(-3)
    .map((line) => JSON.parse(line) as Record<string, number>);
  const { userCPUTime, systemCPUTime, maxRSS } = results.pop() as unknown as NodeJS.ResourceUsage;
  const cpu = `CPU ${seconds((userCPUTime + systemCPUTime) / 1_000)}, servers ${seconds((await serversMs()) - beforeMs)}`;
  return { results, figures: `${elapsed}; ${cpu}; peak RSS ${((maxRSS * 1_024) / 1e6).toFixed(0)} MB` };
}
