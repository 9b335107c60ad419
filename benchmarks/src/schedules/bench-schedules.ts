import { fileURLToPath } from 'node:url';
import { createClient } from '@zkl/client-sdk';
import { freshProgram } from '@zkl/dev-tools/fresh-program';
import { sdkOf, withCluster } from '../bench-cluster.ts';
import { Cleanup } from '../cleanup.ts';
import { equalRows, variedRows } from './job-rows.ts';
import { JobService } from './job-service.ts';
import { JobTrial, type Step } from './job-trial.ts';

interface SchedulesOptions {
  readonly jobs: readonly number[];
  readonly servers: number;
  readonly stepSeconds: number;
  readonly equal?: boolean;
  readonly lastStep?: string;
  /** The commit whose SDK the instances use. */
  readonly client?: string;
}

/** What a list of `scheduleEach` costs, and how that grows with its length. */
export async function benchSchedules(options: SchedulesOptions, print: (line: string) => void): Promise<void> {
  await using cleanup = new Cleanup();
  const sdk = await sdkOf(cleanup, options.client);
  const program = fileURLToPath(await freshProgram('benchmarks/src/bin/job-instance.ts'));
  const cli = fileURLToPath(await freshProgram('packages/cli/src/bin/zkl.ts'));
  const stepMsMax = options.stepSeconds * 1_000;
  const rowsOf = options.equal === true ? equalRows : variedRows;
  const previous = new Map<string, Step>();
  print(
    '| jobs | step | s | CPU of servers, s | of instances, s | blocked, s | RSS, MB | heap, MB | expired sessions | result |',
  );
  for (const count of options.jobs)
    await withCluster({ servers: options.servers }, async (cluster) => {
      const { endpoints } = cluster;
      await using client = createClient({ endpoints, timeoutMs: stepMsMax, logger: false });
      using service = new JobService(program, [sdk, endpoints.join()]);
      for await (const step of new JobTrial({ cluster, client, service, cli, count, rowsOf, stepMsMax }).steps()) {
        print(`| ${[count, ...cellsOf(step, previous.get(step.name))].join(' | ')} |`);
        previous.set(step.name, step);
        if (step.name === options.lastStep) break;
      }
    });
}

/** @param previous - The same step with the previous number of jobs. */
function cellsOf(step: Step, previous: Step | undefined): (string | number)[] {
  const seconds = (ms: number): string => (ms / 1_000).toFixed(1);
  const cpu = (of: 'serversCpuMs' | 'instancesCpuMs'): string =>
    seconds(step[of]) + (previous?.[of] ? ` (× ${(step[of] / previous[of]).toFixed(1)})` : '');
  return [
    step.name,
    seconds(step.wallMs),
    cpu('serversCpuMs'),
    cpu('instancesCpuMs'),
    seconds(step.blockedMs),
    Math.round(step.rssBytes / 1e6),
    Math.round(step.heapBytes / 1e6),
    step.expiredSessions,
    step.result,
  ];
}
