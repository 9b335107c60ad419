import { spawnSync } from 'node:child_process';

/**
 * Runs a program on the runner's Node.js, without a shell. The job's `ZKL_` variables are left out,
 * because they describe another cluster.
 *
 * @param {readonly string[]} args @param {string} [cwd]
 * @returns {string} The standard output.
 * @throws with all output unless the exit code is 0.
 */
export function runNode(args, cwd) {
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('ZKL_')));
  const result = spawnSync(process.execPath, args, { cwd, env, encoding: 'utf8', maxBuffer: Infinity });
  if (result.error) throw result.error;
  if (result.status === 0) return result.stdout;
  const output = (result.stdout + result.stderr).trim();
  throw new Error(output || `${args.join(' ')} ended with ${result.status ?? result.signal}`);
}
