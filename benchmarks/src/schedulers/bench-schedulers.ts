import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { buildFile, buildProgram } from '../../../tests/build/build-program.ts';
import { makeBuildDirectory } from '../../../tests/build/reaper.ts';
import { Lane, type Trial } from './lane.ts';
import { SCENES, type Scene } from './fault-scenes.ts';
import { findSystems, SYSTEM_IDS, type System } from './systems.ts';
import { tableOf, type Result } from './table.ts';

interface SchedulersOptions {
  readonly rounds: number;
  readonly scenes?: readonly string[];
  readonly systems?: readonly string[];
  readonly tuned: boolean;
  readonly spacingSeconds: number;
  readonly install: boolean;
}

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const INSTANCE = fileURLToPath(new URL('instance/main.ts', import.meta.url));

/**
 * Runs the same jobs under the same faults on each system. Trials mostly sleep, so they run side by
 * side. The lanes start one after another, because a start takes much CPU time.
 */
export async function benchSchedulers(options: SchedulersOptions, print: (line: string) => void): Promise<void> {
  const { program: serverProgram } = await buildProgram('@zkl/server', 'zkl-server');
  const bundle = await makeBuildDirectory(join(ROOT, 'packages/client-sdk'), 'schedulers-');
  await buildFile(INSTANCE, bundle);
  const setup = { serverProgram, say: print, mayInstall: options.install };
  const systems = await findSystems(options.systems ?? SYSTEM_IDS, setup);
  const scenes = (options.scenes ?? Object.keys(SCENES)).map((name) => SCENES[name]!);
  const total = systems.length * scenes.length * options.rounds;
  print(`Node.js ${process.versions.node}: ${total} trials`);
  const results: Result[] = [];
  const runLane = async (system: System, waiting: Trial[]): Promise<void> => {
    await using lane = new Lane(system, join(bundle, 'main.js'), options.tuned);
    for (let trial = waiting.shift(); trial !== undefined; trial = waiting.shift()) {
      const scene = trial.scene.title;
      try {
        results.push({ scene, system: system.name, ...(await lane.run(trial)) });
        print(`${results.length} of ${total} after ${process.uptime().toFixed(0)} s: ${system.name}: ${scene}`);
      } catch (error) {
        process.exitCode = 1;
        print(`FAILED, and not in the table: ${system.name}: ${scene}: ${String(error)}`);
      }
    }
  };
  const lanes: Promise<void>[] = [];
  for (const system of systems.toSorted((a, b) => b.lanes - a.lanes)) {
    const waiting = planTrials(scenes, options.rounds);
    for (let n = 0; n < system.lanes && waiting.length > 0; n++) {
      lanes.push(runLane(system, waiting));
      await delay(options.spacingSeconds * 1_000);
    }
  }
  await Promise.all(lanes);
  const [titles, names] = [scenes.map(({ title }) => title), systems.map(({ name }) => name)];
  print(`\n${tableOf(titles, names, results).join('\n')}\n`);
  const file = join(ROOT, 'reports/benchmarks', `schedulers-${Date.now()}.json`);
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, JSON.stringify(results));
  print(`The attempts of ${results.length} of ${total} trials are in ${file}`);
}

/** Each round has its own phase. Long trials start first, which shortens the whole run. */
function planTrials(scenes: readonly Scene[], rounds: number): Trial[] {
  const phases = Array.from({ length: rounds }, (_, round) => round / rounds).reverse();
  return phases.flatMap((phase) => scenes.map((scene) => ({ scene, phase })));
}
