/**
 * The events of a simulation. The caller may inspect or change the simulation after each one. If a
 * promise is yielded, it must be awaited before the next event.
 */
export type Events = Generator<Promise<void> | undefined, void, void>;

/**
 * Runs events while `shouldContinue` returns true, and drains all microtasks after each. Resolves
 * to false when the run is over.
 *
 * Node.js runs a `nextTick` callback that a microtask has scheduled only after all microtasks,
 * including those that they add. Only the event queue therefore decides what happens next, which
 * makes the production driver deterministic despite its promises.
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

/** A synchronous `runEvents`, for runs that use no promises. */
export function runEventsAtOnce(events: Events, shouldContinue: () => boolean = () => true): boolean {
  while (shouldContinue()) if (events.next().done === true) return false;
  return true;
}
