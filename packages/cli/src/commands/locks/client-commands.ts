import { isIP, SocketAddress } from 'node:net';
import { Inspector, missingClientsNotes, type ClientUsage } from '@zkl/client-sdk/inspect';
import type { CommandSpec } from '../../framework/command.ts';
import { callOptions, timed, type Context } from '../../framework/context.ts';
import { escapeName } from '../../output/format-value.ts';
import { CommandError, UsageError } from '../../output/explain-error.ts';
import { formatSpan } from '../../output/session-tables.ts';
import { countOf } from '../../output/stat.ts';
import { formatTable } from '../../output/table.ts';
import { printReport } from './print-report.ts';

/** Selects sessions by their last client. Every field that is set must match. */
export interface ClientFilter {
  readonly caller?: string | undefined;
  readonly address?: string | undefined;
}

const HEAD = ['caller', 'address', 'connections', 'sessions', 'watches', 'memory', 'requests/s', 'failures/s'];
const TOTALS = ['failures', 'refused', 'servers'];

/** The command that shows who loads the cluster. */
export const clientsCommand: CommandSpec = {
  name: 'clients',
  summary: 'show what each caller or address holds and sends, the busiest first',
  explanation:
    'Adds up all servers and protocols. A client counts under its caller in the access policy, or ' +
    'under its address if it has none. Rates cover the last 5 to 10 seconds. failures counts all ' +
    'errors since the servers started, and refused those by a shared limit. A warning names each ' +
    'server whose clients are missing. This command needs no quorum.',
  examples: ['clients'],
  run: clients,
};

async function clients(context: Context): Promise<void> {
  const { output, connection } = context;
  const list = await new Inspector(await connection.client()).listClients(callOptions(context));
  if (output.json) for (const client of list.clients) output.answer({ command: 'clients', ...client }, () => '');
  const missing = list.missing.map((server) => ({ ...server }));
  await printReport(context, { command: 'clients', clients: list.clients.length, missing }, () => {
    const room = { columns: output.columns, optional: ['servers', 'memory', 'failures', 'refused'] };
    return [
      list.clients.length === 0
        ? 'no clients'
        : formatTable([...HEAD, ...TOTALS], list.clients.map(rowOf), output.style, room),
      ...missingClientsNotes(list).map((note) => output.style.warn(note)),
    ].join('\n');
  });
}

function rowOf({ caller, address, ...usage }: ClientUsage): string[] {
  const rate = (value: number): string => value.toFixed(value > 0 && value < 10 ? 1 : 0);
  return [
    ...[escapeName(caller), escapeName(address) || (caller ? '' : '(embedded)')],
    ...[usage.connections, usage.sessions, usage.watches].map(String),
    `${(usage.memoryBytes / 1_048_576).toFixed(1)} MiB`,
    rate(usage.requestsPerSecond),
    rate(usage.failuresPerSecond),
    ...[String(usage.failures), String(usage.refusals), usage.serverIds.join(',')],
  ];
}

/** Parses an IP address into the form in which servers report it. */
export function ipAddress(text: string): string {
  const version = isIP(text);
  if (version === 0) throw new UsageError(`"${text}" is not an IP address`, 'Use one that `clients` prints.');
  const { address } = new SocketAddress({ address: text, family: version === 6 ? 'ipv6' : 'ipv4' });
  return address.replace(/^::ffff:(?=\d+\.)/, '');
}

/** Ends the sessions that match the filter now. Those that are opened later are not affected. */
export async function endSessionsOf(context: Context, { caller, address }: ClientFilter): Promise<void> {
  const { output, connection } = context;
  const inspector = new Inspector(await connection.client());
  const ids: bigint[] = [];
  let unknown = 0;
  let cursor: string | undefined;
  do {
    const page = await inspector.listSessions({ ...callOptions(context), cursor, pageSize: 500, ephemeralsMax: 0 });
    for (const { sessionId, client } of page.sessions) {
      if (client === undefined) unknown += 1;
      else if ((caller ?? client.caller) === client.caller && (address ?? client.address) === client.address)
        ids.push(sessionId);
    }
    cursor = page.next;
  } while (cursor !== undefined);
  const owner = escapeName(
    [caller && `caller ${caller}`, address && `address ${address}`].filter(Boolean).join(' at '),
  );
  const skipped = `skipped ${countOf(unknown, 'session')} whose client no responding server knows: see \`sessions\``;
  if (ids.length === 0) {
    const message = `there is no session of ${owner}${unknown > 0 ? `; ${skipped}` : ''}`;
    throw new CommandError('NO_SESSION', message, 'Check the name or address with `clients`.');
  }
  const what = `${countOf(ids.length, 'session')} of ${owner}`;
  let isAnnounced = false;
  const onProgress = (expiresInMs: number): void => {
    if (!isAnnounced) output.note(`waiting about ${formatSpan(expiresInMs)} for ${what} to expire`);
    isAnnounced = true;
  };
  const { elapsedMs } = await timed(() => inspector.endSessions(ids, { ...callOptions(context), onProgress }));
  output.answer(
    { command: 'sessions end', caller, address, sessions: ids.length, unknown, elapsedMs: Math.round(elapsedMs) },
    () =>
      [`ended ${what}; a running client can open new ones`, ...(unknown > 0 ? [output.style.warn(skipped)] : [])].join(
        '\n',
      ),
  );
}
