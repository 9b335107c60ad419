import { create } from '@bufbuild/protobuf';
import {
  MemberReportSchema,
  MemberRole,
  OverviewResponseSchema,
  type Diagnostics,
  type OverviewResponse,
} from '@zkl/protocol';
import type { Coordination } from '../../coordination/coordination.ts';
import { toConnectError } from '../rpc/connect-error.ts';
import { ROLES, statusToProto, type ClusterServiceDependencies } from './cluster-service.ts';
import { levelToProto } from './feature-level-service.ts';
import { listMembers, type MembersServiceDependencies } from './members-service.ts';

/** Dependencies of `InspectService.Overview`. */
export interface OverviewDependencies extends ClusterServiceDependencies, MembersServiceDependencies {
  readonly coordination: Coordination;
  readonly diagnostics: () => Promise<Diagnostics>;
}

/** Implements Overview, and makes this server respond to the other members' queries for it. */
export function overviewCall(dependencies: OverviewDependencies): () => Promise<OverviewResponse> {
  const { coordination, status, replica } = dependencies;
  const { inspection } = coordination;
  inspection.report = async () => {
    const diagnostics = await dependencies.diagnostics();
    const { dataBytes, dataBytesMax } = coordination.counts;
    const isLeader = replica.view.ready && replica.view.role === 'leading';
    return create(MemberReportSchema, {
      status: statusToProto(status()),
      roleChanges: inspection.activity.roleChanges.map((change) => ({ ...change, role: ROLES[change.role] })),
      diagnostics,
      dataBytes: BigInt(dataBytes),
      dataBytesMax: Number.isFinite(dataBytesMax) ? BigInt(Math.floor(dataBytesMax)) : 0n,
      ...(isLeader && { memberList: listMembers(dependencies), level: levelToProto(dependencies) }),
    });
  };
  // Concurrent calls share one query of the other servers. A finished one is never reused, because
  // a check must see a fault that began after the previous check.
  let running: Promise<OverviewResponse> | undefined;
  return () => (running ??= collect(dependencies).finally(() => (running = undefined)));
}

async function collect(dependencies: OverviewDependencies): Promise<OverviewResponse> {
  const { coordination, unary } = dependencies;
  const { barred } = dependencies.replica.view;
  if (barred !== undefined) throw toConnectError(barred, unary.leaderId);
  const { inspection } = coordination;
  const reports = (await inspection.queryAll({ report: true })).flatMap(({ report }) => report ?? []);
  // A deposed leader may not know it yet.
  const [leader] = reports
    .filter(({ memberList }) => memberList)
    .sort((a, b) => b.memberList!.epoch - a.memberList!.epoch);
  return create(OverviewResponseSchema, {
    header: unary.header(unary.state.appliedZxid),
    memberList: leader?.memberList ?? listMembers(dependencies),
    level: leader?.level ?? levelToProto(dependencies),
    reports: reports.map(({ memberList: _list, level: _level, ...report }) => report),
    removedIds: inspection.activity.removedIds,
    memberChanges: inspection.activity.memberChanges.map(({ votes, ...change }) => ({
      ...change,
      role: votes === undefined ? MemberRole.UNSPECIFIED : votes ? MemberRole.VOTER : MemberRole.OBSERVER,
    })),
    seconds: inspection.activity.seconds,
    nowMs: Date.now(),
    changesSinceMs: inspection.activity.changesSinceMs,
  });
}
