import { findDeadlocks, Inspector, type LockInfo, type SessionInfo } from '@zkl/client-sdk/inspect';
import { conflictNote, describeBacklog, describeDeadlock, withAllHolders } from '@zkl/console/internal';
import { readZxid } from '@zkl/server/internal/command-line';
import { escapeName } from '../../output/format-value.ts';
import { CommandError, UsageError } from '../../output/explain-error.ts';
import { formatLocks, formatSessions, formatSpan, jsonLock, jsonSession } from '../../output/session-tables.ts';
import { countOf } from '../../output/stat.ts';
import { hexZxid } from '../../base/format-zxid.ts';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.ts';
import { spellHint } from '../../framework/hints/format-suggested-command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import { callOptions, timed, type Context } from '../../framework/context.ts';
import { integerFlag } from '../../framework/arguments/option-parsers.ts';
import { cancelLockCommand } from './cancel-lock-command.ts';
import { printReport } from './print-report.ts';
import { clientsCommand, endSessionsOf, ipAddress } from './client-commands.ts';

const FREE_LOCK_HINT =
  'to free a lock, try `zkl locks cancel PATH`, then `zkl sessions end ID`, which does not stop the process';

const LIMIT_DEFAULT = 1_000;
const limitOption = (what: string) =>
  ({
    ...integerFlag('--limit <n>', 1, 1_000_000),
    summary: `list at most this many ${what} (default ${LIMIT_DEFAULT})`,
  }) as const satisfies OptionSpec;

const locksOptions = [
  { flags: '--contended', summary: 'only locks that have waiters' },
  { ...integerFlag('--entries <n>', 1, 250), summary: 'list this many holders and waiters of each lock (default 10)' },
  limitOption('locks'),
] as const satisfies readonly OptionSpec[];

const PERMIT_NOTE = 'a waiter for a permit is a session with any number of calls; it queues again after each turn';

/** The commands that show the sessions and locks of all clients. */
export const inspectCommands: readonly CommandSpec[] = [
  defineCommand({
    name: 'locks',
    args: '[path]',
    summary: 'show the holders and waiters of the locks at or below a path',
    explanation:
      'Lists the locks, read-write locks, semaphores and leader elections of the SDK, Curator and ' +
      'kazoo, which it recognizes by the names of their ephemeral znodes, and the holders of the ' +
      'redlock adapter. Locks with waiters come first, except with --json. It warns if kinds that ' +
      'ignore each other share a path. For a semaphore with waiters, it shows the limit and about ' +
      'how many calls wait. A holder is silent if it has missed a heartbeat; a lease ' +
      'sends none. Client names and addresses need the right observe. To free a lock, ' +
      "use `zkl locks cancel`, or end its holder's session with `zkl sessions end ID`. This command needs no quorum.",
    examples: ['locks', 'locks /locks --contended'],
    options: locksOptions,
    argTypes: ['znode'],
    run: locks,
  }),
  cancelLockCommand,
  defineCommand({
    name: 'sessions',
    args: '[id]',
    summary: 'show the sessions of all clients, or one with its ephemeral znodes',
    explanation:
      'client is the name that the client gave itself, by default host#pid; it is not ' +
      'authenticated. caller is its name in the access policy. A session expires unless the leader ' +
      'receives another heartbeat in time. This command needs no quorum.',
    examples: ['sessions'],
    options: [limitOption('sessions')],
    run: (context, [id], options) =>
      id === undefined ? sessions(context, options) : oneSession(context, sessionId(id)),
  }),
  defineCommand({
    name: 'sessions end',
    args: '[id]',
    summary: "end another client's session, or all of a caller, which releases their locks",
    explanation:
      "The leader rejects the session's heartbeats, and the session expires when its timeout has " +
      'passed. The command waits for that. The session does not end at once, because a client that ' +
      "is cut off relies on its locks until then: this way, a client of zkl's SDK has aborted a " +
      "lock's signal before the next waiter gets the lock. Ending a session does not stop the " +
      'process: a holder that ignores its signal keeps working. Stop the process, or check fencing ' +
      'tokens wherever it writes. A running client can open a new session and queue again.',
    options: [
      { flags: '--caller <name>', summary: 'instead of an id: all current sessions of this caller' },
      {
        flags: '--address <ip>',
        summary: 'all current sessions from this address, of any caller unless --caller is given',
        parse: ipAddress,
      },
    ],
    isWrite: true,
    unknownHint: 'The session may live on. Run the command again, and let it finish.',
    run: async (context, [text], options) => {
      const { output } = context;
      const { caller, address } = options;
      if ((text === undefined) === ((caller ?? address) === undefined) || caller === '') {
        const hint = 'Give an id that `sessions` prints, or a caller or address that `clients` prints.';
        throw new UsageError('`sessions end` needs either a session id, or --caller NAME or --address IP', hint);
      }
      if (text === undefined) return endSessionsOf(context, { caller, address });
      const id = sessionId(text);
      const inspector = await inspectorOf(context);
      let isAnnounced = false;
      const onProgress = (expiresInMs: number): void => {
        if (!isAnnounced) output.note(`waiting about ${formatSpan(expiresInMs)} for session ${hexZxid(id)} to expire`);
        isAnnounced = true;
      };
      const { result: existed, elapsedMs } = await timed(() =>
        inspector.endSession(id, { ...callOptions(context), onProgress }),
      );
      if (!existed) throw noSuchSession(id);
      output.answer(
        { command: 'sessions end', session: hexZxid(id), elapsedMs: Math.round(elapsedMs) },
        () => `session ${hexZxid(id)} has ended: its ephemeral znodes and locks are removed`,
      );
    },
  }),
  clientsCommand,
];

async function locks(
  context: Context,
  [path = '/']: readonly string[],
  options: OptionValues<typeof locksOptions>,
): Promise<void> {
  const { output } = context;
  const inspector = await inspectorOf(context);
  const list = (contended: boolean): Promise<{ items: LockInfo[]; more: boolean }> =>
    collect<LockInfo>(options, 200, async (page) => {
      const filter = { contended, entriesMax: options.entries };
      const { locks: found, next } = await inspector.listLocks(path, { ...callOptions(context), ...filter, ...page });
      return [found, next];
    });
  const { contended = false } = options;
  const { items: byPath, more } = await list(contended);
  // Scripts rely on the order by path. People need the locks with waiters, even beyond the limit.
  const beyond = more && !contended && !output.json ? (await list(true)).items : [];
  const items = output.json ? byPath : contendedFirst([...byPath, ...beyond]).slice(0, byPath.length);
  const examined = await withAllHolders(inspector, items, context.signal);
  const deadlocks = findDeadlocks(examined).map((group) => group.map((lock) => lock.path));
  if (output.json) for (const lock of items) output.answer({ command: 'locks', ...jsonLock(lock) }, () => '');
  // On standard error, so that a filter such as grep cannot hide it.
  if (more && !output.json)
    output.note(output.style.warn(`stopped at ${countOf(items.length, 'lock')}: raise --limit`));
  await printReport(context, { command: 'locks', locks: items.length, more, deadlocks }, () => {
    if (items.length === 0) return `no ${contended ? 'contended ' : ''}locks at or below ${escapeName(path)}`;
    const count = countOf(items.length, 'lock');
    return [
      formatLocks(items, output.style, output.columns),
      more ? `${count}; there may be more: see --limit` : count,
      ...items.flatMap((lock) => {
        const note = conflictNote(lock);
        return note === undefined ? [] : output.style.bad(`${escapeName(lock.path)}: ${note}`);
      }),
      ...items.flatMap((lock) => {
        const backlog = describeBacklog(lock);
        return backlog === undefined ? [] : `${escapeName(lock.path)}: ${backlog}`;
      }),
      ...deadlocks.map((paths) => output.style.bad(describeDeadlock(paths.map(escapeName)))),
      ...(items.some(({ waiters }) => waiters[0]?.mode === 'permit') ? [output.style.quiet(PERMIT_NOTE)] : []),
      ...(items.some(({ waiterCount }) => waiterCount > 0)
        ? [output.style.quiet(spellHint(context, FREE_LOCK_HINT))]
        : []),
    ].join('\n');
  });
}

/** Of a lock that is listed twice, the later state is kept. */
function contendedFirst(locks: readonly LockInfo[]): LockInfo[] {
  const distinct = [...new Map(locks.map((lock) => [lock.path, lock])).values()];
  return distinct.sort((a, b) => Math.sign(b.waiterCount) - Math.sign(a.waiterCount));
}

async function sessions(context: Context, options: OptionValues<[ReturnType<typeof limitOption>]>): Promise<void> {
  const { output } = context;
  const inspector = await inspectorOf(context);
  let total = 0;
  const { items, more } = await collect<SessionInfo>(options, 300, async (page) => {
    const found = await inspector.listSessions({ ...callOptions(context), ...page });
    total = found.total;
    return [found.sessions, found.next];
  });
  items.sort((a, b) => (a.sessionId < b.sessionId ? -1 : 1));
  if (output.json)
    for (const session of items) output.answer({ command: 'sessions', ...jsonSession(session) }, () => '');
  await printReport(context, { command: 'sessions', sessions: items.length, total, more }, () => {
    if (items.length === 0) return 'no sessions';
    const count =
      items.length < total && more
        ? `${items.length} of ${total} sessions: see --limit`
        : countOf(items.length, 'session');
    return `${formatSessions(items, output.style, output.columns)}\n${count}`;
  });
}

async function oneSession(context: Context, id: bigint): Promise<void> {
  const { output } = context;
  const inspector = await inspectorOf(context);
  const [session] = (await inspector.listSessions({ ...callOptions(context), sessionIds: [id], ephemeralsMax: 1_000 }))
    .sessions;
  if (session === undefined) throw noSuchSession(id);
  await printReport(context, { command: 'sessions', ...jsonSession(session) }, () => {
    const hidden = session.ephemeralCount - session.ephemerals.length;
    return [
      formatSessions([session], output.style, output.columns),
      ...session.ephemerals.toSorted().map(escapeName),
      ...(hidden > 0 ? [`${countOf(hidden, 'ephemeral znode is', 'ephemeral znodes are')} not shown`] : []),
    ].join('\n');
  });
}

/** Fetches pages until there are no more, or `--limit` is reached. */
async function collect<T>(
  options: OptionValues<[ReturnType<typeof limitOption>]>,
  pageSizeMax: number,
  fetch: (page: { cursor: string | undefined; pageSize: number }) => Promise<[readonly T[], string | undefined]>,
): Promise<{ items: T[]; more: boolean }> {
  const limit = options.limit ?? LIMIT_DEFAULT;
  const items: T[] = [];
  let cursor: string | undefined;
  do {
    const [found, next] = await fetch({ cursor, pageSize: Math.min(pageSizeMax, limit - items.length) });
    items.push(...found);
    cursor = next;
  } while (cursor !== undefined && items.length < limit);
  return { items, more: cursor !== undefined };
}

async function inspectorOf({ connection }: Context): Promise<Inspector> {
  return new Inspector(await connection.client());
}

function sessionId(text: string): bigint {
  // The id of an imported ZooKeeper session is any 64-bit number, even one that looks like a time.
  const id = readZxid(text.trim());
  if (id !== undefined && id < 2n ** 64n && (id >= 2n ** 32n || /[x:]/i.test(text))) return id;
  throw new UsageError(
    `"${text}" is not a session id`,
    'Use an id that `sessions` or `locks` prints, such as 0x100000002.',
  );
}

function noSuchSession(id: bigint): CommandError {
  return new CommandError(
    'NO_SESSION',
    `there is no session ${hexZxid(id)}`,
    'It may have ended already. Check the id with `sessions`.',
  );
}
