/** Uses a client, waits for the end of its input, and leaves the client open. */
import { once } from 'node:events';
import { createClient, withLock } from '@zkl/client-sdk';

const client = createClient(process.argv[2]!);
await withLock(client, `/idle-${process.pid}`, () => undefined);
process.stdout.write('idle\n');
await once(process.stdin.resume(), 'end');
// Starts a poll.
void client.state;
