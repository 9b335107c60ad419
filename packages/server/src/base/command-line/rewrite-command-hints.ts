import { existsSync } from 'node:fs';
import { resolve, sep } from 'node:path';

/** What npm runs for `npx zkl`, for a script that calls zkl, and for the scripts of a clone. */
const SCRIPT_OF_ZKL = /^(?:["']?zkl(?:-server)?["']?|node tools\/bootstrap\.mjs (?:start|demo|course))(?: |$)/;
/** A program in a hint: after an opening quote, a colon, or a leading parenthesis. */
const PROGRAM = /(?<=[`"]|: |^\()zkl(?:-server)?(?= [a-z-])/g;
/** A link in `.bin`, or the package's own file, which the wrappers of pnpm and Windows start. */
const IN_PROJECT = /^(.*?\/node_modules\/).*\bzkl(?:-server)?(?:\.js)?$/;

/**
 * Rewrites the `zkl` and `zkl-server` commands in a hint, because a project's copy is not on the
 * user's PATH. They get npx if that has started this process, and otherwise the path of that copy.
 *
 * @param hint - zkl's own text. A user's value that looks like a command would be changed too.
 * @param script - The file with which this process was started.
 */
export function rewriteCommandHint(hint: string, environment = process.env, script = process.argv[1] ?? ''): string {
  // A copy in the cache of npx belongs to no project. In a clone, that is a link to its root.
  const modules = script.includes('_npx') ? undefined : IN_PROJECT.exec(script.replaceAll('\\', '/'))?.[1];
  if (isScriptOfNpm(environment) && (modules === undefined || !isOutsideProject(`${modules}..`, environment)))
    return rewriteScriptHint(hint, environment);
  return hint.replace(PROGRAM, (program) => {
    const path = `${modules}.bin/${program}`;
    if (modules === undefined || !existsSync(path)) return program;
    if (/^[\w./:@+-]+$/.test(path)) return path;
    // PowerShell takes a quoted path for a string, unless the call operator comes before it.
    return mayBePowerShell(environment) ? `& '${path.replaceAll("'", "''")}'` : `'${path.replaceAll("'", "'\\''")}'`;
  });
}

/** Like `rewriteCommandHint`, for lines that scripts compare, and that therefore know only npx. */
export function rewriteScriptHint(hint: string, environment = process.env): string {
  return isScriptOfNpm(environment) ? hint.replace(PROGRAM, 'npx --no-install $&') : hint;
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

/** Whether the user has named a project elsewhere, as with `npm --prefix`. */
export function isOutsideProject(project = '.', { INIT_CWD, PWD } = process.env): boolean {
  const isInside = (resolve(INIT_CWD ?? PWD ?? '.') + sep).startsWith(resolve(project) + sep);
  return !isInside && existsSync(resolve(project, 'package.json'));
}

function isScriptOfNpm({ npm_config_user_agent: agent, npm_lifecycle_script: script }: NodeJS.ProcessEnv): boolean {
  return agent?.startsWith('npm/') === true && SCRIPT_OF_ZKL.test(script ?? '');
}
