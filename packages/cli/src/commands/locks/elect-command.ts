import { hostname } from 'node:os';
import type { Session } from '@zkl/client-sdk';
import { LeaderElection } from '@zkl/client-sdk/recipes/leader-election';
import { CommandError } from '../../output/explain-error.ts';
import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import { timed } from '../../framework/context.ts';
import { applyQuiet, FENCING_TOKEN_VARIABLE, quietOption, runHeld } from './run-fenced.ts';
import { showHolding } from './lock-command.ts';
import { acrossSessions, sessionTimeoutOption } from '../../framework/command-session.ts';

/** `elect`: run a command on one of many machines at a time. */
export const electCommand: CommandSpec = defineCommand({
  name: 'elect',
  args: '<path> <command...>',
  summary: 'join a leader election, and run a command while elected',
  explanation:
    'Run this on several machines: one is elected and runs the command, and the others wait. ' +
    "If the leader dies, the next candidate is elected as soon as the old leader's session " +
    'expires. If the leader is cut off from the cluster, its command is killed before another ' +
    'candidate is elected, and it rejoins the election. If the command exits by itself, the ' +
    `leader resigns and exits with the same code. ${FENCING_TOKEN_VARIABLE} contains a ` +
    'fencing token that increases with every term.',
  examples: ['elect /leaders/mailer -- ./send-mail.sh'],
  argTypes: ['znode', 'program'],
  options: [quietOption, sessionTimeoutOption],
  run: async (given, [path = '', ...command], options) => {
    const context = applyQuiet(given, options);
    const { output, signal } = context;
    const rejoin = (reason: string, to = output): void =>
      to.event({ command: 'elect', event: 'lost', path }, () => `not leading: ${reason}; rejoining the election`);
    const lead = (session: Session) =>
      new LeaderElection(session, path, { data: `${hostname()}:${process.pid}` }).lead({ signal });
    for (;;) {
      const { result: term, elapsedMs } = await timed(() => acrossSessions(context, options, lead, rejoin));
      try {
        showHolding(output, 'elect', path, term, elapsedMs, true);
        return await runHeld(context, command, term);
      } catch (error) {
        if (signal.aborted || !(error instanceof CommandError) || error.code !== 'HOLD_LOST') throw error;
        // The command was killed, which --quiet must not hide.
        rejoin(error.message, given.output);
      }
    }
  },
});
