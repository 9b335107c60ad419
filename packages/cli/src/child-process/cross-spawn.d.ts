/** The package has no types. Its functions have the signatures of those that they wrap. */
declare module 'cross-spawn' {
  import type { SpawnOptions } from 'node:child_process';

  export { spawn, spawnSync as sync } from 'node:child_process';
  /**
   * On Windows, `file` is the program that `PATH` and `PATHEXT` select, if there is one. This
   * export is private, so both package.json files that name cross-spawn pin its exact version.
   */
  export function _parse(name: string, args: readonly string[], options: SpawnOptions): { readonly file?: string };
}
