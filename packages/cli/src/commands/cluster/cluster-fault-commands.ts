import { type CatchUp, describeCatchUp, restartAndCatchUp } from '../../local-cluster/restart-and-catch-up.ts';
import { type FailoverEvent, killLeader } from '../../local-cluster/kill-leader.ts';
import type { ProcessCluster } from '../../local-cluster/process-cluster.ts';
import { CommandError, UsageError } from '../../output/explain-error.ts';
import { jsonZxid } from '../../output/result-metadata.ts';
import type { Style } from '../../output/style.ts';
import { formatZxid, hexZxid } from '../../base/format-zxid.ts';
import type { CommandSpec } from '../../framework/command.ts';
import type { Context } from '../../framework/context.ts';
import { serverId } from '../../framework/arguments/option-parsers.ts';

/** The commands that kill and restart servers of a local cluster. */
export const clusterFaultCommands: readonly CommandSpec[] = [
  {
    name: 'cluster kill-leader',
    summary: 'kill -9 the leader, and watch the others elect a new one',
    explanation:
      'The process dies without warning, as in a power failure. Its connections break and the ' +
      'followers start an election. The server with the most up-to-date log wins, so the new ' +
      'leader has every write that a majority acknowledged. It starts a new epoch, synchronizes ' +
      'its followers, and resumes serving. A client with a write in flight only sees a short ' +
      'delay.',
    examples: ['cluster kill-leader'],
    run: async (context) => {
      await using cluster = await context.connection.cluster();
      const onEvent = (event: FailoverEvent): void => showEvent(context, event);
      const { killed, elected, epoch } = await killLeader(cluster, { onEvent, signal: context.signal });
      context.output.note(
        context.output.style.quiet(
          `server ${elected} is the leader of epoch ${epoch}; restart the old leader with: cluster restart ${killed}`,
        ),
      );
    },
  },
  {
    name: 'cluster kill',
    args: '<server>',
    summary: 'kill -9 one server, given as an id, `leader` or `follower`',
    explanation:
      'The cluster keeps working while a minority of its servers is down. If you kill one more, ' +
      'writes wait until a majority is running again.',
    examples: ['cluster kill 3', 'cluster kill follower'],
    argTypes: ['server'],
    run: (context, [wanted = '']) => kill(context, wanted),
  },
  {
    name: 'kill',
    args: '<server>',
    summary: 'short for `cluster kill`, as in `kill leader`',
    argTypes: ['server'],
    only: 'shell',
    run: async (context, [wanted = '']) => {
      const hint = `To kill a server of the local cluster, use \`cluster kill ${wanted}\`.`;
      if (context.shell?.jobs.list().some(({ id }) => String(id) === wanted))
        throw new UsageError(`${wanted} is also a background job`, `To stop it, use \`stop ${wanted}\`. ${hint}`);
      if (context.connection.settings.endpoints !== undefined)
        throw new UsageError('servers that are given as endpoints cannot be killed', hint);
      await kill(context, wanted);
    },
  },
  {
    name: 'cluster restart',
    args: '[server]',
    summary: 'restart a server and watch it catch up; without an id, restart all that are down',
    explanation:
      'The server loads its own snapshot and log, and joins the current leader without an ' +
      'election. The leader sends it the writes that it missed, or a full snapshot if those ' +
      'writes have been purged from the log. Log entries that never reached a majority are ' +
      'truncated.',
    examples: ['cluster restart 3', 'cluster restart'],
    argTypes: ['server'],
    run: async (context, [wanted]) => {
      await using cluster = await context.connection.cluster();
      if (wanted === undefined) return await restartAll(context, cluster);
      const caughtUp = await restartAndCatchUp(cluster, serverId(wanted), { signal: context.signal });
      showCatchUp(context, caughtUp);
      // Without a majority, waiting for the others is all that a restarted server can do.
      if (caughtUp.status.serving || !caughtUp.hasMajority) return;
      const message = `server ${caughtUp.id} is running but not serving, although a majority is up`;
      throw new CommandError('NOT_SERVING', message, `See \`cluster status\` and \`cluster logs ${caughtUp.id}\`.`);
    },
  },
];

async function kill({ connection, output }: Context, wanted: string): Promise<void> {
  await using cluster = await connection.cluster();
  const id = await findServer(cluster, wanted);
  const { pid } = cluster.member(id);
  await cluster.kill(id, 'SIGKILL');
  output.answer({ command: 'cluster kill', server: id, pid: pid ?? null }, () => `killed server ${id} (pid ${pid})`);
}

/** Resolves a server id, `leader` or `follower` to an id. */
async function findServer(cluster: ProcessCluster, wanted: string): Promise<number> {
  if (wanted === 'leader') return (await cluster.leader({ timeoutMs: 5_000 })).id;
  if (wanted !== 'follower') return serverId(wanted);
  const follower = (await cluster.status()).find(({ status }) => status?.serving && status.role === 'following');
  if (follower) return follower.id;
  throw new CommandError('NO_FOLLOWER', 'no server is currently a follower', 'See `cluster status`.');
}

/** Restarts the servers one at a time, to show each catch-up. Resolves when all are serving. */
async function restartAll(context: Context, cluster: ProcessCluster): Promise<void> {
  const { output, signal } = context;
  const down = (await cluster.status()).filter(({ process }) => process !== 'running').map(({ id }) => id);
  if (down.length === 0)
    output.answer({ command: 'cluster restart', restarted: [] }, () => 'all servers are already running');
  let originMs: number | undefined;
  for (const id of down) {
    const caughtUp = await restartAndCatchUp(cluster, id, { signal });
    showCatchUp(context, caughtUp, (originMs ??= caughtUp.startedAtMs));
  }
  await cluster.serving(down, { signal });
}

function showEvent({ output }: Context, event: FailoverEvent): void {
  const { kind, atMs } = event;
  const details =
    event.kind === 'firstWrite'
      ? jsonZxid(event.zxid)
      : 'server' in event
        ? { server: event.server, epoch: event.epoch }
        : {};
  const object = { command: 'cluster kill-leader', event: kind, atMs: Math.round(atMs * 10) / 10, ...details };
  output.answer(
    object,
    () => `${output.style.quiet(`${event.atMs.toFixed(0).padStart(6)} ms`)}  ${describeEvent(event, output.style)}`,
  );
}

/** Describes one failover event for the timeline. */
export function describeEvent(event: FailoverEvent, style: Style): string {
  switch (event.kind) {
    case 'killed':
      return `${style.bad('killed')} server ${event.server}, the leader of epoch ${event.epoch} (kill -9, pid ${event.pid})`;
    case 'connectionLost':
      return 'its connections closed: followers and clients have noticed the failure';
    case 'elected':
      return `${style.good('elected')} server ${event.server}: a majority follows it in epoch ${event.epoch}`;
    case 'firstWrite':
      return `${style.good('first write acknowledged')} since the kill: zxid ${formatZxid(event.zxid)}`;
  }
}

/** @param originMs - The timeline's zero. In JSON, a server's times count from its own start. */
function showCatchUp({ output }: Context, caughtUp: CatchUp, originMs: number = caughtUp.startedAtMs): void {
  const { id, pid, ownLogEnd, target, hasMajority, answeredMs, caughtUpMs, status, bySnapshot } = caughtUp;
  const object = {
    ...{ command: 'cluster restart', server: id, pid, role: status.role, serving: status.serving, epoch: status.epoch },
    ownLogEnd: ownLogEnd === undefined ? null : hexZxid(ownLogEnd),
    target: target === undefined ? null : hexZxid(target),
    applied: hexZxid(status.appliedZxid),
    answeredMs: Math.round(answeredMs),
    caughtUpMs: Math.round(caughtUpMs),
    bySnapshot,
  };
  output.answer(object, () => {
    const { style } = output;
    const offsetMs = caughtUp.startedAtMs - originMs;
    const at = (ms: number): string => style.quiet(`${(offsetMs + ms).toFixed(0).padStart(6)} ms`);
    const lines = [`${at(answeredMs)}  server ${id} is up again (pid ${pid})`];
    const missed = describeCatchUp(caughtUp);
    if (missed !== undefined) lines.push(`${' '.repeat(9)}  ${missed}`);
    const why = hasMajority
      ? `it is not serving: ${status.notServing}`
      : 'too few servers are up: it waits for a majority';
    if (!status.serving) lines.push(`${' '.repeat(9)}  ${why}`);
    else
      lines.push(
        `${at(caughtUpMs)}  server ${id} has ${style.good('caught up')}: it has applied ${formatZxid(status.appliedZxid)}, and is ${status.role} in epoch ${status.epoch}`,
      );
    return lines.join('\n');
  });
}
