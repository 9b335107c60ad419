import { type ClusterLevel, type LevelMember, type LevelPlan } from '@zkl/client-sdk';
import { UsageError } from '../../output/explain-error.ts';
import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import { callOptions, type Context } from '../../framework/context.ts';
import { integerFlag } from '../../framework/arguments/option-parsers.ts';

/** The commands for cluster-wide settings: the feature level and the limits. */
export const levelCommands: readonly CommandSpec[] = [
  defineCommand({
    name: 'level',
    summary: "show the cluster's feature level, and when it will be raised",
    explanation:
      'The feature level determines which kinds of entries the log may contain. A release can ' +
      'introduce a new level, and the cluster moves to it once all servers run that release. ' +
      'Until then you can downgrade. Afterwards the old release cannot open the data, so the ' +
      'cluster waits one hour before it raises the level. `--now` skips the wait, and `--hold` ' +
      'keeps the current level until `--release-hold`.',
    examples: ['level', 'level --hold', 'level --now'],
    isWrite: true,
    options: [
      { flags: '--now', summary: 'raise the feature level as soon as all servers support it' },
      { flags: '--hold', summary: 'keep the current feature level' },
      { flags: '--release-hold', summary: 'return to the default: raise the feature level automatically' },
    ],
    run: async (context, _, options) => {
      const plans = PLAN_OPTIONS.filter(([name]) => options[name] === true).map(([, plan]) => plan);
      const [plan] = plans;
      if (plans.length > 1)
        throw new UsageError('these options cannot be combined', 'Use only one of --now, --hold, --release-hold.');
      const { cluster } = await context.connection.client();
      const call = callOptions(context);
      const told = await (plan === undefined ? cluster.level(call) : cluster.planLevel(plan, call));
      const found = await asLeaderTells(context, told);
      const { members, risesInMs, ...facts } = found;
      const object = {
        ...{ command: 'level', ...facts, risesInMs: risesInMs ?? null },
        members: members.map((member) => ({ ...member, version: member.version ?? null })),
      };
      context.output.answer(object, () => describeLevel(found).join('\n'));
    },
  }),
  defineCommand({
    name: 'limits',
    summary: 'show or change the cluster-wide limits',
    explanation:
      'These limits decide whether a write is accepted, so a change is itself a write and takes ' +
      'effect at the same zxid on all servers. The server options with the same names apply ' +
      'only when a new cluster is bootstrapped.',
    examples: ['limits', 'limits --value-bytes-max 2097152'],
    isWrite: true,
    options: [
      {
        ...integerFlag('--value-bytes-max <bytes>', 1, 16_777_216),
        summary: "maximum size of a znode's data: 1 to 16,777,216",
      },
      {
        ...integerFlag('--sessions-max <n>', 1, 1_000_000),
        summary: 'maximum number of open sessions: 1 to 1,000,000',
      },
    ],
    run: async (context, _, options) => {
      const { valueBytesMax, sessionsMax } = options;
      const { cluster } = await context.connection.client();
      const call = callOptions(context);
      const isChange = valueBytesMax !== undefined || sessionsMax !== undefined;
      const wanted = { ...(valueBytesMax && { valueBytesMax }), ...(sessionsMax && { sessionsMax }) };
      const inForce = await (isChange ? cluster.setLimits(wanted, call) : cluster.limits(call));
      context.output.answer({ command: 'limits', ...inForce }, () =>
        [
          `value-bytes-max  ${inForce.valueBytesMax.toLocaleString('en')}`,
          `sessions-max     ${inForce.sessionsMax.toLocaleString('en')}`,
        ].join('\n'),
      );
    },
  }),
];

const PLAN_OPTIONS = [
  ['now', 'now'],
  ['hold', 'hold'],
  ['releaseHold', 'wait'],
] as const satisfies readonly (readonly [name: string, plan: LevelPlan])[];

/** Only the leader knows when the level will be raised, so ask it if a follower responded. */
async function asLeaderTells(context: Context, told: ClusterLevel): Promise<ClusterLevel> {
  const { level: now, levelMax, plan, risesInMs, leaderId } = told;
  if (now >= levelMax || plan !== 'wait' || risesInMs !== undefined) return told;
  try {
    const { cluster } = await context.connection.toServer(leaderId).client();
    return await cluster.level(callOptions(context));
  } catch {
    // The follower's response is still useful without the time.
    return told;
  }
}

/** Describes the feature level, when it will be raised, and which servers prevent that. */
export function describeLevel({ level: now, levelMax, plan, members, risesInMs }: ClusterLevel): readonly string[] {
  const highest = members.some((member) => member.levelMax > now)
    ? 'that this cluster needs'
    : 'that this release supports';
  if (now >= levelMax)
    return [`feature level ${now}: the highest ${highest}${plan === 'hold' ? '; further levels are on hold' : ''}`];
  const next = Math.max(now + 1, ...members.map(({ levelPrepared }) => levelPrepared));
  const prepared = members.filter(({ levelPrepared }) => levelPrepared >= next);
  // Unless a smaller step is under way, the cluster moves to the highest level in one step.
  const needed = prepared.length > 0 || risesInMs !== undefined ? next : levelMax;
  const missing = members.flatMap((member) => problemOf(member, needed) ?? []);
  const lines = [`feature level ${now}; can be raised to ${levelMax}`];
  if (prepared.length > 0) {
    const ids = prepared.map(({ serverId }) => serverId).join(', ');
    const to = Math.max(...prepared.map(({ levelPrepared }) => levelPrepared));
    lines.push(`being raised to ${to}: server ${ids} cannot be downgraded`);
  } else if (plan === 'hold')
    lines.push('on hold: the feature level stays the same until `level --release-hold` or `level --now`');
  else if (missing.length === 0 && plan === 'now')
    lines.push('will be raised immediately; no server can then be downgraded to the previous release');
  else if (missing.length === 0) {
    const when = risesInMs === undefined ? 'later' : `in ${timeOf(risesInMs)}`;
    lines.push(`will be raised ${when}; until then every server can be downgraded to the previous release`);
  }
  return [...lines, ...missing.map((what) => `waiting for ${what}`)];
}

function problemOf({ serverId, connected, levelMax, version }: LevelMember, next: number): string | undefined {
  if (!connected) return `server ${serverId}: it is not connected`;
  if (levelMax < next) return `server ${serverId}: it runs release ${version}`;
  return undefined;
}

function timeOf(ms: number): string {
  if (ms >= 60_000) return `${Math.round(ms / 60_000)} min`;
  return `${Math.ceil(ms / 1_000)} s`;
}
