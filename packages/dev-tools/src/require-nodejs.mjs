/**
 * Importing this file exits if Node.js is too old to build or run the sources. It runs before the
 * dependencies are installed, so it has no imports. Bun and Deno report the version of Node.js that
 * they imitate, which their users cannot choose.
 */
const { bun, deno, node } = process.versions;
if (bun === undefined && deno === undefined && Number.parseInt(node, 10) < 26) {
  console.error(`zkl: ${process.execPath} is Node.js ${node}, which is too old: install Node.js 26 or later`);
  process.exit(2);
}
