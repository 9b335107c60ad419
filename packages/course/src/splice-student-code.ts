/**
 * Puts students' code into a bundle of zkl: a cut in a source file calls an adapter, the adapter
 * imports the starter, and the student's file is loaded in the starter's place.
 */
import type { BuildFailure, OnLoadResult, Plugin } from 'esbuild';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { noAssertions, ROOT } from '../../../tools/lab/bundle.ts';
import { plant } from '../../../tools/planted/plant.mjs';
import { applyCut, CUTS } from './source-cuts.ts';
import { BadSolution, placeOf, pointAt, type Solution } from './student-solution.ts';
import { inspectCode, limitLoops } from './student-code.ts';

/** A simulation has limited loops and the switches of the planted bugs. A server has neither. */
type Target = 'simulation' | 'server';

/**
 * Calls `build` with the bundler plugins that put these solutions in.
 *
 * @throws {BadSolution}
 */
export async function buildWith<T>(
  solutions: readonly Solution[],
  target: Target,
  build: (plugins: Plugin[]) => Promise<T>,
): Promise<T> {
  solutions.forEach(inspectCode);
  const files = replacedFiles(solutions, target);
  // Each file that matches costs a round trip from the bundler's process.
  const filter = new RegExp(`(?:${[...files.keys()].map((path) => basename(path)).join('|')})$`);
  const plugin: Plugin = {
    name: 'solutions',
    setup: (bundler) => bundler.onLoad({ filter }, ({ path }) => files.get(path)),
  };
  try {
    return await build([plugin, noAssertions]);
  } catch (error) {
    for (const { text, location } of (error as Partial<BuildFailure>).errors ?? []) {
      const solution = solutions.find((each) => placeOf(each) === location?.file);
      if (solution !== undefined) throw new BadSolution(`${text}\nWhere: ${pointAt(solution, location?.line)}`);
    }
    throw error;
  }
}

function replacedFiles(solutions: readonly Solution[], target: Target): Map<string, OnLoadResult> {
  const sources = new Map<string, { contents: string }>();
  for (const solution of solutions) {
    sources.set(placeOf(solution), {
      contents: target === 'simulation' ? limitLoops(solution.code) : solution.code,
    });
  }
  for (const { exercise } of solutions) {
    const adapter = JSON.stringify(join(ROOT, 'packages/course/src/adapters', exercise.file));
    for (const [index, cut] of CUTS[exercise.file].entries()) {
      const name = `exercise${exercise.number}Cut${index}`;
      const source = sources.get(cut.path)?.contents ?? readFileSync(join(ROOT, cut.path), 'utf8');
      sources.set(cut.path, { contents: `${applyCut(source, cut, name)}\nimport * as ${name} from ${adapter};\n` });
    }
  }
  const files = new Map<string, OnLoadResult>();
  for (const [path, source] of sources) {
    const planted = target === 'simulation' ? plant(path, source.contents) : undefined;
    files.set(join(ROOT, path), { ...source, contents: planted ?? source.contents, loader: 'ts' });
  }
  return files;
}
