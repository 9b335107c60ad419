import { escapeControls } from '../escape-controls.js';
import type { ClusterFacts } from './facts.js';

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
  if (reports.some(({ diagnostics }) => diagnostics?.loopStalls === undefined))
    lines.push('not checked on servers of release 0.11 or earlier: waits for locks, refused credentials');
  return [...watchLagsOf(facts, span), ...lines.map(escapeControls)];
}

/** The observations about servers that have been sending watch events late for a while. */
export function watchLagsOf({ reports }: ClusterFacts, span: (ms: number) => string): string[] {
  return reports
    .toSorted((a, b) => a.serverId - b.serverId)
    .flatMap(({ serverId, diagnostics }) => {
      if (diagnostics?.watchLag === undefined) return [];
      const { ageMs, lastedMs, owner, ownerWatches } = diagnostics.watchLag;
      const lag = `server ${serverId} has sent watch events late for ${span(lastedMs)}, now by ${span(ageMs)}`;
      return escapeControls(owner === '' ? lag : `${lag}; ${owner} has the most watches there (${ownerWatches})`);
    });
}
