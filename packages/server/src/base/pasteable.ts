/** What npm runs for `npx zkl`, for a script that calls zkl, and for the scripts of a clone. */
const SCRIPT_OF_ZKL = /^(?:["']?zkl(?:-server)?["']?|node tools\/bootstrap\.mjs (?:start|demo|course))(?: |$)/;
/** The start of a command in a hint: after an opening quote, a colon, or a leading parenthesis. */
const COMMAND_START = /(?<=[`"]|: |^\()(?=zkl(?:-server)? [a-z-])/g;

/**
 * Rewrites the `zkl` and `zkl-server` commands in a hint, so that they work in the shell that
 * started this process. npm puts these programs on the PATH of its child processes only, so a user
 * who came through npm needs npx. Without `--no-install`, npx could download another package.
 *
 * @param hint - zkl's own text. A user's value that looks like a command would be changed too.
 */
export function pasteable(hint: string, environment: NodeJS.ProcessEnv = process.env): string {
  // Yarn and pnpm set the script too, but npx may not find what they have installed.
  const isNpm = environment['npm_config_user_agent']?.startsWith('npm/') === true;
  const needsNpx = isNpm && SCRIPT_OF_ZKL.test(environment['npm_lifecycle_script'] ?? '');
  return needsNpx ? hint.replace(COMMAND_START, 'npx --no-install ') : hint;
}
