import { importConsole } from '../api/http/console-route.js';
import { flushCompileCache } from '../base/process/compile-cache.js';
import type { ServerOptions } from '../options/resolve-options.js';
import { importJose } from '../security/auth/jwt-verifier.js';

/**
 * Imports the optional modules that these options can need, and saves the compile cache. Either
 * would delay requests if it happened later, and an upgrade may by then have replaced the files.
 */
export async function preloadModules(options: ServerOptions): Promise<void> {
  if (options.console !== 'off') await importConsole();
  if (options.auth.jwksFile !== undefined) await importJose();
  if (options.zookeeper.enabled) await import('@zkl/zookeeper');
  flushCompileCache();
}
