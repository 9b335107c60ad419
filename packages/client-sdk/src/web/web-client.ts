import type { Client } from '../api/client.js';
import { openFetchChannel } from '../channel/fetch/fetch-channel.js';
import { ZklClient } from '../client/zkl-client.js';
import { resolveOptions } from '../options/resolve-options.js';
import type { ClientObserver } from '../telemetry/client-observer.js';

const noClusterNames = {
  reason: 'browsers cannot look up SRV records',
  hint: 'Pass an address, such as https://example.org/zkl',
};

/** Creates the client for both browser entries. */
export function createWebClient(input: unknown, observer?: ClientObserver): Client {
  // Browsers cannot stream requests.
  return new ZklClient(
    { ...resolveOptions(input, { discover: false, noClusterNames }), stream: false, observer },
    openFetchChannel,
  );
}
