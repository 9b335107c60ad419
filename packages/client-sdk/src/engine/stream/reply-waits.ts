import type { Zxid } from '@zkl/wire';
import { isZklError } from '../../base/api/zkl-error.ts';
import { backgroundTimeout } from '../../base/runtime/keep-process-alive.ts';

/** The pause after a probe has failed. */
const PROBE_RETRY_MS = 1_000;

/** What {@link ReplyWaits} needs from its pipeline. */
export interface Prober {
  /** Makes a local read, whose reply follows those of all earlier calls. */
  probe(atLeast: Zxid | undefined, timeoutMs: number): Promise<void>;
}

/** Waits for conditions that the replies of one pipeline fulfil in order. */
export class ReplyWaits {
  readonly #pipeline: Prober;
  readonly #checks = new Set<() => boolean>();

  constructor(pipeline: Prober) {
    this.#pipeline = pipeline;
  }

  /** Later waits need later replies, so a reply checks only the oldest ones. */
  onReply(): void {
    if (this.#checks.size > 0) for (const check of this.#checks) if (!check()) break;
  }

  /**
   * Any reply can end the wait, so that it need not last for a whole burst of calls. The probe
   * makes sure that there is a reply.
   *
   * @param isPending - Whether the wait continues after a probe has failed. Default: it does if the
   *   client is overloaded.
   */
  until(
    isReached: () => boolean,
    atLeast: Zxid | undefined,
    limitMs: number,
    isPending?: () => boolean,
  ): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        this.#checks.delete(check);
        resolve();
      };
      const check = (): boolean => {
        if (!isReached()) return false;
        end();
        return true;
      };
      this.#checks.add(check);
      const onFailure = (error: unknown): void => {
        if (!this.#checks.has(check)) return;
        if (isPending?.() === true) backgroundTimeout(probe, PROBE_RETRY_MS);
        else if (isPending !== undefined || !isZklError(error, 'CLIENT_OVERLOADED')) end();
      };
      const probe = (): void => {
        // The probe outlasts the limit, so that its timeout is not mistaken for progress.
        if (this.#checks.has(check)) this.#pipeline.probe(atLeast, 2 * limitMs).then(end, onFailure);
      };
      probe();
    });
  }
}
