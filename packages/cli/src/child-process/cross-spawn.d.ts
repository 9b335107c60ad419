/** The package has no types. Its functions have the signatures of those that they wrap. */
declare module 'cross-spawn' {
  export { spawn, spawnSync as sync } from 'node:child_process';
}
