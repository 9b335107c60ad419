import type { ClusterMembers } from '@zkl/client-sdk';
import type { FullOverview } from '@zkl/client-sdk/internal/facts';
import { identifyEndpoints } from '../../local-cluster/members/identify-endpoints.ts';
import { preferLeadersList } from '../../local-cluster/members/leader-member-list.ts';
import { spellCommand } from '../../framework/hints/format-suggested-command.ts';
import { formatMembers, jsonMembers, policyWarnings, removalWarnings } from '../../output/members-table.ts';
import { formatProblems } from '../../output/problem-list.ts';
import type { CommandSpec } from '../../framework/command.ts';
import { callOptions, timed, type Context } from '../../framework/context.ts';
import { serverId } from '../../framework/arguments/option-parsers.ts';

/** How long to wait for the leader's view before another server's is shown, in milliseconds. */
const LEADER_TIMEOUT_MS = 2_000;

/** The commands that show and change the members of a cluster. */
export const memberCommands: readonly CommandSpec[] = [
  {
    name: 'members',
    summary: 'show the voters and observers, and how many failures the cluster tolerates',
    explanation:
      'A write needs a majority of the voters. An observer has the data and serves clients, but ' +
      'has no vote. A member counts once it is synchronized with the leader. To add a server, ' +
      'start it with --join: it starts as an observer, and is promoted when that makes the ' +
      'number of voters odd. Without a leader, this command shows only the member list.',
    examples: ['members'],
    run: listMembers,
  },
  {
    name: 'members remove',
    args: '<servers...>',
    summary: 'remove servers from the cluster, in one change',
    explanation:
      'The change needs a majority of the old voters and of the remaining ones. Clients move to ' +
      'other servers and keep their sessions. Stop the removed servers afterwards: one that is ' +
      'started again with its data rejoins. An id that is not a member is reported, and the exit ' +
      'code is still 0, so that the command can be repeated safely. For a local cluster, use ' +
      '`cluster resize`, which also stops the servers.',
    examples: ['members remove 3', 'members remove 4 5'],
    argTypes: ['server'],
    isWrite: true,
    unknownHint: 'Check with `members`, and do not stop the servers yet. The command can be repeated safely.',
    run: remove,
  },
  {
    name: 'lead',
    args: '[server]',
    summary: 'transfer leadership to a voter; without an id, to the most up-to-date one',
    explanation:
      'The leader holds back new writes until its successor has the whole log. The successor ' +
      'then starts a new epoch without an election. Clients only see a short delay.',
    examples: ['lead 2', 'lead'],
    argTypes: ['server'],
    isWrite: true,
    unknownHint: 'Check with `members` which server is the leader.',
    run: lead,
  },
];

async function listMembers(context: Context): Promise<void> {
  const { connection, output } = context;
  const list = await readMembers(context);
  const { findProblems, toleratedFailuresOf } = await import('@zkl/console/internal/problems');
  const overview = list.leaderId === 0 ? undefined : await overviewIfAllowed(context, list);
  let { failuresTolerated } = list;
  if (failuresTolerated !== undefined && overview !== undefined) {
    // The leader counts only its own connections, but the next election needs the others too.
    const members = list.members.map((member) => ({
      ...{ ...member, joining: false, absence: undefined },
      status: overview.members.find(({ status }) => status?.serverId === member.serverId && status.serving)?.status,
    }));
    failuresTolerated = toleratedFailuresOf({ ...list, members });
  }
  showMembers(context, 'members', { ...list, failuresTolerated });
  if (overview === undefined || output.json) return;
  const statuses = overview.members.flatMap(({ status }) => status ?? []);
  const facts = { ...overview, data: 'it is not about the members', isLocal: await connection.isLocal() };
  const problems = findProblems(facts, (command) => spellCommand(context, command));
  for (const warning of policyWarnings(statuses, problems)) output.note(`warning: ${warning}`);
  // The overview of a server that is cut off contradicts the leader's list above.
  if (overview.leaderId === 0) return;
  // Scripts count and search the lines of the list, and a problem also names servers and roles.
  if (problems.length > 0) output.note(formatProblems(problems, output.style, output.columns).join('\n'));
}

/** Unlike the member list, the overview needs `observe`. A refusal is audited. */
async function overviewIfAllowed(
  { connection, signal }: Context,
  list: ClusterMembers,
): Promise<FullOverview | undefined> {
  const client = await connection.client();
  const call = { signal, timeoutMs: LEADER_TIMEOUT_MS };
  const identity = await client.cluster.whoami(call).catch(() => undefined);
  if (identity?.policyEnforced && !identity.clusterRights.includes('observe')) return undefined;
  const { readOverview } = await import('@zkl/client-sdk/internal/facts');
  // A follower may not reach all the others.
  const address = list.members.find(({ serverId: id }) => id === list.leaderId && id === list.serverId)?.address;
  return readOverview(client, { ...call, address }).catch(() => undefined);
}

/** Prints the member list, with these fields added to its JSON form. */
export function showMembers(
  { output }: Context,
  command: string,
  list: ClusterMembers,
  fields: Readonly<Record<string, readonly number[]>> = {},
): void {
  output.answer({ command, ...fields, ...jsonMembers(list) }, () => formatMembers(list, output.style, output.columns));
}

/** The leader's view of the members if it responds, because only the leader knows their health. */
async function readMembers(context: Context, timeoutMs?: number): Promise<ClusterMembers> {
  const client = await context.connection.client();
  const { cluster } = client;
  const list = await cluster.members({ ...callOptions(context), ...(timeoutMs !== undefined && { timeoutMs }) });
  const call = { signal: context.signal, timeoutMs: LEADER_TIMEOUT_MS };
  const best = await preferLeadersList(cluster, list, call);
  if (best.serverId === best.leaderId || (context.connection.settings.endpoints?.length ?? 0) < 2) return best;
  await identifyEndpoints(client, context.signal);
  return preferLeadersList(cluster, best, call);
}

async function remove(context: Context, words: readonly string[]): Promise<void> {
  const ids = [...new Set(words.map(serverId))];
  const { cluster } = await context.connection.client();
  const before = (await readMembers(context)).members.map((member) => member.serverId);
  // Also for ids that are not listed: an earlier removal of them may not be committed yet.
  await cluster.removeMembers(ids, callOptions(context));
  await unpinFrom(context, ids);
  const removed = ids.filter((id) => before.includes(id));
  const notMembers = ids.filter((id) => !before.includes(id));
  context.output.answer({ command: 'members remove', removed, notMembers }, () =>
    [
      ...(removed.length === 0 ? [] : [`removed server ${removed.join(', ')}, which can now be stopped`]),
      ...notMembers.map((id) => `server ${id} is not a member`),
    ].join('\n'),
  );
  if (removed.length === 0) return;
  // The removal has succeeded, so a failure to read the new list must not fail the command.
  const after = await readMembers(context, LEADER_TIMEOUT_MS).catch(() => undefined);
  for (const warning of removalWarnings(after)) context.output.note(`warning: ${warning}`);
}

/** Frees a shell that `connect` has pinned to one of these removed servers. */
export async function unpinFrom(context: Context, removed: readonly number[]): Promise<void> {
  const { connection, output, shell } = context;
  if (shell?.pinned === undefined || !removed.includes(shell.pinned)) return;
  await (await connection.client()).connect({ serverId: null, ...callOptions(context) });
  output.note(`server ${shell.pinned} was removed, so this shell uses the other servers`);
  shell.pinned = undefined;
}

async function lead(context: Context, [wanted]: readonly string[]): Promise<void> {
  const id = wanted === undefined ? undefined : serverId(wanted);
  const { cluster } = await context.connection.client();
  const { leaderId: before } = await cluster.members(callOptions(context));
  const { result: leader, elapsedMs } = await timed(() => cluster.transferLeadership(id, callOptions(context)));
  const object = { command: 'lead', leader, previousLeader: before || null, elapsedMs: Math.round(elapsedMs) };
  context.output.answer(object, () =>
    leader === before
      ? `server ${leader} is already the leader`
      : `server ${leader} is the leader, after ${elapsedMs.toFixed(0)} ms`,
  );
}
