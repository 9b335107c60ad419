import type { Replica } from './replica/replica.js';
import type { ServerContext } from './server-context.js';

/** The server's `initialClusterState`, if an operator has set it to bootstrap a cluster. */
function bootstrapSettingOf({ options, dependencies }: ServerContext): string | undefined {
  const isSet = options.initialClusterState === 'unanimous' || options.initialClusterState === 'always';
  return isSet && dependencies.isForDevelopment !== true ? options.initialClusterState : undefined;
}

/** A lock's znodes exist only briefly, but its fencing tokens must not go back either. */
function hasData({ state, history }: Replica): boolean {
  return state.znodeCount > 1 || history.end > history.first;
}

/** The `initialClusterState` that should have been changed now that the cluster has data. */
export function unsafeClusterState(context: ServerContext, replica: Replica): string | undefined {
  return hasData(replica) ? bootstrapSettingOf(context) : undefined;
}

/** Logs one warning, as soon as a server that is set to bootstrap a cluster has data. */
export function warnOfBootstrap(context: ServerContext, replica: Replica): void {
  const initialClusterState = bootstrapSettingOf(context);
  if (initialClusterState === undefined) return;
  let isLogged = false;
  const check = (): void => {
    if (isLogged || !hasData(replica)) return;
    isLogged = true;
    context.logger.warn(
      { event: 'bootstrap_enabled', initialClusterState },
      `the cluster has data, but initialClusterState is still "${initialClusterState}": after a loss of all data directories it would start empty, and fencing tokens would go back. Set it to "existing" on every server`,
    );
  };
  replica.digested.observe({ onApplied: check, afterRestore: check });
}
