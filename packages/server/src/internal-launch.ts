/** What zkl's own programs need to start, and to name themselves. It does not load the server. */
export { nudgeThreadPool } from '@zkl/log-store/internal';
export { DEVELOPMENT_VARIABLE } from './base/process/launcher-variables.js';
export { enableCompileCache } from './base/process/compile-cache.js';
export { SERVER_NODE_FLAGS } from './base/process/nodejs-flags.js';
export {
  dropsDashes,
  isOutsideProject,
  mayBePowerShell,
  rewriteCommandHint,
  rewriteScriptHint,
} from './base/command-line/command-hints.js';
