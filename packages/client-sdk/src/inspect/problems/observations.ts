import { escapeControls } from '../escape-controls.js';
import type { ClusterFacts } from './facts.js';

/**
 * What may explain an incident, but is no problem by itself: a standby looks like the waiter of a
 * stuck lock, and a stranger like an application with an outdated token.
 *
 * @param span - Formats a duration in milliseconds.
 */
export function observationsOf({ reports, data }: ClusterFacts, span: (ms: number) => string): string[] {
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
  return lines.map(escapeControls);
}
