/**
 * A program that acquires one lock repeatedly, with the SDK of any release. Its arguments are `sdk`
 * (a module), `endpoints`, `path`, `log`, `callers`, and optionally `faulty` to inject a bug. It
 * logs each interval in which it held the lock synchronously, so that a kill loses nothing.
 */
import { appendFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import type { ChangeEvent, Client, Session, Watch, WatchEvent } from '@zkl/client-sdk';
import type { Holding } from '@zkl/client-sdk/recipes/lock';
import type { Sdk } from './clients.ts';

/** A clock that all processes of a machine share. */
const monotonicMs = (): number => Number(process.hrtime.bigint()) / 1e6;

/** A session timeout that is longer than a busy machine is expected to stall a process. */
const SESSION_TIMEOUT_MS = 2_000;

const [sdk = '', endpoints = '', path = '', log = '', callers = '', faulty] = process.argv.slice(2);
const { createClient, Lock } = (await import(sdk)) as Sdk;
const client = createClient({ endpoints: endpoints.split(',') });

/** Injects a bug: every deleted queue entry appears to have had no predecessor. */
function misled(session: Session): Session {
  const mislead = (event: WatchEvent): WatchEvent =>
    event.type === 'reset' || event.stat === undefined
      ? event
      : ({ ...event, stat: { ...event.stat, mzxid: event.zxid } } satisfies ChangeEvent);
  const watch = (...given: Parameters<Session['watch']>): Watch => {
    const real = session.watch(...given);
    return new Proxy(real, {
      get(target, name) {
        if (name !== Symbol.asyncIterator) return bound(target, name);
        return async function* () {
          for await (const event of target) yield mislead(event);
        };
      },
    });
  };
  // Without `awaitTurn`, every waiter watches its predecessor, and so meets the bug.
  // Recipes call it on the session itself, not on a proxy.
  Object.assign(session, { awaitTurn: () => undefined });
  return new Proxy(session, { get: (target, name) => (name === 'watch' ? watch : bound(target, name)) });
}

function bound(target: object, name: string | symbol): unknown {
  const value: unknown = Reflect.get(target, name, target);
  return typeof value === 'function' ? (value.bind(target) as unknown) : value;
}

async function hold(held: Holding): Promise<void> {
  const untilMs = monotonicMs() + Math.random() * 3;
  // Read the time before the signal, because the process may be paused at any moment after the
  // check.
  let knownMs = monotonicMs();
  if (held.signal.aborted) return;
  appendFileSync(log, `begin ${process.pid} ${held.token} ${knownMs}\n`);
  while (knownMs < untilMs) {
    await delay(1);
    const nowMs = monotonicMs();
    if (held.signal.aborted) break;
    knownMs = nowMs;
  }
  appendFileSync(log, `end ${process.pid} ${held.token} ${knownMs}\n`);
}

async function call(from: Client): Promise<void> {
  const session = await from.session({ timeoutMs: SESSION_TIMEOUT_MS });
  const lock = new Lock(faulty === 'faulty' ? misled(session) : session, path);
  while (!session.signal.aborted) {
    // Some callers use a short random timeout, so that they give up at any point while they wait.
    const patience = Math.random() < 0.3 ? { timeoutMs: 1 + Math.floor(Math.random() * 30) } : {};
    const held = await lock.acquire(patience).catch((error: Error) => {
      if (error.name !== 'TimeoutError') throw error;
    });
    if (!held) continue;
    await hold(held);
    await held.release();
  }
}

await Promise.all(
  Array.from({ length: Number(callers) }, async () => {
    // Start over with a new session whenever an outage causes an error.
    for (;;) await call(client).catch(() => delay(20));
  }),
);
