import type { Session } from '@zkl/client-sdk';
import { LeaderElection } from '@zkl/client-sdk/recipes/leader-election';
import type { Holding } from '@zkl/client-sdk/recipes/lock';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { nowUs } from '../../history/history-recorder.ts';
import { pause, tolerating, type Actor, type ActorContext } from '../actor.ts';
import { zxidNumber, type Caller } from '../caller.ts';
import { openSession } from './sessions.ts';

/**
 * The timeout for acquiring a lock, after which the actor checks whether the workload has ended.
 */
const ACQUIRE_MS = 5_000;
/** The maximum number of writes each time the lock is held. */
const WRITES_MAX = 5;

/**
 * Acquires a lock, writes to the guarded znode with its fencing token, and releases or loses the
 * lock.
 */
export const lockers: Actor = contend('lock', (session, path) =>
  new Lock(session, path).acquire({ timeoutMs: ACQUIRE_MS }),
);

/** Wins a leader election, writes with its fencing token, and resigns or loses the leadership. */
export const candidates: Actor = contend('election', (session, path) =>
  new LeaderElection(session, path).lead({ timeoutMs: ACQUIRE_MS }),
);

function contend(kind: string, acquire: (session: Session, path: string) => Promise<Holding>): Actor {
  return async (context, caller, client) => {
    // The lock is outside the recorded subtree, because the recipe's own calls are not recorded.
    const path = `${context.root}-${kind}`;
    while (!context.signal.aborted) {
      const opened = await openSession(context, caller.name, client);
      if (opened === undefined) {
        await pause(context);
        continue;
      }
      while (!context.signal.aborted && opened.session.state !== 'expired') {
        const holding = await tolerating(() => acquire(opened.session, path));
        if (holding === undefined) break;
        await hold(context, opened.caller, path, holding);
      }
      await opened.close();
    }
  };
}

async function hold(context: ActorContext, caller: Caller, lock: string, holding: Holding): Promise<void> {
  const acquired = nowUs();
  let until = acquired;
  const isHeld = (): boolean => {
    const nowHeld = !holding.signal.aborted;
    if (nowHeld) until = nowUs();
    return nowHeld;
  };
  for (let left = 1 + context.random.below(WRITES_MAX); left > 0 && isHeld() && !context.signal.aborted; left -= 1) {
    await fencedWrite(caller, `${context.root}/guarded-${lock.slice(lock.lastIndexOf('-') + 1)}`, holding.token);
    await pause(context);
  }
  isHeld();
  const released = tolerating(() => holding.release());
  caller.recorder.record({
    kind: 'hold',
    client: caller.name,
    lock,
    token: zxidNumber(holding.token),
    acquired,
    until,
  });
  await released;
}

/**
 * Like the SDK's `fencedSet`, but with recorded calls. It writes nothing if a newer token is
 * stored.
 */
async function fencedWrite(caller: Caller, path: string, token: bigint): Promise<void> {
  const seen = await caller.get(`${path}/token`);
  if (typeof seen.value !== 'string' || BigInt(seen.value) > token) return;
  const write = { kind: 'set', path, value: caller.uniqueValue() } as const;
  const fence = { kind: 'set', path: `${path}/token`, value: String(token), expected: seen.version } as const;
  await caller.transaction([write, fence], { token });
}
