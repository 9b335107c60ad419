import { statSync } from 'node:fs';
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

/** Whether a package manager has left the directory of the user's shell, to run a script. */
export function hasLeftDirectory(environment = process.env): boolean {
  return resolve(environment['INIT_CWD'] ?? '.') !== resolve('.');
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
  if (isScriptOfNpm(environment)) return `${runner} ${program}`;

  const directories = environment['PATH']?.split(delimiter).filter(Boolean) ?? [];
  const found = directories.find((directory) => isFile(join(directory, program)));
  const own = ownDirectory(script);
  const isAdded = found !== undefined && (PROJECT_BIN.test(found) || found === environment['BERRY_BIN_FOLDER']);
  // npm may run any program, which may start a copy of zkl that npx does not know.
  const isOfManager = runner !== undefined && isAdded && (manager !== 'npm' || own !== undefined);
  // `pnpm exec` does not search the parents of a directory.
  if (isOfManager && !(manager === 'pnpm' && hasLeftDirectory(environment))) return `${runner} ${program}`;
  if (found !== undefined && !isOfManager) return program;
  return own !== undefined && isFile(join(own, program)) ? showPath(join(own, program), environment, program) : program;
}

/** The directory with the link or wrapper that has started `script`, if it is known. */
function ownDirectory(script: string): string | undefined {
  if (/^zkl(?:-server)?$/.test(basename(script))) return dirname(script);
  // The wrappers of pnpm and of Windows start the package's own file.
  const [, modules] = /^(.*?[\\/]node_modules)[\\/].*\bzkl(?:-server)?\.js$/.exec(script) ?? [];
  return modules === undefined ? undefined : join(modules, '.bin');
}

function showPath(file: string, environment: NodeJS.ProcessEnv, fallback: string): string {
  const below = relative('.', file);
  const isNear = !hasLeftDirectory(environment) && /^[\w.]/.test(below) && !/^(?:\.\.|\w:)/.test(below);
  const isPowerShell = mayBePowerShell(environment);
  const path = (isNear ? `.${sep}${below}` : resolve(file)).replaceAll(sep, isPowerShell ? sep : '/');
  if (/^[\w./:@+-]+$/.test(path.replaceAll(sep, '/'))) return path;
  // These characters have no spelling that all shells share.
  if (/['`\\\p{C}\u2018-\u201b]/u.test(path.replaceAll(sep, '/'))) return fallback;
  return `${isPowerShell ? '& ' : ''}'${path}'`;
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
