import type { Client } from '../client/api/client.ts';
import { openFetchChannel } from '../transport/fetch/fetch-channel.ts';
import { ZklClient } from '../client/zkl-client.ts';
import { resolveOptions } from '../engine/shared/resolve-options.ts';
import type { ClientObserver } from '../engine/shared/client-observer.ts';

const noClusterNames = {
  reason: 'browsers cannot look up SRV records',
  hint: 'Pass an address, such as https://example.org/zkl',
};

// eslint-disable-next-line no-console -- Browsers have no process warnings.
const defaultWarning = (message: string): void => console.warn(message);

/** Creates the client for both browser entries. */
export function createWebClient(input: unknown, observer?: ClientObserver): Client {
  // Browsers cannot stream requests.
  return new ZklClient(
    { ...resolveOptions(input, { discover: false, noClusterNames, defaultWarning }), stream: false, observer },
    openFetchChannel,
    undefined,
  );
}
