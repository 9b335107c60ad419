import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { withCluster } from '../bench-cluster.ts';
import { bundlerOf } from '../compare/systems/zkl-programs.ts';
import { Cleanup } from '../cleanup.ts';
import { BULK_FEATURES } from './bulk-features.ts';
import { CALL_FEATURES, PLAIN } from './call-features.ts';
import type { Sdk } from './callers.ts';
import { openCountingLink } from './counting-link.ts';
import type { Feature } from './feature.ts';
import { reportOf, type Cell, type Clock } from './gap-report.ts';
import { INTERFACES, offeredNames, type InterfaceName, type Programs } from './interfaces.ts';
import { measure, type Cost, type Stage } from './measure.ts';
import { RECIPE_FEATURES } from './recipe-features.ts';

interface FeaturesOptions {
  readonly rows?: readonly string[] | undefined;
  readonly interfaces: readonly InterfaceName[];
  readonly clock: Clock;
  readonly servers: number;
  readonly scale: number;
  readonly repeatMs: number;
  readonly commit?: string | undefined;
}

const PLAIN_FEATURES: readonly Feature[] = Object.values(PLAIN).flat();
export const FEATURES: readonly Feature[] = [...CALL_FEATURES, ...BULK_FEATURES, ...RECIPE_FEATURES];

const USUAL_SIZES = { concurrent: 100, serial: 10, bulk: 1_000 };
/** All figures depend on the plain calls, which also warm up each interface. */
const PLAIN_SETTINGS = { scale: 10, repeatMs: 1_000 };

/** Measures every feature through every interface that offers it. It needs Linux. */
export async function benchFeatures(options: FeaturesOptions, print: (line: string) => void): Promise<void> {
  await using cleanup = new Cleanup();
  const bundle = await bundlerOf(cleanup, options.commit);
  // Only the published entry point provides the native base64 that JSON responses depend on.
  const serverProgram = await bundle('packages/server', 'src/bin/launch.ts');
  const used = new Set<string>();
  const module = (await import(await bundle('benchmarks', 'src/features/sdk.ts'))) as Sdk;
  const sdk = new Proxy(module, { get: (_, name: keyof Sdk) => (used.add(name), module[name]) });
  const programs: Programs = { sdk, cli: await bundle('packages/cli', 'src/bin/zkl.ts'), used, commands: [] };
  const features = [...PLAIN_FEATURES, ...FEATURES.filter(({ name }) => options.rows?.includes(name) ?? true)];

  const cells: Cell[] = [];
  const serverArgs = ['--zookeeper-enabled', 'true'];
  await withCluster({ servers: options.servers, serverProgram, serverArgs }, async (cluster) => {
    await using admin = sdk.createClient({ endpoints: cluster.endpoints, logger: false });
    for (const via of new Set(['stream', ...options.interfaces] as const)) {
      const column = options.interfaces.includes(via) ? features : PLAIN_FEATURES;
      cells.push(...(await measureColumn({ programs, cluster, admin }, via, column, options)));
    }
  });

  print(reportOf(cells, features, options.clock).join('\n'));
  if (options.rows === undefined) {
    print(`\nNot called directly: ${(await offeredNames(programs)).filter((name) => !used.has(name)).join(', ')}`);
  }
  const file = fileURLToPath(new URL(`../../../reports/benchmarks/features-${Date.now()}.json`, import.meta.url));
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, JSON.stringify({ options, cells }));
  print(`\nThe figures are in ${file}`);
}

/** Reports a feature that fails, sets the exit code, and continues with the next. */
async function measureColumn(
  stage: Stage,
  via: InterfaceName,
  features: readonly Feature[],
  options: FeaturesOptions,
): Promise<Cell[]> {
  await using cleanup = new Cleanup();
  const port = Number((await stage.cluster.leader()).address.split(':').at(-1));
  const link = await openCountingLink(port, cleanup);
  const direct = await INTERFACES[via].open(port, stage.programs, cleanup);
  const distant = await INTERFACES[via].open(link.port, stage.programs, cleanup);

  async function measureCell(feature: Feature): Promise<Cell> {
    const { scale, repeatMs } = PLAIN_FEATURES.includes(feature) ? PLAIN_SETTINGS : options;
    async function cheapest(size: number, forMs: number): Promise<Cost> {
      const [costs, endMs] = [[] as Cost[], performance.now() + forMs];
      do costs.push(await measure(stage, feature, size, (scene) => direct(feature, scene)));
      while (performance.now() < endMs);
      return costs.sort((a, b) => a[options.clock] - b[options.clock])[0]!;
    }
    const isOneCommand = via === 'zkl' && feature.shape !== 'bulk';
    const size = isOneCommand ? 1 : (feature.size ?? USUAL_SIZES[feature.shape]);
    let roundTrips = 0;
    await measure(stage, feature, size, async (scene) => {
      link.takeRoundTrips();
      const result = await distant(feature, scene);
      roundTrips = link.takeRoundTrips();
      return result;
    });
    // The large input comes first, so that the small one meets compiled code, too.
    const large = await cheapest(isOneCommand ? 1 : size * scale, repeatMs);
    return { feature, via, roundTrips, large, usual: isOneCommand ? large : await cheapest(size, repeatMs / 4) };
  }

  const cells: Cell[] = [];
  for (const feature of features.filter((each) => INTERFACES[via].kind in each)) {
    try {
      cells.push(await measureCell(feature));
    } catch (error) {
      console.error(`${feature.name} failed through ${via}: ${String(error)}`);
      process.exitCode = 1;
    }
  }
  return cells;
}
