/**
 * A program that holds a lock, and prints as JSON lines how long its session is guaranteed to live.
 * A test can kill it, or pause and resume it. Any input on stdin makes it write as if it still held
 * the lock.
 *
 *     lock-holder.ts ENDPOINTS LOCK_PATH GUARDED_PATH TIMEOUT_MS [ends-with-connection | with-lock]
 */
import { createClient, isZklError } from '@zkl/client-sdk';
import { fencedSet } from '@zkl/client-sdk/recipes/fencing';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { withLock, type Held } from '@zkl/client-sdk/recipes/with-lock';
import { monotonicMs } from '../support.ts';

/** The interval at which to check whether the session's lifetime was extended. */
const LOOK_MS = 10;

const [endpoints = '', lockPath = '', guardedPath = '', timeoutMs = '', ending = ''] = process.argv.slice(2);
const tell = (line: Record<string, unknown>): void => void process.stdout.write(`${JSON.stringify(line)}\n`);

/** Resolves with the error code of a failed call, or with `done` if it succeeds. */
async function outcomeOf(call: Promise<unknown>): Promise<string> {
  try {
    await call;
    return 'done';
  } catch (error) {
    return isZklError(error) ? error.code : String(error);
  }
}

// Disable discovery, so that the client uses only the endpoints that the test chose.
const client = createClient({ endpoints: endpoints.split(','), discover: false });
if (ending === 'with-lock') {
  const hold = ({ token }: Held): Promise<never> => {
    tell({ event: 'held', token: String(token) });
    return new Promise(() => undefined);
  };
  await withLock(client, lockPath, hold, { endsWithConnection: true });
}
const endsWithConnection = ending === 'ends-with-connection';
const session = await client.session({ timeoutMs: Number(timeoutMs), endsWithConnection });
const held = await new Lock(session, lockPath).acquire();
let fired = false;
held.signal.addEventListener('abort', () => (fired = true));
tell({ event: 'held', token: String(held.token) });

let expiresAtMs = 0;
setInterval(() => {
  const nowMs = monotonicMs();
  const nextMs = nowMs + session.remainingMs;
  if (nextMs < expiresAtMs + 1 || session.remainingMs === 0) return;
  expiresAtMs = nextMs;
  tell({ event: 'confirmed', expiresAtMs });
}, LOOK_MS);

process.stdin.on('data', () => {
  // Start the write first, before anything has read the clock and noticed that the session expired.
  const writing = outcomeOf(session.set(guardedPath, 'of a session that is over'));
  const { aborted } = held.signal;
  const atOnce = { aborted, fired, state: session.state };
  void (async () => {
    const written = await writing;
    const again = await outcomeOf(session.set(guardedPath, 'of a session that is over'));
    const fenced = await outcomeOf(fencedSet(client, guardedPath, 'of an old token', held.token));
    tell({ event: 'went on', ...atOnce, written, again, fenced });
  })();
});
