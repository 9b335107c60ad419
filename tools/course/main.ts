/** `npm run course`: starts an exercise, and grades it. Exit code 1 means that a check failed. */
import { Command, InvalidArgumentError } from 'commander';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { decodeText } from '../../packages/server/src/base/decode-text.js';
import { buildPage, type PageOptions } from '../lab/build-page.js';
import { ROOT } from '../lab/bundle.js';
import { check, loadGraders, withSolution, type Verdict } from './check.js';
import { EXERCISES, type Exercise } from './exercises.js';

const program = new Command('npm run course --')
  .description('Three exercises in the real code of zkl. Start with docs/course/README.md.')
  .option('--folder <path>', 'directory of your files', 'course-work')
  .addHelpText(
    'after',
    `\nExercises:\n${EXERCISES.map((each) => `  ${numberOf(each)}  ${each.title}: ${each.page}`).join('\n')}`,
  );

function numberOf(exercise: Exercise): number {
  return EXERCISES.indexOf(exercise) + 1;
}

function exerciseOf(text: string): Exercise {
  const exercise = EXERCISES[Number(text) - 1];
  if (exercise === undefined) throw new InvalidArgumentError(`The exercises are 1 to ${EXERCISES.length}.`);
  return exercise;
}

function fileOf(exercise: Exercise, name = basename(exercise.source)): string {
  return join(program.opts<{ folder: string }>().folder, String(numberOf(exercise)), name);
}

/** Builds the lab into a file, and returns its URL. */
async function writePage(file: string, options?: PageOptions): Promise<string> {
  writeFileSync(file, await buildPage(options));
  return pathToFileURL(file).href;
}

async function start(exercise: Exercise): Promise<void> {
  const { title, page, source, bugs } = exercise;
  const file = fileOf(exercise);
  const isBegun = existsSync(file);
  mkdirSync(dirname(file), { recursive: true });
  if (!isBegun) writeFileSync(file, exercise.takeOut(readFileSync(join(ROOT, source), 'utf8')));
  // A tsconfig.json lets an editor resolve the imports of the student's copy.
  const fromHere = (path: string): string => relative(dirname(file), resolve(ROOT, path));
  const compilerOptions = {
    rootDirs: ['.', fromHere(dirname(source))],
    noUnusedLocals: false,
    noUnusedParameters: false,
  };
  writeFileSync(
    fileOf(exercise, 'tsconfig.json'),
    JSON.stringify({ extends: fromHere('tsconfig.base.json'), compilerOptions }),
  );
  console.log(`Exercise ${numberOf(exercise)}: ${title}
  Read:      ${page}
  Break it:  ${await writePage(fileOf(exercise, 'lab.html'))}#seed=4&bugs=${bugs}&rules=off&at=2130
  Fix it:    ${file}, ${isBegun ? 'as you left it (delete it to start over)' : 'where it says YOUR TURN'}
  Check it:  npm run course -- check ${numberOf(exercise)}`);
}

function report({ claim, objection }: Verdict): void {
  if (objection === undefined) return console.log(`ok       ${claim}`);
  console.log(`NOT YET  ${claim}\n\n${objection.rule}: ${objection.message}.`);
  process.exitCode = 1;
}

async function checkLink({ bugs, nudge }: Exercise, link: string): Promise<void> {
  const objection = (await loadGraders()).gradeLink(link, bugs);
  report({ claim: 'the bug loses a committed write', objection });
  console.log(objection === undefined ? '\nYou broke it. Now fix it.' : `A hint: ${nudge}`);
}

async function checkCode(exercise: Exercise): Promise<void> {
  const [file, number] = [fileOf(exercise), numberOf(exercise)];
  if (!existsSync(file)) program.error(`There is no ${file} yet. Start with: npm run course -- start ${number}`);
  const solution = decodeText(readFileSync(file));
  // Bundler errors name the source file that the solution replaces, so substitute the student's
  // path.
  const yours = await writePage(fileOf(exercise, 'your-lab.html'), {
    plugins: [withSolution(exercise, solution)],
  }).catch((error: Error) => program.error(error.message.replaceAll(exercise.source, file)));
  for await (const verdict of check(exercise, solution)) {
    report(verdict);
    if (verdict.objection === undefined) continue;
    const { link, needsOriginal } = verdict.objection;
    if (link !== undefined)
      console.log(`Watch it: ${needsOriginal ? await writePage(fileOf(exercise, 'lab.html')) : yours}${link}`);
    return;
  }
  console.log(`\nExercise ${number} is done. Compare yours with ${exercise.source}.\nThe lab with your code: ${yours}`);
  if (number < EXERCISES.length) console.log(`Next: npm run course -- start ${number + 1}`);
}

program
  .command('start')
  .description('create your copy of the code, with the rule removed')
  .argument('<n>', 'the exercise', exerciseOf)
  .action(start);
program
  .command('check')
  .description('check your code, or with a link, check the run in which you broke the cluster')
  .argument('<n>', 'the exercise', exerciseOf)
  .argument('[link]', 'a link from the lab, in quotes')
  .action((exercise: Exercise, link?: string) =>
    link === undefined ? checkCode(exercise) : checkLink(exercise, link),
  );

if (process.argv.length === 2) program.help();
await program.parseAsync().catch((error: Error) => program.error(error.message));
