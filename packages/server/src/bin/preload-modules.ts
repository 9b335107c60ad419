import { importConsole } from '../api/http/console-route.ts';
import { flushCompileCache } from '../base/process/compile-cache.ts';
import type { ServerOptions } from '../options/resolve-options.ts';
import { importJose } from '../security/auth/jwt-verifier.ts';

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
