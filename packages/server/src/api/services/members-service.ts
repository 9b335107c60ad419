import { create, type MessageInitShape } from '@bufbuild/protobuf';
import type { HandlerContext, ServiceImpl } from '@connectrpc/connect';
import { MEMBERS_MAX, SERVER_ID_MAX, type ServerId } from '@zkl/consensus';
import {
  ListMembersResponseSchema,
  MemberRole,
  type ClusterService,
  type ListMembersResponse,
  type MemberSchema,
} from '@zkl/protocol';
import { badArguments, rejected } from '../../base/errors/request-failure.ts';
import { deadlineOf } from '../../coordination/request/deadline.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import type { MemberRequest } from '../../peer/messages/member-request.ts';
import type { Replica } from '../../replica/replica.ts';
import { toConnectError } from '../rpc/connect-error.ts';
import { permitOf } from '../rpc/call-context-values.ts';
import { historyToProto } from './cluster-service.ts';
import type { UnaryRequests } from './unary-requests.ts';

/** Dependencies of the calls that list and change the members. */
export interface MembersServiceDependencies {
  readonly options: ServerOptions;
  readonly unary: UnaryRequests;
  readonly replica: Replica;
  /** The port on which this server listens, which the options lack if they say 0. */
  readonly ownPort: () => number;
}

type MembersCalls = Pick<ServiceImpl<typeof ClusterService>, 'listMembers' | 'removeMembers' | 'transferLeadership'>;

const BAD_IDS = badArguments(`Give 1 to ${MEMBERS_MAX} server ids, each from 1 to ${SERVER_ID_MAX}.`);
const LIST_UNKNOWN = rejected('NOT_SYNCED', {
  message: 'This server does not have the current member list yet. Try another server.',
});

/**
 * Implements the methods of ClusterService that concern the members. A server that was removed
 * still serves them, so that its clients can find the others and can repeat a removal.
 */
export function membersService(dependencies: MembersServiceDependencies): MembersCalls {
  const { options, unary, replica } = dependencies;
  const header = () => unary.header(unary.state.appliedZxid);
  const send = async (context: HandlerContext, request: MemberRequest, ids: readonly ServerId[]): Promise<ServerId> => {
    if (replica.view.barred !== undefined) throw toConnectError(replica.view.barred, unary.leaderId);
    const isValid = ids.length <= MEMBERS_MAX && ids.every((id) => id >= 1 && id <= SERVER_ID_MAX);
    if (!isValid || (request.kind === 'remove' && ids.length === 0)) throw toConnectError(BAD_IDS, unary.leaderId);
    const deadlineMs = deadlineOf(context.timeoutMs(), options.timing.requestTimeoutMs);
    const result = await replica.members.requests.send(request, deadlineMs, () => context.signal.aborted);
    permitOf(context)?.auditMembers(context.method.name, ids, typeof result === 'number' ? undefined : result.code);
    if (typeof result !== 'number') throw toConnectError(result, unary.leaderId);
    return result;
  };
  return {
    listMembers: () => listMembers(dependencies),
    removeMembers: async ({ serverIds: ids }, context) => {
      await send(context, { kind: 'remove', ids }, ids);
      return { header: header() };
    },
    transferLeadership: async ({ serverId }, context) => {
      const leaderId = await send(context, { kind: 'lead', id: serverId || undefined }, serverId ? [serverId] : []);
      return { header: header(), leaderId };
    },
  };
}

export function listMembers({ options, replica, ownPort }: MembersServiceDependencies): ListMembersResponse {
  const { membership, node, transport, view, identity } = replica;
  const { selfId, committedList: list } = membership;
  const { status } = node;
  if (view.barred !== undefined) throw toConnectError(view.barred, view.leaderId);
  // Clients replace their endpoints with this list, so it must not be outdated.
  if (list.members.length === 0 || (identity.isListBehind && !status.caughtUp))
    throw toConnectError(LIST_UNKNOWN, view.leaderId);
  const counting = replica.members.reports.healthyIds;
  const isLeading = counting.length > 0;
  const members = list.members.map(({ id, address, wantsVote }): MessageInitShape<typeof MemberSchema> => {
    const isSelf = id === selfId;
    const mayBootstrap = isSelf ? identity.mayBootstrap : transport.infoOf(id)?.mayBootstrap === true;
    const lagBytes = BigInt(status.peers.find((peer) => peer.id === id)?.lagBytes ?? 0);
    const silentMs = BigInt(isSelf ? 0 : (node.silentMs(id) ?? 0));
    return {
      serverId: id,
      address: address.replace(/:0$/, () => `:${ownPort()}`),
      role: list.voters.flat().includes(id) ? MemberRole.VOTER : MemberRole.OBSERVER,
      wantsVote,
      connected: isSelf || transport.isConnected(id),
      mayBootstrap: mayBootstrap && membership.committed !== undefined,
      ...(isLeading && { health: { counts: counting.includes(id), lagBytes, silentMs } }),
    };
  });
  return create(ListMembersResponseSchema, {
    clusterId: options.clusterId,
    members,
    leaderId: status.leader ?? 0,
    epoch: status.epoch,
    serverId: selfId,
    membersZxid: view.membersZxid,
    changing: !membership.isSettled,
    ...(isLeading && { failuresTolerated: membership.failuresTolerated((id) => counting.includes(id)) }),
    ...historyToProto(view.history()),
  });
}
