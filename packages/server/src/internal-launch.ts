/** What zkl's own programs need to start a process. Importing it does not load the server. */
export { enableCompileCache } from './base/compile-cache.js';
export { SERVER_NODE_FLAGS } from './base/node-flags.js';
