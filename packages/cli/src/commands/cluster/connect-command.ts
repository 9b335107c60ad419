import type { Problem } from '@zkl/console/internal/problems';
import { CommandError } from '../../output/explain-error.ts';
import { formatCluster, jsonServer } from '../../output/cluster-table.ts';
import type { ServerRow } from '../../output/server-row.ts';
import { formatMetadata, jsonMetadata } from '../../output/result-metadata.ts';
import type { CommandSpec } from '../../framework/command.ts';
import { callOptions, type Context, timed } from '../../framework/context.ts';
import { serverId } from '../../framework/arguments/option-parsers.ts';
import { isUp } from '../../shell/is-server-up.ts';

/** The commands about the connection. */
export const connectCommands: readonly CommandSpec[] = [
  {
    name: 'connect',
    args: '[server]',
    summary: 'send requests to one server only; without an id, let the client choose',
    explanation:
      'Every server handles every request. A follower forwards a write to the leader, and ' +
      'responds only after it has applied the write itself. If you connect to a follower and ' +
      'write, the response shows the same leader, and the next read on that follower sees your ' +
      'write.',
    examples: ['connect 2', 'connect'],
    argTypes: ['server'],
    run: connect,
  },
];

async function connect(context: Context, [wanted]: readonly string[]): Promise<void> {
  const { connection, output, shell, signal } = context;
  const client = await connection.client();
  const id = wanted === undefined ? null : serverId(wanted);
  if (id !== null && !(await isUp(client, id, signal))) {
    const how = connection.settings.endpoints === undefined ? ' with `cluster restart`' : '';
    const hint = `Check \`status\`, and start the server${how}.`;
    throw new CommandError('SERVER_DOWN', `server ${id} is not responding`, hint);
  }
  const call = { serverId: id, ...callOptions(context) };
  if (id === null) {
    // The client prefers the leader, but only once it knows the leader's address.
    const { serverId: first, leaderId } = await client.connect(call);
    if (leaderId !== 0 && leaderId !== first) await isUp(client, leaderId, signal).catch(() => undefined);
  }
  const { result, elapsedMs } = await timed(() => client.connect(call));
  if (shell) shell.pinned = id ?? undefined;
  const facts = { server: result.serverId, leader: result.leaderId, elapsedMs };
  const object = {
    command: 'connect',
    pinned: id,
    address: result.address,
    epoch: result.epoch,
    ...jsonMetadata(facts),
  };
  output.answer(object, () => {
    const what = id === null ? `server ${result.serverId}, chosen automatically` : `server ${id} only`;
    const role =
      result.leaderId === result.serverId
        ? 'the leader'
        : result.leaderId
          ? `a follower of server ${result.leaderId}`
          : 'no known leader';
    return `${output.style.good('connected')} to ${what}: ${result.address}, ${role}, epoch ${result.epoch}\n${formatMetadata(facts, output.style)}`;
  });
}

/** Prints the servers and their problems, or with `--json` one object per server. */
export function showRows(
  output: Context['output'],
  command: string,
  rows: readonly ServerRow[],
  problems: readonly Problem[] = [],
): void {
  if (!output.json) return output.answer({}, () => formatCluster(rows, output.style, output.columns, problems));
  for (const row of rows) output.answer({ command, ...jsonServer(row, rows) }, () => '');
}
