/**
 * The only initial member is a quorum of its own options. If it loses its data directory, it starts
 * an empty cluster, whatever members have joined since. So it may have other members only while it
 * runs with `initialClusterState: existing`.
 *
 * The rule needs no knowledge of peers: a server that it applies to is the leader, which admits
 * every new member.
 */

import type { ServerId } from '@zkl/consensus';
import { ServerError } from '../../base/errors/server-error.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';

type Options = Pick<ServerOptions, 'serverId' | 'members' | 'initialClusterState'>;

const REMEDY =
  'with --initial-cluster-state existing (the option initialClusterState, or ZKL_INITIAL_CLUSTER_STATE=existing), and keep that setting';

/** Why this server must not admit another member, or undefined if it may. */
export function refusalOfGrowth(options: Options): string | undefined {
  if (!bootstrapsAlone(options)) return undefined;
  return `Server ${options.serverId} would start a second cluster if it lost its data directory, so it admits no other member. First restart server ${options.serverId} ${REMEDY}.`;
}

/** The error that ends this server if its log lists these members, or undefined if it may run. */
export function loneBootstrapError(options: Options, ids: readonly ServerId[]): ServerError | undefined {
  const others = ids.filter((id) => id !== options.serverId);
  if (!bootstrapsAlone(options) || others.length === 0) return undefined;
  return new ServerError(
    'CONFIGURATION',
    `${others.length === 1 ? 'server' : 'servers'} ${others.join(', ')} joined this cluster, but server ${options.serverId} would start a second cluster if it lost its data directory: start it ${REMEDY}`,
  );
}

function bootstrapsAlone({ members, initialClusterState }: Options): boolean {
  return members.size === 1 && initialClusterState !== 'existing';
}
