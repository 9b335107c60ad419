import { once } from 'node:events';
import { setTimeout as later } from 'node:timers/promises';
import { createClient } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import type { FromWorker } from './messages.js';

/**
 * A worker process. It acquires the lock, notifies its parent, and writes to the ledger on request.
 */
const [path = ''] = process.argv.slice(2);
const report = (message: FromWorker): boolean | undefined => process.send?.(message);

await using client = createClient({ endpoints: (process.env.ZKL_ENDPOINTS ?? '').split(',') });
await using session = await client.session({ timeoutMs: 1_000 });
await using held = await new Lock(session, path).acquire();

report({ kind: 'holding', token: String(held.token) });
await once(process, 'message');
// After SIGCONT, messages may be delivered before overdue timers. Let the timers run first, so that
// the client notices that its session has expired.
await later(1);
// A well-behaved worker would check `held.signal` and stop. This one writes anyway, to show that
// the fencing token protects the ledger.
report({ kind: 'write', token: String(held.token), isLost: held.signal.aborted });
await once(process, 'message');
process.disconnect();
