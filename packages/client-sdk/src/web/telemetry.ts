import type { ClientOptions } from '../base/api/client-options.js';
import type { Client } from '../client/api/client.js';
import type { TelemetryOptions } from '../base/api/telemetry-options.js';
import { splitTelemetry } from '../engine/telemetry/open-telemetry.js';
import { createWebClient } from './web-client.js';
import { checkClientArguments } from '../base/options/call-arguments.js';

export * from '../common-exports.js';
export type { TelemetryOptions };

/**
 * Creates a browser client that accepts the option `telemetry`, as the Node.js client does. This is
 * a separate entry so that pages without telemetry do not load its code.
 *
 * @throws {@link BadArgumentsError} if the options are malformed.
 */
export function createClient(input: ClientOptions & { readonly telemetry?: TelemetryOptions | undefined }): Client {
  checkClientArguments(input, arguments[1]);
  const { rest, observer } = splitTelemetry(input);
  return createWebClient(rest, observer);
}
