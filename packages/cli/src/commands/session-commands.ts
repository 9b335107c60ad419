import { CommandError } from '../output/explain-error.js';
import { formatCluster, jsonServer } from '../output/cluster-table.js';
import type { ServerRow } from '../output/server-row.js';
import { formatFacts, jsonFacts } from '../output/facts.js';
import type { CommandSpec } from './command.js';
import { callOptions, type Context, timed } from './context.js';
import { serverId } from './option-parsers.js';
import { isUp } from '../shell/pinned-server.js';

/** The commands about the connection, the cluster as a whole, and the shell itself. */
export const sessionCommands: readonly CommandSpec[] = [
  {
    name: 'connect',
    args: '[server]',
    summary: 'talk to one server only; without an id: to whichever serves best',
    teaches:
      'Every server answers every request: a follower hands a write to the leader, and waits until it has applied it before it answers ' +
      'you. Connect to a follower and write: the answer names the same leader, and the next read on that follower sees your write.',
    examples: ['connect 2', 'connect'],
    completes: 'server',
    run: connect,
  },
  {
    name: 'status',
    summary: 'show every server: role, epoch, zxids, digest, lag',
    teaches:
      'logged: the last write on its disk. committed: the last one that it knows a majority to have. applied: the last one that ' +
      'its state contains. digest: a fingerprint of the whole state, at one zxid that all of them have; equal means equal state. It is ' +
      'answered without a majority, so it also works when nothing else does. Servers that have data of different histories are no cluster: ' +
      'they are shown apart, each history with a majority of its own.',
    examples: ['status'],
    run: status,
  },
  {
    name: 'exit',
    summary: 'leave the shell (Ctrl-D does so too)',
    only: 'shell',
    run: async ({ shell }) => shell?.exit(),
  },
];

async function connect(context: Context, [wanted]: readonly string[]): Promise<void> {
  const { connection, output, shell, signal } = context;
  const client = await connection.client();
  const id = wanted === undefined ? null : serverId(wanted);
  if (id !== null && !(await isUp(client, id, signal))) {
    const hint = 'See `status`; one of a local cluster is started again with `cluster restart`.';
    throw new CommandError('SERVER_DOWN', `server ${id} does not answer`, hint);
  }
  const { result, elapsedMs } = await timed(() => client.connect({ serverId: id, ...callOptions(context) }));
  if (shell) shell.pinned = id ?? undefined;
  const facts = { server: result.serverId, leader: result.leaderId, elapsedMs };
  const object = { command: 'connect', pinned: id, address: result.address, epoch: result.epoch, ...jsonFacts(facts) };
  output.answer(object, () => {
    const what = id === null ? 'whichever server serves best' : `server ${id} only`;
    const role =
      result.leaderId === result.serverId
        ? 'it leads'
        : result.leaderId
          ? `it follows server ${result.leaderId}`
          : 'it knows no leader';
    return `${output.style.good('connected')} to ${what}: ${result.address}, ${role}, epoch ${result.epoch}\n${formatFacts(facts, output.style)}`;
  });
}

async function status(context: Context): Promise<void> {
  const { connection, output } = context;
  const client = await connection.client();
  const reports = await client.cluster.statusAll(callOptions(context));
  const rows = reports.map((report): ServerRow => {
    const { address, serverId: id } = report;
    if (report.kind === 'ok') return { id, address, status: report.status, absence: undefined };
    return { id, address, status: undefined, absence: report.error.message };
  });
  const errors = reports.flatMap((report) => (report.kind === 'failed' ? report.error : []));
  const failures = errors.length === reports.length ? errors : [];
  // A table would show servers as down that only do not tell this caller.
  const refusal = failures.find(({ code }) =>
    ['NO_AUTH', 'CREDENTIALS_REFUSED', 'TLS_FAILED', 'BAD_ARGUMENTS'].includes(code),
  );
  if (refusal) throw refusal;
  showRows(output, 'status', rows);
  if (failures[0]) throw failures[0];
}

/** Writes the servers: a table for people, one object for each for programs. */
export function showRows(output: Context['output'], command: string, rows: readonly ServerRow[]): void {
  if (!output.json) return output.answer({}, () => formatCluster(rows, output.style, output.columns));
  for (const row of rows) output.answer({ command, ...jsonServer(row, rows) }, () => '');
}
