import type { Session } from '@zkl/client-sdk';
import { UsageError } from '../../output/explain-error.ts';
import { hexZxid } from '../../base/format-zxid.ts';
import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import type { Context } from '../../framework/context.ts';
import { sessionTimeoutOption, useSession } from '../../framework/command-session.ts';

/** `session`: shows, opens or closes the shell's session. */
export const sessionCommand: CommandSpec = defineCommand({
  name: 'session',
  args: '[action]',
  argTypes: [{ oneOf: ['open', 'close'] }],
  summary: "show the shell's session; `session open` and `session close` open and close it",
  explanation:
    'A session owns ephemeral znodes and locks, which are removed when it closes or expires. ' +
    'The shell opens a session when you create your first ephemeral znode. The client sends ' +
    'heartbeats. If the leader receives none for the session timeout, it expires the session ' +
    'with a log entry, so all servers expire it at the same zxid. The client measures the ' +
    'timeout too, from when it sent the last acknowledged heartbeat, and gives up slightly ' +
    'earlier. It therefore never treats an expired session as valid.',
  examples: ['session', 'session open --session-timeout 5s', 'session close'],
  only: 'shell',
  options: [sessionTimeoutOption],
  run: async (context, [action], options) => {
    if (action === 'open') return show(context, await useSession(context, options));
    if (action === 'close') return close(context);
    if (action !== undefined) throw new UsageError(`unknown action "${action}"`, 'Usage: session [open|close]');
    show(context, context.connection.lastSession);
  },
});

function show({ output }: Context, session: Session | undefined): void {
  if (!session) {
    return output.answer(
      { command: 'session', state: 'none' },
      () => 'no session: one is opened when you create the first ephemeral znode',
    );
  }
  const { id, timeoutMs, state } = session;
  const remainingMs = Math.round(session.remainingMs);
  const object = { command: 'session', id: hexZxid(id), timeoutMs, state, remainingMs };
  output.answer(object, () => {
    const { style } = output;
    const shown =
      state === 'connected' ? style.good(state) : state === 'suspended' ? style.warn(state) : style.bad(state);
    return `session ${hexZxid(id)} · ${shown} · ${style.quiet('timeout')} ${timeoutMs} ms · ${style.quiet('remaining without a heartbeat')} ${remainingMs} ms`;
  });
}

async function close({ connection, output }: Context): Promise<void> {
  const id = connection.lastSession?.id;
  const closed = await connection.closeSession();
  output.answer({ command: 'session', state: closed ? 'closed' : 'none' }, () =>
    closed && id !== undefined
      ? `closed session ${hexZxid(id)}: its ephemeral znodes and locks are removed`
      : 'no session was open',
  );
}
