import { defineCommand, type CommandSpec } from '../../framework/command.ts';

export const statusCommand: CommandSpec = defineCommand({
  name: 'status',
  summary: 'show every server, and each problem with its remedy',
  explanation:
    "logged: the last write on the server's disk. committed: the last write that it knows a " +
    'majority has. applied: the last write included in its state. digest: a hash of the whole ' +
    'state, taken at a zxid that all servers have reached; equal digests mean equal states. ' +
    'This command needs no quorum, so it also works during an outage. Servers with different ' +
    'cluster UUIDs belong to different clusters and are shown in separate tables, each with ' +
    'its own majority. If a server cannot be asked directly, another one reports its status. ' +
    'Without --check and --wait, the exit code is 0 if any server responds, even if there is no ' +
    'leader, and 1 if none does. With --json, --check adds one line with the problems. In a ' +
    'rolling restart, use --wait before you stop the next server.',
  examples: ['status', 'status --check --ignore ZklLevelBehind', 'status --wait'],
  options: [
    { flags: '--check', summary: 'exit with 1 if there is a problem, and list what could not be checked' },
    {
      flags: '--ignore <names>',
      summary: 'leave out these problems, separated by commas',
      parse: (text: string, previous: unknown): string[] => [...((previous as string[] | undefined) ?? []), text],
    },
    {
      flags: '--wait',
      summary: 'first wait until every member serves and has caught up, for up to 5 min or --timeout',
    },
  ],
  // Loaded on demand, so that the other commands do not pay for the rules and their texts.
  run: async (context, _, options) => (await import('./show-status.ts')).showStatus(context, options),
});
