import { Inspector } from '@zkl/client-sdk/inspect';
import { partsOf } from '@zkl/client-sdk/internal';
import { changedList } from '../../cluster/member-list.js';
import { CommandError } from '../../output/explain-error.js';
import { formatCluster, jsonServer, statusesOf } from '../../output/cluster-table.js';
import type { ServerRow } from '../../output/server-row.js';
import { formatFacts, jsonFacts } from '../../output/facts.js';
import type { CommandSpec } from '../../framework/command.js';
import { callOptions, type Context, timed } from '../../framework/context.js';
import { serverId } from '../../framework/option-parsers.js';
import { isUp } from '../../shell/pinned-server.js';

/** How long a server that has reported its status may take to report its member list. */
const MEMBERS_TIMEOUT_MS = 2_000;

/** The commands about the connection and the cluster as a whole. */
export const sessionCommands: readonly CommandSpec[] = [
  {
    name: 'connect',
    args: '[server]',
    summary: 'send requests to one server only; without an id, let the client choose',
    teaches:
      'Every server handles every request. A follower forwards a write to the leader, and ' +
      'responds only after it has applied the write itself. If you connect to a follower and ' +
      'write, the response shows the same leader, and the next read on that follower sees your ' +
      'write.',
    examples: ['connect 2', 'connect'],
    argTypes: ['server'],
    run: connect,
  },
  {
    name: 'status',
    summary: 'show every server: role, epoch, zxids, digest, lag',
    teaches:
      "logged: the last write on the server's disk. committed: the last write that it knows a " +
      'majority has. applied: the last write included in its state. digest: a hash of the whole ' +
      'state, taken at a zxid that all servers have reached; equal digests mean equal states. ' +
      'This command needs no quorum, so it also works during an outage. Servers with different ' +
      'cluster UUIDs belong to different clusters and are shown in separate tables, each with ' +
      'its own majority. If a server cannot be asked directly, another one reports its status. ' +
      'The exit code is 0 if any server responds, even if there is no leader, ' +
      'and 1 if none does. To test for a quorum, run `stat` on a znode that you may read.',
    examples: ['status'],
    run: status,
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
  const { result, elapsedMs } = await timed(() => client.connect({ serverId: id, ...callOptions(context) }));
  if (shell) shell.pinned = id ?? undefined;
  const facts = { server: result.serverId, leader: result.leaderId, elapsedMs };
  const object = { command: 'connect', pinned: id, address: result.address, epoch: result.epoch, ...jsonFacts(facts) };
  output.answer(object, () => {
    const what = id === null ? 'an automatically chosen server' : `server ${id} only`;
    const role =
      result.leaderId === result.serverId
        ? 'the leader'
        : result.leaderId
          ? `a follower of server ${result.leaderId}`
          : 'no known leader';
    return `${output.style.good('connected')} to ${what}: ${result.address}, ${role}, epoch ${result.epoch}\n${formatFacts(facts, output.style)}`;
  });
}

async function status(context: Context): Promise<void> {
  const { connection, output } = context;
  const client = await connection.client();
  const reports = await client.cluster.statusAll(callOptions(context));
  const all = await Promise.all(
    reports.map(async (report): Promise<ServerRow> => {
      const { address, serverId: id } = report;
      if (report.kind === 'failed') {
        const isTokenWithheld = partsOf(report.error).variant === 'clearText';
        return { id, address, status: undefined, absence: report.error.message, isTokenWithheld };
      }
      const asked = { endpoint: address, signal: context.signal, timeoutMs: MEMBERS_TIMEOUT_MS };
      const memberList = await client.cluster.members(asked).catch(() => undefined);
      return { id, address, status: report.status, memberList, absence: undefined };
    }),
  );
  // A shell keeps the addresses that its local cluster had when the shell connected.
  const list = connection.settings.endpoints === undefined ? changedList(all) : undefined;
  const rows = all.filter((row) => row.status ?? list?.members.some(({ address }) => address === row.address) ?? true);
  const errors = reports.flatMap((report) => (report.kind === 'failed' ? report.error : []));
  const failures = errors.length === reports.length ? errors : [];
  // If every server rejected this client, throw that error: a table would show them all as down.
  const refusal = failures.find(({ code }) =>
    ['NO_AUTH', 'CREDENTIALS_REFUSED', 'TLS_FAILED', 'BAD_ARGUMENTS'].includes(code),
  );
  if (refusal) throw refusal;
  showRows(output, 'status', await withReportedStatus(context, rows));
  if (failures[0]) throw failures[0];
}

/**
 * Completes the rows of servers that run but cannot be asked from here, as behind a tunnel or
 * when the token may not be sent to them, with what another server learns from them.
 */
async function withReportedStatus(context: Context, rows: readonly ServerRow[]): Promise<readonly ServerRow[]> {
  const statuses = statusesOf(rows);
  const running = statuses.flatMap(({ peers }) => peers.filter(({ connected }) => connected));
  if (!rows.some(({ id, status }) => !status && running.some(({ serverId }) => serverId === id))) return rows;
  const inspector = new Inspector(await context.connection.client());
  // Servers of release 0.2 and earlier have no Overview.
  const overview = await inspector
    .overview({ signal: context.signal, timeoutMs: MEMBERS_TIMEOUT_MS })
    .catch(() => undefined);
  if (overview === undefined || statuses.some(({ history }) => history !== overview.history)) return rows;
  return rows.map((row) => {
    const reported = row.status ? undefined : overview.members.find(({ serverId }) => serverId === row.id)?.status;
    return reported ? { ...row, status: reported, via: overview.serverId } : row;
  });
}

/** Prints the servers as a table, or with `--json` as one object per server. */
export function showRows(output: Context['output'], command: string, rows: readonly ServerRow[]): void {
  if (!output.json) return output.answer({}, () => formatCluster(rows, output.style, output.columns));
  for (const row of rows) output.answer({ command, ...jsonServer(row, rows) }, () => '');
}
