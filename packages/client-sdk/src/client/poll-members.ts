import { backgroundTimeout } from '../base/runtime/keep-process-alive.ts';
import { onAbort } from '../base/signals/on-abort.ts';
import type { Caller } from '../engine/caller.ts';
import type { ClusterAccess } from '../engine/cluster-access.ts';
import type { Endpoint } from '../engine/cluster/endpoint.ts';
import { historyText } from '../engine/cluster/reported-identity.ts';

/** How long a client hears from no server before it asks for the members, in milliseconds. */
const QUIET_MS = 8_000;
/** That time doubles after each poll that fails, up to this limit. */
const QUIET_MS_MAX = 64_000;

/**
 * Keeps an idle client's member list up to date, until the client is closed. Servers announce new
 * members on their streams, but an idle client does not notice that its server has frozen, and does
 * not replace a lost stream. By its next call, all the servers that it knows could be gone.
 */
export function pollMembersWhileIdle(caller: Caller): void {
  const { options, router } = caller.clusterAccess;
  if (!options.discover) return;
  const { graceOver } = options.drain;
  let quietMs = QUIET_MS;
  let timer = backgroundTimeout(() => void check(), quietMs);
  onAbort(graceOver, () => clearTimeout(timer));

  async function check(): Promise<void> {
    const leftMs = Math.max(...router.endpoints.map(answeredAtMs)) + quietMs - performance.now();
    // A stream that is in use checks its own server, and a client that was never used stays silent.
    if (leftMs <= 0 && router.epoch > 0 && !caller.isInUse) {
      const cluster = await pollMembers(caller.clusterAccess);
      quietMs = cluster === 'available' ? QUIET_MS : Math.min(2 * quietMs, QUIET_MS_MAX);
    }
    if (!graceOver.aborted) timer = backgroundTimeout(() => void check(), leftMs > 0 ? Math.ceil(leftMs) : quietMs);
  }
}

/** Pongs do not count: they say nothing about the members, and would postpone every poll. */
function answeredAtMs({ first }: Endpoint): number {
  return Math.max(first.answeredAtMs, first.other?.answeredAtMs ?? 0);
}

/** `refused`: the cluster does not accept the client's credentials. */
type Availability = 'available' | 'unavailable' | 'refused';

/** Asks one server after the other, until one has a leader. Does not keep the process alive. */
export async function pollMembers({ options, router, clusterUuids }: ClusterAccess): Promise<Availability> {
  const endpoints = [...router.endpoints].sort((a, b) => answeredAtMs(b) - answeredAtMs(a));
  for (const endpoint of endpoints) {
    // An earlier response may have removed the endpoint, and a request would reopen its connection.
    if (!router.endpoints.includes(endpoint) || endpoint.isAvoided) continue;
    const result = await clusterUuids.ask(endpoint);
    if (options.drain.graceOver.aborted) break;
    if (result.kind === 'refused' && result.detail !== undefined) {
      const { code } = result.detail;
      options.tokens?.onRefused(code);
      // The other servers would refuse too.
      if (code === 'NO_AUTH' || code === 'CREDENTIALS_REFUSED') return 'refused';
    }
    if (result.kind !== 'answer') continue;
    const list = result.message;
    // Another cluster UUID is left for the next call to find, so that a write fails because of it.
    if (historyText(list.history) !== historyText(clusterUuids.id) || !clusterUuids.admits(endpoint, list)) continue;
    if (options.discover) router.learnMembers(list);
    if (list.leaderId !== 0) return 'available';
  }
  return 'unavailable';
}
