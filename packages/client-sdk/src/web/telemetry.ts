import type { ClientOptions } from '../api/client-options.js';
import type { Client } from '../api/client.js';
import type { TelemetryOptions } from '../api/telemetry-options.js';
import { splitTelemetry } from '../telemetry/open-telemetry.js';
import { createWebClient } from './web-client.js';

export * from '../surface.js';
export type { TelemetryOptions };

/**
 * Creates a browser client that accepts the option `telemetry`, as the Node.js client does. This is
 * a separate entry so that pages without telemetry do not load its code.
 *
 * @throws {@link BadArgumentsError} if the options are malformed.
 */
export function createClient(input: ClientOptions & { readonly telemetry?: TelemetryOptions | undefined }): Client {
  const { rest, observer } = splitTelemetry(input);
  return createWebClient(rest, observer);
}
