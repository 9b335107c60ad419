/**
 * What `zkl` shares with `zkl-server` to start, to name itself and to read its arguments. Every
 * command loads this entry, so it must not load the server.
 *
 * Only `@zkl/cli` and the benchmarks may import it. They require the exact version of the server,
 * so even a patch release may change it.
 */
export { nudgeThreadPool } from '@zkl/log-store/internal';
export { DEVELOPMENT_VARIABLE } from './base/process/launcher-variables.ts';
export { enableCompileCache } from './base/process/compile-cache.ts';
export { SERVER_NODE_FLAGS } from './base/process/nodejs-flags.ts';
export {
  dropsDashes,
  isOutsideProject,
  mayBePowerShell,
  rewriteCommandHint,
  rewriteScriptHint,
} from './base/command-line/rewrite-command-hints.ts';
export { clockProblem, parseZxidOrTime, readZxid, readZxidMoment } from './base/command-line/parse-zxid-or-time.ts';
