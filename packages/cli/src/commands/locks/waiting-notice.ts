import { setTimeout as delay } from 'node:timers/promises';
import { Inspector } from '@zkl/client-sdk/inspect';
import { callOptions, type Context } from '../../framework/context.ts';
import { escapeName } from '../../output/format-value.ts';
import { describeHolders } from '../../output/session-tables.ts';

/** A free lock is acquired sooner. */
const QUIET_WAIT_MS = 500;

/** Says on a terminal who holds the lock, unless the result is disposed of first. */
export function announceWait(context: Context, path: string): Disposable {
  const ended = new AbortController();
  // It rejects only if the wait ends first.
  if (context.output.hasNotesOnTerminal) announce({ ...context, signal: ended.signal }, path).catch(() => undefined);
  return { [Symbol.dispose]: () => ended.abort() };
}

async function announce(context: Context, path: string): Promise<void> {
  const { connection, output, signal } = context;
  await delay(QUIET_WAIT_MS, undefined, { signal });
  const inspector = new Inspector(await connection.client());
  // A caller may have the right to take the lock, but not to list it.
  const page = await inspector.listLocks(path, { ...callOptions(context), entriesMax: 1 }).catch(() => undefined);
  signal.throwIfAborted();
  const lock = page?.locks.find((each) => each.path === path);
  const holders = lock && describeHolders(lock);
  output.note(output.style.quiet(`waiting for ${escapeName(path)}${holders ? `, held by ${holders}` : ''}`));
}
