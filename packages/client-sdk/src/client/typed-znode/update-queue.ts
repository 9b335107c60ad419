/**
 * Makes the updates of one znode by one client take turns. Of concurrent attempts only one can
 * succeed, so n updates would otherwise make n² / 2 attempts.
 *
 * Compare-and-set keeps updates correct without turns, so nobody has to wait for an attempt that is
 * stalled: by an outage, or by a function that hangs or awaits another update. While no attempt
 * ends, further ones start at intervals, twice as many each time.
 */
import type { CallOptions } from '../../base/api/call-options.ts';
import { joinSignals } from '../../base/signals/join-signals.ts';
import { onAbort } from '../../base/signals/on-abort.ts';

const STALLED_MS = 250;

type EndTurn = () => void;
type TakeTurn = (limit: CallOptions) => EndTurn | Promise<EndTurn | undefined>;

const queuesBy = new WeakMap<object, Map<string, TakeTurn>>();

/**
 * Returns the function that ends the turn, or a promise of it if the caller must wait. That
 * resolves with undefined if the signal or the timeout ends the wait.
 */
export function takeTurn(calls: object, path: string, limit: CallOptions): ReturnType<TakeTurn> {
  const queues = queuesBy.get(calls) ?? new Map<string, TakeTurn>();
  const take = queues.get(path) ?? createQueue(() => queues.delete(path));
  queuesBy.set(calls, queues.set(path, take));
  return take(limit);
}

function createQueue(onIdle: () => void): TakeTurn {
  const waiting = new Set<() => void>();
  /** The attempts that were started last, and are not known to be stalled. */
  const running = new Set<EndTurn>();
  let batch = 1;
  let timer: ReturnType<typeof setTimeout> | undefined;

  function begin(): EndTurn {
    const end = (): void => {
      batch = 1;
      if (running.delete(end) && running.size === 0) startNext();
    };
    running.add(end);
    return end;
  }

  function startNext(): void {
    clearTimeout(timer);
    running.clear();
    for (const start of waiting) {
      waiting.delete(start);
      start();
      if (running.size === batch) break;
    }
    batch *= 2;
    timer = waiting.size > 0 ? setTimeout(startNext, STALLED_MS) : undefined;
    if (running.size === 0) onIdle();
  }

  return ({ signal, timeoutMs }) => {
    if (running.size === 0) return begin();
    timer ??= setTimeout(startNext, STALLED_MS);
    const limit = joinSignals([signal], timeoutMs);
    return new Promise<EndTurn | undefined>((resolve) => {
      const start = (): void => resolve(begin());
      waiting.add(start);
      onAbort(limit.signal, () => resolve(void waiting.delete(start)));
    }).finally(() => limit.release());
  };
}
