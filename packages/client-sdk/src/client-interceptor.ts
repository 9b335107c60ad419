import type { Client } from './client/api/client.ts';
import type { ClientOptions } from './base/api/client-options.ts';
import type { ClientObserver } from './engine/shared/client-observer.ts';

/**
 * The key of a global function that returns the {@link ClientInterceptor} of the running code, if
 * `simulate()` runs it. It is global, because a test may load the client in both module formats.
 */
export const CLIENT_INTERCEPTOR: unique symbol = Symbol.for('zkl.clientInterceptor');

/** Creates a client of a simulated cluster, in place of the one that the options describe. */
export type ClientInterceptor = (
  options: ClientOptions,
  create: (options: ClientOptions, observer: ClientObserver) => Client,
) => Client;

export function clientInterceptor(): ClientInterceptor | undefined {
  return (globalThis as { [CLIENT_INTERCEPTOR]?: () => ClientInterceptor | undefined })[CLIENT_INTERCEPTOR]?.();
}
