import type { SessionInfo } from '@zkl/client-sdk/inspect';
import { duration } from '../format.ts';

export function SessionState({ session }: { readonly session: SessionInfo }) {
  const { expiresInMs, ending, silent, isLease } = session;
  if (expiresInMs === undefined) return <span class="session-state quiet">unknown without a leader</span>;
  if (isLease && !ending) return <span class="session-state good">lease, {duration(expiresInMs + 999)} left</span>;
  if (!ending && !silent) return <span class="session-state good">alive</span>;
  return (
    <span class="session-state warn">
      {ending ? 'ends' : 'silent, expires'} in {duration(expiresInMs + 999)}
    </span>
  );
}
