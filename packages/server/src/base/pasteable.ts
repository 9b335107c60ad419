import { realpathSync, statSync } from 'node:fs';
import { basename, delimiter, dirname, join, relative, resolve, sep } from 'node:path';

/** What npm runs for `npx zkl`, for a script that calls zkl, and for the scripts of a clone. */
const SCRIPT_OF_ZKL = /^(?:["']?zkl(?:-server)?["']?|node tools\/bootstrap\.mjs (?:start|demo|course))(?: |$)/;
/** A program in a hint: after an opening quote, a colon, or a leading parenthesis. */
const PROGRAM = /(?<=[`"]|: |^\()zkl(?:-server)?(?= [a-z-])/g;
const PROJECT_BIN = /node_modules[\\/]\.bin[\\/]?$/;

/**
 * How each package manager runs a program of the project, without ever downloading a package.
 * `yarn exec` would drop the flags in Yarn 1, and `bun run` would prefer a file named zkl.ts.
 */
export const RUNNERS: ReadonlyMap<string, string> = new Map([
  ['npm', 'npx --no-install'],
  ['pnpm', 'pnpm exec'],
  ['yarn', 'yarn run'],
  ['bun', 'bun x --no-install'],
]);

/**
 * Rewrites the `zkl` and `zkl-server` commands in a hint, so that they work in the shell that
 * started this process. A package manager puts these programs on the PATH of its child processes
 * only, and a program that was started by its path may not be on the PATH at all.
 *
 * @param hint - zkl's own text. A user's value that looks like a command would be changed too.
 * @param script - The file with which this process was started.
 */
export function pasteable(hint: string, environment = process.env, script = process.argv[1] ?? ''): string {
  return hint.replace(PROGRAM, (program) => startOf(program, environment, script));
}

/** Like `pasteable`, for lines that scripts compare, and that therefore know only npx. */
export function pasteableForScripts(hint: string, environment = process.env): string {
  return isScriptOfNpm(environment) ? hint.replace(PROGRAM, `${RUNNERS.get('npm')} $&`) : hint;
}

/** Whether the user's shell may be PowerShell. Its child shells inherit the variable too. */
export function mayBePowerShell(environment = process.env): boolean {
  // Windows always sets the first variable, and Git Bash sets the second.
  return environment['PSModulePath'] !== undefined && environment['MSYSTEM'] === undefined;
}

/** Whether the user's `--` may have been removed, and by what. */
export function dropsDashes(environment = process.env): 'PowerShell' | 'Yarn 1' | undefined {
  if (environment['npm_config_user_agent']?.startsWith('yarn/1.')) return 'Yarn 1';
  return mayBePowerShell(environment) ? 'PowerShell' : undefined;
}

/** Whether a package manager may have left the directory of the user's shell, to run a script. */
export function hasLeftDirectory(environment = process.env): boolean {
  return userDirectory(environment) !== resolve('.');
}

/** Whether the user has named a project elsewhere, as with `npm --prefix`. */
export function isOutsideProject(environment = process.env): boolean {
  return isFile('package.json') && !withParents(userDirectory(environment) ?? '.').includes(resolve('.'));
}

/** The directory of the user's shell. Undefined if a script's runner has kept no record of it. */
function userDirectory(environment: NodeJS.ProcessEnv): string | undefined {
  const manager = managerOf(environment);
  const isScript = environment['npm_lifecycle_script'] !== undefined && environment['npm_lifecycle_event'] !== 'bunx';
  if (environment['INIT_CWD'] !== undefined) return resolve(environment['INIT_CWD']);
  if (isNodeRun(environment) || (manager === 'bun' && isScript)) return undefined;
  // `pnpm --dir` and `bun --cwd` leave the shell's variable as it was.
  return resolve((manager === 'pnpm' || manager === 'bun' ? environment['PWD'] : undefined) ?? '.');
}

function withParents(directory: string): string[] {
  const path = resolve(directory);
  return dirname(path) === path ? [path] : [path, ...withParents(dirname(path))];
}

function isNodeRun(environment: NodeJS.ProcessEnv): boolean {
  return environment['NODE_RUN_SCRIPT_NAME'] !== undefined;
}

function managerOf(environment: NodeJS.ProcessEnv): string {
  return environment['npm_config_user_agent']?.split('/')[0] ?? '';
}

function isScriptOfNpm(environment: NodeJS.ProcessEnv): boolean {
  return managerOf(environment) === 'npm' && SCRIPT_OF_ZKL.test(environment['npm_lifecycle_script'] ?? '');
}

/** The words that start `program` in the user's shell. */
function startOf(program: string, environment: NodeJS.ProcessEnv, script: string): string {
  const manager = managerOf(environment);
  const runner = RUNNERS.get(manager);
  const directories = environment['PATH']?.split(delimiter).filter(Boolean) ?? [];
  const found = directories.find((directory) => isFile(join(directory, program)));
  const own = ownDirectory(script);
  const isAdded = found !== undefined && (PROJECT_BIN.test(found) || found === environment['BERRY_BIN_FOLDER']);
  // npm may run any program, which may start a copy of zkl that npx does not know.
  const isOfManager =
    isScriptOfNpm(environment) || (runner !== undefined && isAdded && (manager !== 'npm' || own !== undefined));
  if (found !== undefined && !isOfManager && !(isAdded && isNodeRun(environment))) return program;

  const links = [own, found === environment['BERRY_BIN_FOLDER'] ? undefined : found];
  const link = links.flatMap((directory) => (directory === undefined ? [] : join(directory, program))).find(isFile);
  if (isOfManager && (link === undefined || isFoundByRunner(program, environment))) return `${runner} ${program}`;
  const path = link === undefined ? startOfScript(program, environment, script) : showPath(link, environment, true);
  return path ?? program;
}

/** Whether the package manager finds the program from the directory of the user's shell. */
function isFoundByRunner(program: string, environment: NodeJS.ProcessEnv): boolean {
  const start = userDirectory(environment);
  if (start === undefined) return false;
  // `pnpm exec` does not search the parents of a directory.
  const directories = managerOf(environment) === 'pnpm' ? [start] : withParents(start);
  return directories.some(
    (directory) => isFile(join(directory, 'node_modules', '.bin', program)) || directory === environment['PROJECT_CWD'],
  );
}

/** For a program that was started as `node zkl.js`, or through a link of another name. */
function startOfScript(program: string, environment: NodeJS.ProcessEnv, script: string): string | undefined {
  if (!isFile(script)) return undefined;
  const real = realpathSync(script);
  const file = join(dirname(real), `${program}.js`);
  if (!/^zkl(?:-server)?\.js$/.test(basename(real)) || !isFile(file)) return undefined;
  const path = showPath(file, environment, false);
  return path && `node ${path}`;
}

/** The directory with the link or wrapper that has started `script`, if it is known. */
function ownDirectory(script: string): string | undefined {
  if (/^zkl(?:-server)?$/.test(basename(script))) return dirname(script);
  // The wrappers of pnpm and of Windows start the package's own file.
  const [, modules] = /^(.*?[\\/]node_modules)[\\/].*\bzkl(?:-server)?\.js$/.exec(script) ?? [];
  return modules === undefined ? undefined : join(modules, '.bin');
}

/** Undefined if the path cannot be quoted. */
function showPath(file: string, environment: NodeJS.ProcessEnv, isCommand: boolean): string | undefined {
  const below = relative('.', file);
  const isNear = !hasLeftDirectory(environment) && /^[\w.]/.test(below) && !/^(?:\.\.|\w:)/.test(below);
  const isPowerShell = mayBePowerShell(environment);
  const path = (isNear ? `.${sep}${below}` : resolve(file)).replaceAll(sep, isPowerShell ? sep : '/');
  if (/^[\w./:@+-]+$/.test(path.replaceAll(sep, '/'))) return path;
  // These characters have no spelling that all shells share.
  if (/['`\\\p{C}\u2018-\u201b]/u.test(path.replaceAll(sep, '/'))) return undefined;
  return `${isPowerShell && isCommand ? '& ' : ''}'${path}'`;
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
