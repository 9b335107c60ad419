import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createClient } from '@zkl/client-sdk';
import { PersistentEphemeral } from '@zkl/client-sdk/recipes/persistent-ephemeral';

/**
 * One instance of the service. It serves HTTP, and stays registered while its process is running.
 */
const [root = '', name = ''] = process.argv.slice(2);
const http = createServer((_, response) => response.end(`hello from ${name}\n`));
await once(http.listen(0, '127.0.0.1'), 'listening');
const url = `http://127.0.0.1:${(http.address() as AddressInfo).port}`;

await using client = createClient({ endpoints: (process.env.ZKL_ENDPOINTS ?? '').split(',') });
// A session timeout of one second removes a crashed instance quickly. `ServiceDirectory.announce`
// does the same with a timeout of ten seconds.
await using entry = new PersistentEphemeral(client, `${root}/web/${name}`, JSON.stringify({ url }), 1_000);
await entry.ready;

// A graceful exit closes the session, which removes the entry without waiting for the timeout.
await once(process, 'SIGTERM');
http.close();
