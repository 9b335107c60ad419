import type { ClientOptions } from '../api/client-options.js';
import type { Client } from '../api/client.js';
import type { TelemetryOptions } from '../api/telemetry-options.js';
import { splitTelemetry } from '../telemetry/open-telemetry.js';
import { createWebClient } from './web-client.js';

export * from '../surface.js';
export type { TelemetryOptions };

/**
 * Makes a client for browsers that takes `telemetry`, as the one for Node.js does. It has an entry
 * of its own, so that other pages do not load the code for that.
 *
 * @throws {@link BadArgumentsError} when the options are malformed.
 */
export function createClient(input: ClientOptions & { readonly telemetry?: TelemetryOptions | undefined }): Client {
  const { rest, observer } = splitTelemetry(input);
  return createWebClient(rest, observer);
}
