import { existsSync } from 'node:fs';

/**
 * Runs a command of the build, which an installation from git may have skipped.
 *
 * @param {string} command
 */
export async function runBuilt(command) {
  const program = new URL(`../../dist/esm/bin/${command}.js`, import.meta.url);
  if (!existsSync(program)) {
    console.error(
      `${command}: the package was not built, because its installation ran no scripts. ` +
        'Uninstall it, and install it again with --ignore-scripts=false',
    );
    process.exit(2);
  }
  await import(program.href);
}
