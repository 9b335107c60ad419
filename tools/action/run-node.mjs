import { spawnSync } from 'node:child_process';

const NODE_MAJOR_MIN = 26;

/** @returns {string} The path of the job's Node.js. The runner's own is too old for zkl. */
export function findNode() {
  const program = `parseInt(process.versions.node, 10) >= ${NODE_MAJOR_MIN} ? process.execPath : ''`;
  // The job's options could load a module that prints, or that is not installed yet.
  const env = { ...process.env, NODE_OPTIONS: '' };
  const { status, stdout } = spawnSync('node', ['--print', program], { env, encoding: 'utf8' });
  if (status === 0 && stdout.trim() !== '') return stdout.trim();
  throw new Error(
    `It needs Node.js ${NODE_MAJOR_MIN} or later on the PATH. Add this step before it:\n` +
      `- uses: actions/setup-node@v7\n  with:\n    node-version: ${NODE_MAJOR_MIN}`,
  );
}

/**
 * Runs a program on the job's Node.js, without a shell. The job's `ZKL_` variables are left out,
 * because they describe another cluster.
 *
 * @param {string} node @param {readonly string[]} args @param {string} [cwd]
 * @returns {string} The standard output.
 * @throws with all output unless the exit code is 0.
 */
export function runNode(node, args, cwd) {
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('ZKL_')));
  const result = spawnSync(node, args, { cwd, env, encoding: 'utf8', maxBuffer: Infinity });
  if (result.error) throw result.error;
  if (result.status === 0) return result.stdout;
  const output = (result.stdout + result.stderr).trim();
  throw new Error(output || `${args.join(' ')} ended with ${result.status ?? result.signal}`);
}
