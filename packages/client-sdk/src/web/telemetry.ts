import type { ClientInput } from '../base/api/client-options.ts';
import type { Client } from '../client/api/client.ts';
import type { TelemetryOptions } from '../base/api/telemetry-options.ts';
import { splitTelemetry } from '../engine/telemetry/open-telemetry.ts';
import { createWebClient } from './web-client.ts';
import { checkClientArguments } from '../base/options/call-arguments.ts';

export * from '../common-exports.ts';
export type { TelemetryOptions };

/**
 * Creates a browser client that accepts the option `telemetry`, as the Node.js client does. This is
 * a separate entry so that pages without telemetry do not load its code.
 *
 * @throws {@link BadArgumentsError} if the options are malformed.
 */
export function createClient(input: ClientInput & { readonly telemetry?: TelemetryOptions | undefined }): Client {
  checkClientArguments(input, arguments[1]);
  const { rest, observer } = splitTelemetry(input);
  return createWebClient(rest, observer);
}
