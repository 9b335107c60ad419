import type { DescMessage } from '@bufbuild/protobuf';
import { AuthService, ClusterService } from '@zkl/protocol/lean';
import { toClusterMembers, toIdentity, toServerStatus } from '../../engine/codec/cluster-codec.ts';
import { isZklError } from '../../base/api/zkl-error.ts';
import type { CallOptions } from '../../base/api/call-options.ts';
import { requireServerId, requireTimeout } from '../../engine/shared/resolve-options.ts';
import { badArguments, onlyKnown, describeValue, integerOption } from '../../base/options/validate.ts';
import { requireEndpoint } from '../../base/options/endpoint-address.ts';
import type { Endpoint } from '../../engine/cluster/endpoint.ts';
import type { UnaryRequest } from '../../engine/cluster/unary-request.ts';
import { refuseArguments, checkArguments, checkCallOptions, copyOptions } from '../../base/options/call-arguments.ts';
import type { Identity } from '../../base/api/credentials.ts';
import { ignoreIfDown } from '../../transport/errors/ignore-if-down.ts';
import type { ClusterApi } from '../api/client.ts';
import type { StatusOptions } from '../../base/api/call-options.ts';
import { LEVEL_PLANS, toClusterLevel, toClusterLimits } from '../../engine/codec/level-codec.ts';
import type {
  ClusterLevel,
  ClusterLimits,
  ClusterMembers,
  LevelPlan,
  ServerStatus,
  ServerStatusReport,
} from '../../base/api/cluster-results.ts';
import type { ClusterAccess } from '../../engine/cluster-access.ts';

/**
 * The default deadline of `statusAll`, in milliseconds. It is short, so that a hanging server does
 * not delay the other results for long.
 */
const STATUS_ALL_TIMEOUT_MS = 2_000;

const { listMembers, removeMembers, transferLeadership, getLevel, planLevel, getLimits, setLimits } =
  ClusterService.method;
const STATUS = { method: ClusterService.method.status, result: toServerStatus };
const MEMBERS = { method: listMembers, result: toClusterMembers };
const LEADER = { kind: 'leader' } as const;

/** {@link ClusterApi} */
export class Cluster implements ClusterApi {
  readonly #clusterAccess: ClusterAccess;

  constructor(clusterAccess: ClusterAccess) {
    this.#clusterAccess = clusterAccess;
  }

  status(options: StatusOptions = {}, extra?: unknown): Promise<ServerStatus> {
    return refuseArguments('status(options)', options, extra) ?? this.#askServer('cluster.status', STATUS, options);
  }

  async statusAll(options: CallOptions = {}, extra?: unknown): Promise<readonly ServerStatusReport[]> {
    checkArguments('statusAll(options)', options, extra);
    checkCallOptions('cluster.statusAll', options, []);
    const timeoutMs = requireTimeout('timeoutMs', options.timeoutMs, STATUS_ALL_TIMEOUT_MS);
    const startedAtMs = performance.now();
    await this.#learnMembers({ ...copyOptions(options), timeoutMs: Math.ceil(timeoutMs / 2) });
    const remainingMs = Math.max(1, Math.floor(timeoutMs - (performance.now() - startedAtMs)));
    const reports = await Promise.all(
      this.#servers().map((endpoint) => this.#report(endpoint, { ...copyOptions(options), timeoutMs: remainingMs })),
    );
    return onePerServer(reports, performance.now() - startedAtMs).sort(
      (a, b) => (a.serverId ?? Infinity) - (b.serverId ?? Infinity),
    );
  }

  async whoami(options: CallOptions = {}, extra?: unknown): Promise<Identity> {
    checkArguments('whoami(options)', options, extra);
    checkCallOptions('cluster.whoami', options, []);
    const question = { method: AuthService.method.whoAmI, isNew: true, result: toIdentity };
    const identity = await this.#clusterAccess.read(question, options);
    if (identity.caller === '') this.#clusterAccess.options.tokens?.onRefused('CREDENTIALS_REFUSED');
    return identity;
  }

  members(options: StatusOptions = {}, extra?: unknown): Promise<ClusterMembers> {
    return refuseArguments('members(options)', options, extra) ?? this.#askServer('cluster.members', MEMBERS, options);
  }

  async removeMembers(serverIds: readonly number[], options: CallOptions = {}, extra?: unknown): Promise<void> {
    checkArguments('removeMembers(serverIds, options)', options, extra);
    checkCallOptions('cluster.removeMembers', options, []);
    if (!Array.isArray(serverIds))
      throw badArguments(`Invalid server ids: ${describeValue(serverIds)}`, 'Pass an array');
    const asked = { serverIds: Array.from(serverIds, (id: number) => requireServerId('serverId', id)) };
    return this.#clusterAccess.read(
      { method: removeMembers, isNew: true, write: 'idempotent', request: () => asked, result: () => undefined },
      options,
    );
  }

  async transferLeadership(serverId?: number, options: CallOptions = {}, extra?: unknown): Promise<number> {
    checkArguments('transferLeadership(serverId, options)', options, extra);
    checkCallOptions('cluster.transferLeadership', options, []);
    const asked = { serverId: serverId === undefined ? 0 : requireServerId('serverId', serverId) };
    // Without a named successor, each repetition would transfer leadership once more.
    const write = serverId === undefined ? 'once' : 'idempotent';
    return this.#clusterAccess.read(
      { method: transferLeadership, isNew: true, write, request: () => asked, result: (reply) => reply.leaderId },
      options,
    );
  }

  async level(options: CallOptions = {}, extra?: unknown): Promise<ClusterLevel> {
    checkArguments('level(options)', options, extra);
    checkCallOptions('cluster.level', options, []);
    return this.#clusterAccess.read({ method: getLevel, route: LEADER, result: toClusterLevel }, options);
  }

  /** Safe to retry, because setting a plan is idempotent. */
  async planLevel(plan: LevelPlan, options: CallOptions = {}, extra?: unknown): Promise<ClusterLevel> {
    checkArguments('planLevel(plan, options)', options, extra);
    checkCallOptions('cluster.planLevel', options, []);
    if (!Object.hasOwn(LEVEL_PLANS, plan))
      throw badArguments(`Invalid feature level plan: ${describeValue(plan)}`, 'Pass wait, now or hold');
    const request = () => ({ plan: LEVEL_PLANS[plan] });
    return this.#clusterAccess.read(
      { method: planLevel, route: LEADER, write: 'idempotent', request, result: toClusterLevel },
      options,
    );
  }

  async limits(options: CallOptions = {}, extra?: unknown): Promise<ClusterLimits> {
    checkArguments('limits(options)', options, extra);
    checkCallOptions('cluster.limits', options, []);
    return this.#clusterAccess.read({ method: getLimits, result: toClusterLimits }, options);
  }

  /** Safe to retry, because setting limits is idempotent. */
  async setLimits(limits: Partial<ClusterLimits>, options: CallOptions = {}, extra?: unknown): Promise<ClusterLimits> {
    checkArguments('setLimits(limits, options)', options, extra);
    checkCallOptions('cluster.setLimits', options, []);
    onlyKnown('the limits', limits, ['valueBytesMax', 'sessionsMax']);
    const { valueBytesMax, sessionsMax } = limits;
    const asked = { valueBytesMax, sessionsMax };
    for (const [name, limit] of Object.entries(asked)) integerOption(name, limit, 1, Number.MAX_SAFE_INTEGER, 1);
    const request = () => ({
      ...(valueBytesMax !== undefined && { valueBytesMax: BigInt(valueBytesMax) }),
      ...(sessionsMax !== undefined && { sessionsMax: BigInt(sessionsMax) }),
    });
    return this.#clusterAccess.read(
      { method: setLimits, route: LEADER, write: 'idempotent', request, result: toClusterLimits },
      options,
    );
  }

  /** Asks the server that the options name, once, or else any server. */
  async #askServer<I extends DescMessage, O extends DescMessage, T>(
    name: string,
    question: UnaryRequest<I, O, T>,
    options: StatusOptions,
  ): Promise<T> {
    checkCallOptions(name, options, ['endpoint', 'serverId']);
    const { endpoint, serverId, ...call } = copyOptions(options);
    const access = this.#clusterAccess;
    if (endpoint === undefined) {
      if (serverId === undefined) return access.read(question, call);
      return access.ask(await access.find(requireServerId('serverId', serverId), call), question, call);
    }
    if (serverId !== undefined) throw badArguments(`${name} has both endpoint and serverId`, 'Pass only one of them');
    const { router } = access;
    const where = requireEndpoint([endpoint], 0, router.protocol);
    const known = router.endpoints.find(({ url }) => url === where.url);
    if (known !== undefined) return access.ask(known, question, call);
    const stranger = router.openEndpoint(where);
    try {
      return await access.ask(stranger, question, call);
    } finally {
      stranger.close();
    }
  }

  /**
   * Tries to fetch the member list. If that fails, the configured endpoints are reported instead.
   */
  async #learnMembers(options: CallOptions): Promise<void> {
    if (this.#clusterAccess.options.discover) await this.#clusterAccess.learnMembers(options).catch(ignoreIfDown);
  }

  /** One endpoint per server, as far as it is known which server an endpoint leads to. */
  #servers(): readonly Endpoint[] {
    const { router } = this.#clusterAccess;
    const servers = router.endpoints.filter(
      (endpoint) => endpoint.serverId === undefined || router.byServerId(endpoint.serverId) === endpoint,
    );
    // An SRV name only leads to one of the other known servers, so skip it if there are any.
    const known = servers.filter((endpoint) => !endpoint.isClusterName);
    return known.length > 0 ? known : servers;
  }

  async #report(endpoint: Endpoint, options: CallOptions): Promise<ServerStatusReport> {
    const { address } = endpoint;
    try {
      const status = await this.#clusterAccess.ask(endpoint, STATUS, options);
      return { kind: 'ok', address, serverId: status.serverId, status };
    } catch (error) {
      if (!isZklError(error) || error.code === 'ABORTED' || error.code === 'CLIENT_CLOSED') throw error;
      return { kind: 'failed', address, serverId: endpoint.serverId, error };
    }
  }
}

/**
 * Behind a mapped port a server has two addresses, and only its response shows that. Servers of
 * different clusters may have the same id, and a failed report does not name its cluster. A copy
 * of a server differs only in its uptime, by more than the time in which all reports were made.
 */
function onePerServer(reports: readonly ServerStatusReport[], elapsedMs: number): ServerStatusReport[] {
  const answered = reports.filter((report) => report.kind === 'ok');
  const isOneCluster = new Set(answered.flatMap(({ status }) => status.history ?? [])).size < 2;
  return reports.filter((report) => {
    const first = answered.find(
      ({ serverId, status }) =>
        serverId === report.serverId &&
        (report.kind === 'ok'
          ? status.history === report.status.history &&
            status.clusterId === report.status.clusterId &&
            Math.abs(status.uptimeMs - report.status.uptimeMs) <= elapsedMs + 1
          : isOneCluster),
    );
    return (first ?? report) === report;
  });
}
