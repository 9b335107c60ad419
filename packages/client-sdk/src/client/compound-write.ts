import { INTERNALS, type Internals } from './internals.ts';

/** Awaits the result of a function of the application, inside an update. */
type AwaitCallback = <R>(result: R | Promise<R>) => Promise<R>;

/** The running updates of one znode by one client, which take turns. */
interface Updates {
  count: number;
  /** How many of their callbacks are waiting for I/O or a timer. */
  blocked: number;
  readonly finishes: Set<() => void>;
}

const updatesBy = new WeakMap<object, Map<string, Updates>>();

/**
 * Runs a write that first reads or encodes, so that a handover waits for it from its call on.
 *
 * @param queue - Identifies the queue in which it waits for its turn, if it does.
 */
export async function compoundWrite<T>(
  calls: object,
  write: (finish: () => void) => Promise<T>,
  queue?: object,
): Promise<T> {
  const activity = (calls as { readonly [INTERNALS]?: Internals })[INTERNALS]?.caller?.clusterAccess.activity;
  const finishes = [activity?.compoundWrites.begin(), activity?.origins?.beginCompound(queue)];
  const finish = (): void => finishes.forEach((each) => each?.());
  try {
    return await write(finish);
  } finally {
    finish();
  }
}

/**
 * A compound write with a callback of the application. That may itself take a lock, whose release
 * would then wait for the callback. If it waits for I/O or a timer, the update therefore stops
 * counting, and so do those that wait for their turn behind it.
 */
export function compoundUpdate<T>(
  calls: object,
  path: string,
  update: (awaitCallback: AwaitCallback) => Promise<T>,
): Promise<T> {
  const byPath = updatesBy.get(calls) ?? new Map<string, Updates>();
  const updates: Updates = byPath.get(path) ?? { count: 0, blocked: 0, finishes: new Set() };
  updatesBy.set(calls, byPath.set(path, updates));
  const write = async (finish: () => void): Promise<T> => {
    updates.count += 1;
    if (updates.blocked > 0) finish();
    else updates.finishes.add(finish);
    try {
      return await update((result) => awaitCallbackOf(updates, result));
    } finally {
      updates.finishes.delete(finish);
      if (--updates.count === 0) byPath.delete(path);
    }
  };
  return compoundWrite(calls, write, updates.count > 0 ? updates : undefined);
}

async function awaitCallbackOf<R>(updates: Updates, result: R | Promise<R>): Promise<R> {
  let isBlocked = false;
  const timer = setTimeout(() => {
    isBlocked = true;
    updates.blocked += 1;
    for (const finish of updates.finishes) finish();
    updates.finishes.clear();
  }, 0);
  try {
    return await result;
  } finally {
    clearTimeout(timer);
    if (isBlocked) updates.blocked -= 1;
  }
}
