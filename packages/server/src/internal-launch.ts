/** What zkl's own programs need to start a process. Importing it does not load the server. */
export { enableCompileCache } from './base/compile-cache.js';
export { YOUNG_GENERATION_FLAG } from './base/young-generation.js';
