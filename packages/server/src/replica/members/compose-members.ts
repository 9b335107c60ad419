import { ServerError } from '../../base/errors/server-error.ts';
import type { ClusterView } from '../cluster-view.ts';
import type { ClusterIdentity } from '../identity/cluster-identity.ts';
import type { ReplicaCore } from '../replica-core.ts';
import { DataIncarnations, type DataIncarnationsDependencies } from './data-incarnations.ts';
import { loneBootstrapError } from './single-member-bootstrap-guard.ts';
import { MemberReports } from './voter-fitness-reports.ts';
import { MemberRequests } from './member-requests.ts';
import { MembersController, type MembersControllerDependencies } from './members-controller.ts';
import { OwnMembership, type AnnouncementMemory } from './own-membership.ts';
import { VoterReadiness } from './readiness-and-vote-handover.ts';

/** The components that change the member list, and that react to it. */
export interface MemberComponents {
  readonly controller: MembersController;
  readonly requests: MemberRequests;
  readonly own: OwnMembership;
  readonly incarnations: DataIncarnations;
  readonly vote: VoterReadiness;
  readonly reports: MemberReports;
}

/** Connects the membership components to the consensus node and the transport. */
export function composeMembers(
  core: ReplicaCore,
  dependencies: Pick<
    MembersControllerDependencies,
    'foreign' | 'levels' | 'protections' | 'agreeing' | 'restartsAsExisting'
  > & {
    readonly identity: ClusterIdentity;
    readonly view: ClusterView;
    readonly memory: AnnouncementMemory;
    readonly dataBytesMax: () => number;
    readonly resync: DataIncarnationsDependencies['resync'];
    readonly onFatal: (error: ServerError) => void;
  },
): MemberComponents {
  const { options, membership, node, transport } = core;
  const incarnations: DataIncarnations = new DataIncarnations({
    ...core,
    ...dependencies,
    relog: () => controller.relog(),
  });
  const reports = new MemberReports(core, dependencies.dataBytesMax);
  const controller = new MembersController({ ...core, ...dependencies, incarnations, reports });
  const vote = new VoterReadiness(core, reports, () => controller.promotionObstacle(membership.selfId));
  const requests = new MemberRequests(core, controller);
  const own = new OwnMembership({ ...core, ...dependencies, requests });
  transport.on('memberRequest', (from, request, reply) => void requests.onRequest(from, request).then(reply));
  transport.on('stopping', (from) => reports.onStopping(from));
  transport.on('fitnessReport', (from, report) => {
    reports.onReport(from, report);
    // A cluster whose log has no member list has no observers to promote.
    if (membership.zxid === undefined) return;
    const value = controller.promotionObstacle(from);
    if (value !== undefined) transport.sendControl(from, { case: 'promotionObstacle', value });
  });
  transport.on('promotionObstacle', (from, obstacle) => vote.onObstacle(from, obstacle));
  // A server that started with an empty directory learns only from its leader that others joined.
  membership.onChange(() => {
    const error = dependencies.restartsAsExisting ? undefined : loneBootstrapError(options, membership.ids);
    if (error !== undefined) dependencies.onFatal(error);
  });
  node.onStatus((status) => {
    membership.update(status.members, status.appliedMembers);
    own.onStatus(status);
    incarnations.onStatus();
  });
  return { controller, requests, own, incarnations, vote, reports };
}

/**
 * Adopts the member list of the recovered log. Options that list only this server need no peer
 * secret, so without this check anybody could connect as one of the members that joined later.
 *
 * @throws ServerError CONFIGURATION if the options are not sufficient for the logged members.
 */
export function recallMembers({ options, membership, node }: ReplicaCore): void {
  const { members, appliedMembers } = node.status;
  const ids = members?.list.members.map(({ id }) => id) ?? [];
  const joined = ids.filter((id) => !options.members.has(id));
  if (joined.length > 0 && !options.acceptsNewMembers) {
    throw new ServerError(
      'CONFIGURATION',
      `${joined.length === 1 ? 'server' : 'servers'} ${joined.join(', ')} joined this cluster, so this server needs the cluster's peer secret, a fixed port, and tls.caFile if TLS is required. It cannot use tls.mode auto`,
    );
  }
  const error = loneBootstrapError(options, ids);
  if (error !== undefined) throw error;
  membership.update(members, appliedMembers);
}
