/**
 * Reads a server's policy file and data directory, without a running server.
 *
 * Only `@zkl/cli` may import it, and only on demand, because it is large. The command line requires
 * the exact version of the server, so even a patch release may change it.
 */
export { isDataDirectory, loadDataDirectory, replayDataDirectory } from './backup/restore/read-data-directory.ts';
export { policyWarnings } from './security/auth/explain-policy.ts';
export { parsePolicy } from './security/auth/parse-policy.ts';
