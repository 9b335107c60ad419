/**
 * The events of a run. After each one the run may be looked at, and something done to it. A promise
 * that it gives out must be kept before it goes on.
 */
export type Events = Generator<Promise<void> | undefined, void, void>;

/**
 * Lets events happen for as long as `goesOn`, each with all that its promises lead to before the
 * next one. False when the run is over.
 *
 * Between two events nothing but the queue decides: Node.js runs the queue of `nextTick` only when
 * no microtask is left, so a tick that is asked for by a microtask comes after all of them, however
 * many more they make. That is what makes the production driver, with all its promises,
 * deterministic.
 */
export function runEvents(events: Events, shouldContinue: () => boolean = () => true): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const next = (): void => {
      try {
        if (!shouldContinue()) return resolve(true);
        const { done, value } = events.next();
        if (done === true) return resolve(false);
        if (value !== undefined) return void value.then(whenSettled, reject);
      } catch (error) {
        return reject(error instanceof Error ? error : new Error(String(error)));
      }
      whenSettled();
    };
    const whenSettled = (): void => queueMicrotask(() => process.nextTick(next));
    whenSettled();
  });
}

/** The same for a run that makes no promises. */
export function runEventsAtOnce(events: Events, shouldContinue: () => boolean = () => true): boolean {
  while (shouldContinue()) if (events.next().done === true) return false;
  return true;
}
