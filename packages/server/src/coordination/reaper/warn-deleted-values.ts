import type { NodeStatus } from '@zkl/consensus';
import type { Logger } from '../../base/logging/logger.ts';

const PERIOD_MS = 60_000;
/** The most paths that are logged in one period. Further deletions are only counted. */
const PATHS_MAX = 10;
const REMEDY = 'To keep such values, raise the feature level with "zkl level --now", and write this one again with put';

/**
 * Warns when a container from below feature level 8 is deleted with a value, because it may be a
 * recipe's path. Every server applies the deletion, and only the leader logs it.
 */
export class ReapedValues {
  readonly #logger: Logger;
  /** Until this server has caught up once, it replays deletions from before its start. */
  #hasCaughtUp = false;
  #isLogging = false;
  #timer: NodeJS.Timeout | undefined;
  /** The deletions in the current period. */
  #count = 0;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /**
   * A new leader also logs the deletions that its predecessor left uncommitted. One that has
   * stepped down logs until it follows, since it still applies what it has committed.
   */
  onStatus({ role, serving }: Pick<NodeStatus, 'role' | 'serving'>): void {
    if (role === 'leading') this.#isLogging = this.#hasCaughtUp;
    if (role !== 'following') return;
    this.#isLogging = false;
    this.#hasCaughtUp ||= serving;
  }

  /** Call it once this server leads, and has applied the writes of all earlier leaders. */
  begin(): void {
    this.#isLogging = this.#hasCaughtUp = true;
  }

  add(path: string): void {
    if (!this.#isLogging) return;
    this.#timer ??= setTimeout(() => this.flush(), PERIOD_MS).unref();
    if (++this.#count > PATHS_MAX) return;
    this.#logger.warn(
      { event: 'container_value_deleted', path },
      `deleted the container ${JSON.stringify(path)} and its value, because it has no children left. ${REMEDY}`,
    );
  }

  /** Ends the period, and logs how many deletions were not named in it. */
  flush(): void {
    const suppressed = this.#count - PATHS_MAX;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#count = 0;
    if (suppressed <= 0) return;
    this.#logger.warn(
      { event: 'container_value_deleted', suppressed },
      `containers that were deleted with their values, beyond the ${PATHS_MAX} that are named each minute: ${suppressed}. ${REMEDY}`,
    );
  }
}
