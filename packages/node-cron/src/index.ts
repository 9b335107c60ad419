/**
 * A run coordinator for node-cron that is backed by a zkl cluster. node-cron consults the
 * coordinator each time a task with `distributed: true` fires.
 *
 * Guarantees: each firing runs on at most one machine, even if servers fail, connections break, or
 * the machines' clocks differ by up to an hour.
 *
 * Not guaranteed: that each firing completes. If the chosen machine dies, that firing is lost, and
 * the next one runs elsewhere. For work that must be done, use `schedule` from @zkl/client-sdk.
 * Runs of different firings can overlap, because node-cron's `noOverlap` applies to one process
 * only. To prevent that, take a lock in the job. That also makes `client.close()` wait for it.
 */
import type { Client } from '@zkl/client-sdk';
import { claim } from '@zkl/client-sdk/recipes/claim';
import type { RunCoordinator } from 'node-cron';
import {
  acquireOrUndo,
  checkAdapter,
  checkSetupArguments,
  drainOf,
  ON_INTERNALS,
  type OnInternalsOption,
} from '@zkl/client-sdk/internal';
import manifest from '../package.json' with { type: 'json' };

/** Options of {@link zklCoordinator}. */
export interface CoordinatorOptions {
  /** The parent znode of the claims. Default: `/cron`. */
  readonly path?: string | undefined;
  /**
   * How long the start of a job may be delayed while the cluster does not respond, in milliseconds.
   * After that no machine runs it. Default: the client's `timeoutMs` (10 seconds).
   */
  readonly timeoutMs?: number | undefined;
}

/** How long a claim is kept, which is the tolerated clock skew between machines. */
const KEEP_MS = 3_600_000;
const UNLESS_CLOSING: OnInternalsOption = { [ON_INTERNALS]: ({ drain }) => drain.closing.throwIfAborted() };

/**
 * Creates a run coordinator for node-cron 4.4.1 or later.
 *
 * @param client - A zkl client.
 *
 * @example
 * ```ts
 * import cron from 'node-cron';
 * import { createClient } from '@zkl/client-sdk';
 * import { zklCoordinator } from '@zkl/node-cron';
 *
 * cron.setRunCoordinator(zklCoordinator(createClient('zkl://127.0.0.1:7001')));
 * async function run() {
 *   const response = await fetch('https://example.org/backup', { method: 'POST' });
 *   if (!response.ok) throw new Error(`HTTP ${response.status}`);
 * }
 * cron.schedule('0 3 * * *', run, { name: 'backup', distributed: true });
 * ```
 */
export function zklCoordinator(client: Pick<Client, 'create'>, options: CoordinatorOptions = {}): RunCoordinator {
  checkSetupArguments('zklCoordinator(client, options)', options, arguments[2]);
  const { path = '/cron', timeoutMs } = options;
  checkAdapter(manifest, client);
  return {
    // The key is the task's name, a colon, and the scheduled time. There is deliberately no
    // `onComplete`: if it released the key, a machine with a slow clock would run the job again.
    async shouldRun(key, ttlMs) {
      const firing = `${path}/${nameOf(key)}`;
      const terms = { keepMs: Math.max(ttlMs, KEEP_MS), timeoutMs };
      const calls: Pick<Client, 'create'> & Partial<Client> = client;
      // A process that is shutting down leaves the firing to the others. Without `delete`, a claim
      // cannot be given back, so one that was sent in time stands.
      if (calls.delete === undefined)
        return claim(
          { create: (at, data, given) => calls.create(at, data, { ...given, ...UNLESS_CLOSING }) },
          firing,
          terms,
        );
      const drain = drainOf(client);
      return acquireOrUndo(
        drain,
        drain.closing,
        () => claim(client, firing, terms),
        (isWon) => isWon && calls.delete?.(firing),
      );
    },
  };
}

/** Escapes a key, which may contain slashes, for use as a znode name. */
function nameOf(key: string): string {
  return encodeURIComponent(key).replaceAll('%3A', ':');
}
