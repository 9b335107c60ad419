/** `npm run course`: starts exercises, grades them, and runs them. A failed check exits with 1. */
import { existsSync } from 'node:fs';
import { Command, InvalidArgumentError } from 'commander';
import { CLUSTER_SIZE_MAX } from '../../cli/src/local-cluster/cluster-size.ts';
import { GraderBundle, type Verdict } from './grader-bundle.ts';
import { CUTS } from './source-cuts.ts';
import { EXERCISES, pageOf, type Exercise } from './exercises.ts';
import { runStudentCluster } from './run-student-cluster.ts';
import { BadSolution, type Solution } from './student-solution.ts';
import { codeToBreak, WorkDirectory } from './work-directory.ts';

const COMMAND = 'npm run course --';

function exerciseOf(text: string): Exercise {
  const exercise = EXERCISES.find(({ number }) => number === Number(text));
  if (exercise === undefined) throw new InvalidArgumentError(`The exercises are 1 to ${EXERCISES.length}.`);
  return exercise;
}

function sizeOf(text: string): number {
  if (/^[1-9]\d*$/.test(text) && Number(text) <= CLUSTER_SIZE_MAX) return Number(text);
  throw new InvalidArgumentError(`A cluster has 1 to ${CLUSTER_SIZE_MAX} servers.`);
}

function list(folder: WorkDirectory): void {
  for (const exercise of EXERCISES) {
    const state = folder.stateOf(exercise);
    console.log(`${exercise.number}  ${exercise.title.padEnd(21)}${state.padEnd(13)}${pageOf(exercise)}`);
  }
  console.log(`\nRead: docs/course/README.md, or ${COMMAND} --help`);
  suggestNext(folder, 0);
}

/** Names an unfinished exercise: a started one, the first after this number, or the first. */
function suggestNext(folder: WorkDirectory, after: number): void {
  const unfinished = EXERCISES.filter((each) => folder.stateOf(each) !== 'done');
  const started = unfinished.find((each) => folder.read(each) !== undefined);
  const next = started ?? unfinished.find(({ number }) => number > after) ?? unfinished[0];
  const step = next === undefined ? 'run' : `${folder.read(next) === undefined ? 'start' : 'check'} ${next.number}`;
  console.log(`Next: ${COMMAND} ${step}`);
}

async function start(folder: WorkDirectory, exercise: Exercise): Promise<void> {
  const { number, title, breakIt } = exercise;
  const where =
    folder.read(exercise) === undefined ? 'where it says YOUR TURN' : 'as you left it (delete it to start over)';
  folder.start(exercise);
  console.log(`Exercise ${number}: ${title}\n  Read:      ${pageOf(exercise)}`);
  if (breakIt !== undefined) {
    const bugs = breakIt.goal === 'loss' ? `&bugs=${breakIt.bugs}` : '';
    console.log(`  Break it:  ${await folder.writeLabToBreak(exercise)}#seed=4${bugs}&rules=off&at=2130`);
  }
  console.log(`  Fix it:    ${folder.fileOf(exercise)}, ${where}\n  Check it:  ${COMMAND} check ${number}`);
}

/** A terminal gets one line that is rewritten, and a log gets a line for every 200 runs. */
function showProgress(done: number, total: number): void {
  const text = `...      ${done} of ${total} random runs`;
  if (process.stderr.isTTY) process.stderr.write(`${text}\r`);
  else if (done % 200 === 0 && done < total) console.error(text);
}

function report({ claim, objection }: Verdict): void {
  if (process.stderr.isTTY) process.stderr.clearLine(0);
  console.log(objection === undefined ? `ok       ${claim}` : `NOT YET  ${claim}\n\n${objection.message}`);
}

async function checkLink(exercise: Exercise, link: string): Promise<boolean> {
  const { breakIt, number } = exercise;
  if (breakIt === undefined)
    throw new Error(`Exercise ${number} has no link. Check your code: ${COMMAND} check ${number}`);
  const { graders } = await GraderBundle.of(codeToBreak(exercise));
  const objection = graders.gradeLink(link, breakIt);
  report({
    claim: breakIt.goal === 'loss' ? 'the bug loses a committed write' : 'the bug stops all commits',
    objection,
  });
  console.log(objection === undefined ? '\nYou broke it. Now fix it.' : `A hint: ${breakIt.hint}`);
  return objection === undefined;
}

async function reportVerdicts(folder: WorkDirectory, solution: Solution): Promise<boolean> {
  const { exercise } = solution;
  const [bundle, ownLab] = await Promise.all([
    GraderBundle.of([solution]),
    exercise.runsOnlyIn === 'server' ? undefined : folder.writeOwnLab(solution),
  ]);
  for (const verdict of bundle.check(solution, { onProgress: showProgress })) {
    report(verdict);
    if (verdict.objection === undefined) continue;
    const { link, needsOriginal } = verdict.objection;
    if (link !== undefined)
      console.log(`Watch it: ${needsOriginal ? await folder.writeLabToBreak(exercise) : ownLab}${link}`);
    return false;
  }
  const sources = new Set(CUTS[exercise.file].map(({ path }) => path));
  console.log(`\nExercise ${exercise.number} is done. Compare yours with ${[...sources].join(' and ')}.`);
  if (ownLab !== undefined) console.log(`The lab with your code: ${ownLab}`);
  return true;
}

async function grade(folder: WorkDirectory, solution: Solution): Promise<boolean> {
  const hasPassed = await reportVerdicts(folder, solution).catch((error: unknown) => {
    if (!(error instanceof BadSolution)) throw error;
    report({ claim: 'your file can run', objection: { message: error.message } });
    return false;
  });
  folder.recordCheck(solution, hasPassed);
  return hasPassed;
}

async function checkOne(folder: WorkDirectory, exercise: Exercise): Promise<boolean> {
  const solution = folder.read(exercise);
  if (solution === undefined)
    throw new Error(`There is no ${folder.fileOf(exercise)} yet. Start with: ${COMMAND} start ${exercise.number}`);
  const hasPassed = await grade(folder, solution);
  if (hasPassed) suggestNext(folder, exercise.number);
  return hasPassed;
}

async function checkAll(folder: WorkDirectory): Promise<boolean> {
  if (!existsSync(folder.path))
    throw new Error(`There is no directory ${folder.path}. Check --folder, or start with: ${COMMAND} start 1`);
  let passed = 0;
  for (const solution of EXERCISES.flatMap((exercise) => folder.read(exercise) ?? [])) {
    console.log(`Exercise ${solution.exercise.number}: ${solution.exercise.title}`);
    if (await grade(folder, solution)) passed++;
    console.log();
  }
  console.log(`${passed} of ${EXERCISES.length} exercises are done.\n`);
  list(folder);
  return passed === EXERCISES.length;
}

function check(folder: WorkDirectory, exercise?: Exercise, link?: string): Promise<boolean> {
  if (exercise === undefined) return checkAll(folder);
  return link === undefined ? checkOne(folder, exercise) : checkLink(exercise, link);
}

const program = new Command(COMMAND)
  .description('Write the rules of ZAB, and run a cluster on them. Without a command, lists the exercises.')
  .option('--folder <path>', 'directory of your files', 'course-work')
  .addHelpText('after', '\nStart with docs/course/README.md.')
  .helpCommand(true)
  .showHelpAfterError();
const workFolder = (): WorkDirectory => new WorkDirectory(program.opts<{ folder: string }>().folder);

program.action(() => list(workFolder()));
program
  .command('start')
  .description('create your file of an exercise')
  .argument('<n>', 'the exercise', exerciseOf)
  .action((exercise: Exercise) => start(workFolder(), exercise));
program
  .command('check')
  .description('check your code, or with a link, check the run in which you broke the cluster')
  .argument('[n]', 'the exercise (default: all)', exerciseOf)
  .argument('[link]', 'a link from the lab, in quotes')
  .action(async (exercise?: Exercise, link?: string) => {
    process.exitCode = (await check(workFolder(), exercise, link)) ? 0 : 1;
  });
program
  .command('run')
  .description('start real servers on your code, and open the shell')
  .option('--size <n>', 'the number of servers', sizeOf, 3)
  .option('--demo', 'instead of the shell, kill the leader under load and check every step', false)
  .action(({ size, demo }: { size: number; demo: boolean }) => {
    if (demo && size < 3) throw new Error('The demo kills a server, so it needs --size 3 or more.');
    return runStudentCluster(workFolder(), size, demo);
  });

await program.parseAsync().catch((error: Error) => {
  console.error(error.message);
  process.exitCode = 1;
});
