import { create } from '@bufbuild/protobuf';
import type { ServiceImpl } from '@connectrpc/connect';
import {
  GetLevelResponseSchema,
  GetLimitsResponseSchema,
  LevelPlan as ProtoPlan,
  LevelSchema,
  PlanLevelResponseSchema,
  SetLimitsResponseSchema,
  type ClusterService,
  type Level,
  type SetLimitsRequest,
} from '@zkl/protocol';
import { SESSIONS_LIMIT_MAX, VALUE_BYTES_LIMIT_MAX, type Command, type LevelPlan } from '@zkl/wire';
import { valueBytesPossible } from '../../options/message-sizes.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import type { Replica } from '../../replica/replica.ts';
import { badArguments, rejected, type Failure } from '../../base/errors/request-failure.ts';
import type { UnaryRequests } from './unary-requests.ts';

/** Dependencies of the calls for the feature level and the cluster limits. */
export interface LevelServiceDependencies {
  readonly options: ServerOptions;
  readonly unary: UnaryRequests;
  readonly replica: Replica;
}

type LevelCalls = Pick<ServiceImpl<typeof ClusterService>, 'getLevel' | 'planLevel' | 'getLimits' | 'setLimits'>;

/**
 * Implements the methods of ClusterService that read and change the feature level and the
 * cluster-wide limits.
 */
export function levelService(dependencies: LevelServiceDependencies): LevelCalls {
  const { unary } = dependencies;
  const limits = (): { valueBytesMax: bigint; sessionsMax: bigint } => {
    const { valueBytesMax, sessionsMax } = unary.state.rules.limits;
    return { valueBytesMax: BigInt(valueBytesMax), sessionsMax: BigInt(sessionsMax) };
  };
  const level = (): Level => levelToProto(dependencies);
  return {
    getLevel: () => create(GetLevelResponseSchema, { header: unary.header(unary.state.appliedZxid), level: level() }),
    planLevel: ({ plan }, context) =>
      unary.write(context, planCommand(plan, dependencies), undefined, (result, header) =>
        result.kind === 'rulesSet' ? create(PlanLevelResponseSchema, { header, level: level() }) : undefined,
      ),
    getLimits: () =>
      create(GetLimitsResponseSchema, { header: unary.header(unary.state.appliedZxid), limits: limits() }),
    setLimits: (request, context) =>
      unary.write(context, limitsCommand(request, dependencies), undefined, (result, header) =>
        result.kind === 'rulesSet' ? create(SetLimitsResponseSchema, { header, limits: limits() }) : undefined,
      ),
  };
}

const PLANS: Readonly<Record<LevelPlan, ProtoPlan>> = {
  wait: ProtoPlan.WAIT,
  now: ProtoPlan.NOW,
  hold: ProtoPlan.HOLD,
};

export function levelToProto({ unary, replica: { levels, view } }: LevelServiceDependencies): Level {
  const { level, plan } = unary.state.rules;
  const ms = levels.risesInMs;
  return create(LevelSchema, {
    level,
    levelMax: levels.goal,
    plan: PLANS[plan],
    members: levels.allMembers.map(({ id, connected, release, levelMax: knows, prepared }) => ({
      serverId: id,
      connected,
      version: release,
      levelMax: knows,
      levelPrepared: prepared,
    })),
    ...(ms !== undefined && { risesInMs: BigInt(Math.ceil(ms)) }),
    leaderId: view.leaderId,
  });
}

function planCommand(wanted: ProtoPlan, { unary, replica: { levels } }: LevelServiceDependencies): Command | Failure {
  const { level } = unary.state.rules;
  const plan = (Object.keys(PLANS) as LevelPlan[]).find((one) => PLANS[one] === wanted);
  if (plan === undefined) return badArguments('plan must be one of WAIT, NOW and HOLD.');
  const prepared = levels.allMembers.filter((member) => member.prepared > level);
  if (plan === 'hold' && level < levels.goal && prepared.length > 0) {
    const ids = prepared.map(({ id }) => id).join(', ');
    const message = `It is too late to hold the cluster at feature level ${level}: server ${ids} has already prepared its data directory for level ${prepared[0]!.prepared}.`;
    return rejected('BAD_ARGUMENTS', { message });
  }
  return { kind: 'planLevel', plan };
}

function limitsCommand(request: SetLimitsRequest, dependencies: LevelServiceDependencies): Command | Failure {
  const command = {
    kind: 'setLimits' as const,
    valueBytesMax: request.valueBytesMax === undefined ? undefined : Number(request.valueBytesMax),
    sessionsMax: request.sessionsMax === undefined ? undefined : Number(request.sessionsMax),
  };
  const problem =
    rangeProblem('value_bytes_max', command.valueBytesMax, VALUE_BYTES_LIMIT_MAX) ??
    rangeProblem('sessions_max', command.sessionsMax, SESSIONS_LIMIT_MAX) ??
    (command.valueBytesMax === undefined ? undefined : valueProblem(command.valueBytesMax, dependencies));
  return problem === undefined ? command : rejected('BAD_ARGUMENTS', { message: problem });
}

/** Returns an error message if some member is not configured to handle values of this size. */
function valueProblem(valueBytes: number, { options, replica }: LevelServiceDependencies): string | undefined {
  const own = valueBytesPossible(options.limits);
  const found = own < valueBytes ? { id: options.serverId, possible: own } : replica.levels.withoutRoom(valueBytes);
  if (found === undefined) return undefined;
  return `Server ${found.id} supports values of ${found.possible} bytes at most: first restart it with a higher limits.valueBytesMax, and with limits.historyBytesMax at three times that value.`;
}

function rangeProblem(name: string, value: number | undefined, max: number): string | undefined {
  if (value === undefined || (value >= 1 && value <= max)) return undefined;
  return `${name} = ${value}: must be an integer from 1 to ${max}.`;
}
