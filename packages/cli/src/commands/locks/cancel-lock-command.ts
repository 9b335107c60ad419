import { cancelLock } from '@zkl/client-sdk/internal/tools';
import { zxid } from '../../framework/arguments/option-parsers.ts';
import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import { callOptions } from '../../framework/context.ts';
import { CommandError, EXIT_UNKNOWN, NO_EFFECT } from '../../output/explain-error.ts';
import { escapeName } from '../../output/format-value.ts';

/** `locks cancel`: asks a lock's holder to stop, and waits for its confirmation. */
export const cancelLockCommand: CommandSpec = defineCommand({
  name: 'locks cancel',
  args: '<path>',
  summary: 'ask the holder of a lock to stop',
  explanation:
    "Aborts the holder's signal, or kills the command of `zkl lock`. The holder keeps the lock until its " +
    'work has stopped, and its other locks are not affected. The exit code is 0 once the holder has ' +
    'confirmed the request, 1 if there is no holder, and 3 if none has confirmed it within --timeout.',
  examples: ['locks cancel /locks/report'],
  options: [
    { flags: '--fencing-token <token>', summary: 'only if the holder has this fencing token', parse: zxid },
    { flags: '--waiters', summary: 'also cancel the calls that wait for the lock' },
  ],
  argTypes: ['znode'],
  isWrite: true,
  unknownHint: 'Look at the holder with `locks PATH`. To repeat the command, add its --fencing-token.',
  run: async (context, [path = ''], { fencingToken: token, waiters }) => {
    const client = await context.connection.client();
    const { outcome } = await cancelLock(client, path, { ...callOptions(context), token, waiters });
    const list = `List the holders: locks ${path}`;
    if (outcome === 'notHeld') {
      const what = `no lock at ${path} has a holder${token === undefined ? '' : ` with the fencing token ${token}`}`;
      throw new CommandError('NOT_HELD', what, list, { effect: NO_EFFECT });
    }
    if (outcome === 'released') {
      const what = `the holder of ${path} has released or lost the lock without confirming the request`;
      throw new CommandError('NOT_HELD', what, list, { effect: 'the request does not apply to later calls' });
    }
    if (outcome === 'unconfirmed')
      throw new CommandError(
        'STILL_RUNNING',
        `the holder of ${path} has not confirmed the request`,
        'Leases, leaders, partitions, permits, jobs, ZooKeeper clients and clients of 0.14 never do. Stop the process, or use `sessions end`.',
        { effect: 'a holder that is only blocked or cut off still finds the request', exitCode: EXIT_UNKNOWN },
      );
    context.output.answer(
      { command: 'locks cancel', path, outcome },
      () => `cancelled the holder of ${escapeName(path)}: it keeps the lock until its work has stopped`,
    );
  },
});
