/** The settings of redlock, with the same names and defaults. */
export interface Settings {
  /** The fraction of the duration that is reserved for clock drift. Default: 0.01. */
  readonly driftFactor: number;
  /**
   * `acquire` waits up to `retryCount * (retryDelay + retryJitter)` milliseconds for a resource
   * that another client holds. -1 waits indefinitely. Default: 10.
   */
  readonly retryCount: number;
  /** In milliseconds. Default: 200. */
  readonly retryDelay: number;
  /** In milliseconds. Default: 100. */
  readonly retryJitter: number;
  /**
   * `using` extends its lock at the latest when this many milliseconds remain. If half the duration
   * is more than that, it extends at half the duration. Default: 500.
   */
  readonly automaticExtensionThreshold: number;
}

export const DEFAULTS: Settings = {
  driftFactor: 0.01,
  retryCount: 10,
  retryDelay: 200,
  retryJitter: 100,
  automaticExtensionThreshold: 500,
};

/** Overrides `base` with those of the given settings that are numbers. */
export function withSettings(base: Settings, given: Partial<Settings> | undefined): Settings {
  const numbers = Object.entries(given ?? {}).filter(([, value]) => typeof value === 'number');
  return { ...base, ...Object.fromEntries(numbers) };
}

/** How long a call waits for a resource, in milliseconds. */
export function waitMsOf({ retryCount, retryDelay, retryJitter }: Settings): number {
  return retryCount === -1 ? Number.POSITIVE_INFINITY : retryCount * (retryDelay + retryJitter);
}

/**
 * The safety margin that is subtracted from a lock's duration. As in redlock, it includes 2 ms for
 * rounding.
 */
export function driftOf(duration: number, { driftFactor }: Settings): number {
  return Math.round(driftFactor * duration) + 2;
}
