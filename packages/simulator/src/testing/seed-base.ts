import { execFileSync } from 'node:child_process';

/**
 * The first seed of a test: `ZKL_SIM_SEED`, or else derived from the git commit, so that every
 * commit tries other seeds and a failure can be reproduced.
 */
export function seedBase(): number {
  const given = process.env['ZKL_SIM_SEED'];
  if (given !== undefined) return Number(given);
  try {
    return parseInt(execFileSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8', stdio: 'pipe' }).slice(0, 8), 16);
  } catch {
    return 1;
  }
}

const DAY_MS = 86_400_000;
const SEEDS_PER_DAY = 100_000;

/** The first seed of a nightly test: `ZKL_SIM_SEED`, or else a range that no other day uses. */
export function nightlySeedBase(): number {
  return Number(process.env['ZKL_SIM_SEED'] ?? Math.floor(Date.now() / DAY_MS) * SEEDS_PER_DAY);
}
