import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { decodeText } from '../../server/src/base/files/decode-text.ts';
import { buildPage } from '../../../tools/lab/build-page.ts';
import { ROOT } from '../../../tools/lab/bundle.ts';
import { CUTS } from './source-cuts.ts';
import { starterOf, type Exercise } from './exercises.ts';
import type { Solution } from './student-solution.ts';
import { buildWith } from './splice-student-code.ts';

const LAST_CHECK = '.last-check';

/** A student's directory, with a subdirectory for each exercise. */
export class WorkDirectory {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  fileOf(exercise: Exercise, name: string = exercise.file): string {
    return join(this.path, String(exercise.number), name);
  }

  read(exercise: Exercise): Solution | undefined {
    const path = this.fileOf(exercise);
    return existsSync(path) ? { exercise, path, code: decodeText(readFileSync(path)) } : undefined;
  }

  /** Writes the starter, unless the student's file exists, and a tsconfig.json for editors. */
  start(exercise: Exercise): void {
    const file = this.fileOf(exercise);
    mkdirSync(dirname(file), { recursive: true });
    if (!existsSync(file)) writeFileSync(file, starterOf(exercise));
    const fromHere = (path: string): string => relative(dirname(file), join(ROOT, path));
    const compilerOptions = {
      rootDirs: ['.', fromHere(dirname(CUTS[exercise.file][0].path))],
      noUnusedLocals: false,
      noUnusedParameters: false,
    };
    const config = { extends: fromHere('tsconfig.base.json'), compilerOptions };
    writeFileSync(this.fileOf(exercise, 'tsconfig.json'), JSON.stringify(config));
  }

  /** Only the list of exercises uses this record. A check always grades the code again. */
  recordCheck(solution: Solution, hasPassed: boolean): void {
    writeFileSync(this.fileOf(solution.exercise, LAST_CHECK), recordOf(solution, hasPassed));
  }

  stateOf(exercise: Exercise): 'not started' | 'not checked' | 'not yet' | 'done' {
    const solution = this.read(exercise);
    if (solution === undefined) return 'not started';
    const file = this.fileOf(exercise, LAST_CHECK);
    const record = existsSync(file) ? readFileSync(file, 'utf8') : '';
    if (record === recordOf(solution, true)) return 'done';
    return record === recordOf(solution, false) ? 'not yet' : 'not checked';
  }

  /** Builds the lab of the exercise's first half, and returns its URL. */
  writeLabToBreak(exercise: Exercise): Promise<string> {
    return writeLab(this.fileOf(exercise, 'lab.html'), codeToBreak(exercise), exercise.breakIt?.goal === 'stall');
  }

  /** Builds the lab with the student's code, and returns its URL. */
  writeOwnLab(solution: Solution): Promise<string> {
    return writeLab(this.fileOf(solution.exercise, 'your-lab.html'), [solution], false);
  }
}

/** What replaces zkl's code in the first half of an exercise. */
export function codeToBreak(exercise: Exercise): Solution[] {
  return exercise.breakIt?.goal === 'stall' ? [{ exercise, path: exercise.file, code: starterOf(exercise) }] : [];
}

async function writeLab(file: string, solutions: readonly Solution[], asksForStall: boolean): Promise<string> {
  const page = await buildWith(solutions, 'simulation', (plugins) =>
    buildPage({ plugins, members: false, asksForStall }),
  );
  writeFileSync(file, page);
  return pathToFileURL(file).href;
}

function recordOf({ code }: Solution, hasPassed: boolean): string {
  return `${hasPassed ? 'passed' : 'failed'} ${createHash('sha256').update(code).digest('hex')}\n`;
}
