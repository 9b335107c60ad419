/** The launcher loads this file first, so it must have no imports and no recent syntax. */

const NODE_MAJOR_MIN = 26;

/**
 * Says what to install, if this Node.js is too old for a server. Bun and Deno report the version of
 * Node.js that they imitate, which their users cannot choose.
 */
export function nodeVersionProblem(): string | undefined {
  const { bun, deno, node } = process.versions;
  if (bun !== undefined || deno !== undefined || Number.parseInt(node, 10) >= NODE_MAJOR_MIN) return undefined;
  return `${process.execPath} is Node.js ${node}, which is too old: install Node.js ${NODE_MAJOR_MIN} or later`;
}
