/** Reads of a barrier's znodes, and waits for their next change. */
import type { Stat } from '../../base/api/results.ts';
import type { WatchEvent, WatchOptions } from '../../base/api/watch.ts';
import { isZklError } from '../../base/api/zkl-error.ts';
import { IGNORED_BY_HANDOVERS } from '../../base/call-markers/ignored-by-handovers.ts';
import { joinSignals } from '../../base/signals/join-signals.ts';
import type { Session } from '../../client/api/session.ts';
import { RECIPE_CALL_OPTIONS } from '../internal/ownership/own-znode.ts';
import { pause } from '../internal/retry.ts';
import { untilEvent } from '../internal/until-aborted.ts';
import { listContenders, type Entry } from '../lock-queue/queue-front.ts';
import { MEMBERS, OPEN } from './znode-layout.ts';

const POLL_MS = 1_000;

/** A call of `enter` or `leave`. */
export interface BarrierCall {
  readonly session: Session;
  readonly path: string;
  readonly signal: AbortSignal;
}

/** The barrier at one zxid. */
export interface State {
  readonly zxid: bigint;
  readonly open: Stat | undefined;
  readonly members: Stat | undefined;
}

export async function readState({ session, path, signal }: BarrierCall): Promise<State> {
  const reads = [{ exists: path + OPEN }, { exists: path + MEMBERS }];
  const { answers, zxid } = await session.multiRead(reads, { ...RECIPE_CALL_OPTIONS, signal });
  const [open, members] = answers.map((answer) => {
    if (answer.kind === 'failed') throw answer.error;
    return answer.stat;
  });
  return { zxid, open, members };
}

export function listEntries({ session, path, signal }: BarrierCall): Promise<Entry[]> {
  return listContenders(session, path + MEMBERS, { ...RECIPE_CALL_OPTIONS, signal });
}

/** What to watch, and which event to wait for. Default: any. */
export type Awaited = readonly [path: string, options: WatchOptions, isAwaited?: (event: WatchEvent) => boolean];

/**
 * Waits for one of the awaited changes after the zxid `from`, or until one may have been missed.
 * Resolves with false after the timeout. If the server refuses a watch, it only pauses, so that the
 * caller polls.
 */
export async function untilChange(
  { session, signal }: BarrierCall,
  from: bigint,
  all: readonly Awaited[],
  timeoutMs?: number,
): Promise<boolean> {
  const limit = joinSignals([signal], timeoutMs);
  const common = { ...IGNORED_BY_HANDOVERS, from, signal: limit.signal, reportGaps: true };
  const watches = all.map(([path, options]) => session.watch(path, { ...common, ...options }));
  const waits = all.map(([, , isAwaited = () => true], at) =>
    untilEvent(watches[at]!, (event) => event.type === 'reset' || isAwaited(event), signal),
  );
  try {
    return await Promise.race(waits).then(() => true);
  } catch (error) {
    if (isZklError(error, 'TOO_MANY_WATCHES')) await pause(limit.signal, POLL_MS);
    else if (!limit.signal.aborted) throw error;
    signal.throwIfAborted();
    return !limit.signal.aborted;
  } finally {
    limit.release();
    for (const watch of watches) watch.close();
  }
}
