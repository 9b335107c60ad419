/** Runs only in this repository. In a built package, `build/helper-files.ts` replaces it. */
import { fileURLToPath } from 'node:url';

/** Not a literal in the import, so that bundles of the sources leave the build tools out. */
const TOOLS = '@zkl/dev-tools/fresh-program';

interface Tools {
  readonly freshProgram: (source: string) => Promise<string>;
}

/** The name under which a bundler must leave this package out. */
export const packageName = '@zkl/server';

/** The path of the child's program. In an application's bundle, no such file exists. */
export function childProgram(): Promise<string> {
  return import(TOOLS).then(async ({ freshProgram }: Tools) =>
    fileURLToPath(await freshProgram('packages/server/src/bin/launch-child.ts')),
  );
}
