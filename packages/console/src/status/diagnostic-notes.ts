import { escapeControls } from '@zkl/client-sdk/inspect';
import { THRESHOLDS } from '@zkl/client-sdk/internal/facts';
import type { ClusterFacts } from './cluster-facts.ts';

/** The servers of a new cluster start within about this time of each other. */
const START_SPREAD_MS = 30_000;

/**
 * What may explain an incident, but is no problem by itself: a standby looks like the waiter of a
 * stuck lock, and a stranger like an application with an outdated token.
 *
 * @param span - Formats a duration in milliseconds.
 */
export function observationsOf(facts: ClusterFacts, span: (ms: number) => string): string[] {
  const { reports, data } = facts;
  const lines: string[] = [];
  if (typeof data !== 'string' && data.longestWait !== undefined) {
    const { path, waitedMs, waiterCount } = data.longestWait;
    const waiters = `${waiterCount} ${waiterCount === 1 ? 'waiter' : 'waiters'}`;
    lines.push(`the longest wait for a lock is ${span(waitedMs)}, at ${path}, which has ${waiters}`);
  }
  const sorted = reports.toSorted((a, b) => a.serverId - b.serverId);
  for (const { serverId, diagnostics } of sorted) {
    if (diagnostics?.refusedCredentials === undefined) continue;
    const { count, lastAddress, lastAgoMs } = diagnostics.refusedCredentials;
    const last = `${span(lastAgoMs)} ago${lastAddress && ` from ${lastAddress}`}`;
    const times = count === 1 ? 'once' : `${count} times`;
    lines.push(`server ${serverId} has refused credentials ${times} in 10 minutes, last ${last}`);
  }
  return [...serverNotesOf(facts, span), ...lines.map(escapeControls)];
}

/** The observations that `zkl status` prints even without `--check`. */
export function serverNotesOf(facts: ClusterFacts, span: (ms: number) => string): string[] {
  return [...recentStartsOf(facts, span), ...watchLagsOf(facts, span)];
}

/** A crash leaves no other trace in a status. The first start of a cluster is not worth a note. */
function recentStartsOf({ members, reports }: ClusterFacts, span: (ms: number) => string): string[] {
  const statuses = members.flatMap(({ status }) => status ?? []);
  const longestMs = Math.max(...statuses.map(({ uptimeMs }) => uptimeMs));
  const recent = statuses.filter(({ serverId, uptimeMs }) => {
    const { firstEpoch = 0 } = reports.find((report) => report.serverId === serverId) ?? {};
    return uptimeMs < THRESHOLDS.recentStartMs && (firstEpoch > 1 || longestMs - uptimeMs > START_SPREAD_MS);
  });
  if (recent.length === 0) return [];
  const starts = recent.map(({ serverId, uptimeMs }) => `server ${serverId} started ${span(uptimeMs)} ago`);
  return [`${starts.join(', ')}; if that was no planned start or restart, the log before it says why`];
}

function watchLagsOf({ reports }: ClusterFacts, span: (ms: number) => string): string[] {
  return reports
    .toSorted((a, b) => a.serverId - b.serverId)
    .flatMap(({ serverId, diagnostics }) => {
      if (diagnostics?.watchLag === undefined) return [];
      const { ageMs, lastedMs, owner, ownerWatches } = diagnostics.watchLag;
      const lag = `server ${serverId} has sent watch events late for ${span(lastedMs)}, now by ${span(ageMs)}`;
      return escapeControls(owner === '' ? lag : `${lag}; ${owner} has the most watches there (${ownerWatches})`);
    });
}
